package ui

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
)

var (
	screenshots = flag.String("screenshots", "", "`folder` to keep the screenshots in")
	history     = flag.Duration("history", time.Second, "how long elections go on before they are taken")
)

// TestScreenshots takes the screenshots of the documentation: make ui-screenshots.
func TestScreenshots(t *testing.T) {
	w := newWorld(t, 3)
	w.elect([]string{"billing", "reports"},
		[]string{"worker-7d9f8c6b5-x2k4q", "worker-7d9f8c6b5-9fj2m", "worker-7d9f8c6b5-tq8zr"})
	w.share("settlement", "worker-7d9f8c6b5-x2k4q", "worker-7d9f8c6b5-9fj2m", "worker-7d9f8c6b5-tq8zr")
	w.run("run", "backup", "--once", "--identity=db-1", "--", "true")
	stopForecast := w.scheduleJobs()
	mail := w.candidate("mail-queue", "worker-7d9f8c6b5-tq8zr", short...)
	search := w.candidate("search-index", "search-0")
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(`document.querySelectorAll("#elections > li").length === 5`)
	time.Sleep(*history / 2)
	w.request("suspend", "cleanup")
	stopForecast() // so it is overdue, if the history lasts for some minutes
	time.Sleep(*history / 2)
	w.request("trigger", "export")
	b.await(row("export") + `.includes("running") && document.querySelectorAll("#jobs > li").length === 5`)

	// One leader has crashed, one is frozen, and one node is down.
	mail.Kill()
	b.await(row("mail-queue") + `.includes("nobody leads")`)
	w.servers[2].Kill()
	b.await(`document.querySelectorAll("#nodes .down").length === 1`)
	if err := search.Stop(); err != nil {
		t.Fatal(err)
	}
	b.await(`document.querySelectorAll("#elections .late").length === 1`)
	eval[bool](b, `document.querySelector("#elections details").open = true`)
	for _, scheme := range []string{"light", "dark"} {
		b.take("desktop-"+scheme, 1100, scheme)
	}
	for _, scheme := range []string{"light", "dark"} {
		b.take("phone-"+scheme, 390, scheme)
	}
}

// scheduleJobs starts four jobs. One of them, forecast, has a replica of its own.
func (w *world) scheduleJobs() (stopForecast func()) {
	job := func(name string, every, takes time.Duration, result func() error) cronjob.Job {
		return cronjob.Job{Name: name, Schedule: cronjob.Every(every), Run: func(ctx context.Context, _ time.Time, _ uint64) error {
			select {
			case <-time.After(takes):
				return result()
			case <-ctx.Done():
				return ctx.Err()
			}
		}}
	}
	succeed := func() error { return nil }
	began := time.Now()
	failLate := func() error {
		if time.Since(began) > *history*2/3 {
			return errors.New("connection refused")
		}
		return nil
	}
	w.schedule("web-1", job("cleanup", 40*time.Second, time.Second, succeed), job("invoices", time.Minute, 3*time.Second, failLate))
	w.schedule("web-2", job("export", 2*time.Minute, 35*time.Second, succeed))
	return w.schedule("web-3", job("forecast", 50*time.Second, time.Second, succeed))
}

// take saves a screenshot of the whole page, which must not be empty.
func (b *tab) take(name string, width int64, scheme string) {
	b.t.Helper()
	b.emulate(width, 600, scheme)
	b.emulate(width, eval[int64](b, `document.scrollingElement.scrollHeight`), scheme)
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		b.t.Fatal(err)
	}
	decoded, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		b.t.Fatal(err)
	}
	colors := make(map[string]bool)
	for x := range decoded.Bounds().Dx() {
		for y := range decoded.Bounds().Dy() / 2 {
			colors[fmt.Sprint(decoded.At(x, y))] = true
		}
	}
	if len(colors) < 20 {
		b.t.Errorf("%s has %d colors: the page is not there", name, len(colors))
	}
	if *screenshots == "" {
		return
	}
	file, err := os.Create(filepath.Join(*screenshots, name+".png"))
	if err != nil {
		b.t.Fatal(err)
	}
	smaller := png.Encoder{CompressionLevel: png.BestCompression}
	if err := errors.Join(smaller.Encode(file, decoded), file.Close()); err != nil {
		b.t.Fatal(err)
	}
}

// elect starts a candidate for every identity in every election. Leaders sometimes step down.
func (w *world) elect(names, identities []string) {
	w.t.Helper()
	var nodes []redlock.Node
	var clients []*redis.Client
	for _, s := range w.servers {
		client := redis.NewClient(&redis.Options{Addr: s.Addr()})
		clients = append(clients, client)
		nodes = append(nodes, client)
	}
	m, err := redlock.NewWithConfig(redlock.Config{}, nodes...)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var group sync.WaitGroup
	w.t.Cleanup(func() {
		stop()
		group.Wait()
		_ = m.Close()
		for _, c := range clients {
			_ = c.Close()
		}
	})
	for _, name := range names {
		for _, identity := range identities {
			var e *election.Elector
			e, err = election.New(election.Config{
				Manager: m, Namespace: "shop", Name: name, Identity: identity, QuorumFencing: true, ReleaseOnCancel: true,
				Callbacks: leaderelection.LeaderCallbacks{
					OnStartedLeading: func(ctx context.Context) {
						select {
						case <-time.After(20*time.Second + rand.N(3*time.Minute)):
							_ = e.StepDown(ctx)
						case <-ctx.Done():
						}
					},
					OnStoppedLeading: func() {},
				},
			})
			if err != nil {
				w.t.Fatal(err)
			}
			group.Go(func() { _ = e.Run(ctx) })
		}
	}
}
