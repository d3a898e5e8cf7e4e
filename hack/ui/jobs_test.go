package ui

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
)

// schedule runs jobs on one replica, until the test ends or stop is called.
func (w *world) schedule(identity string, jobs ...cronjob.Job) (stop func()) {
	w.t.Helper()
	leases, err := connect.To(w.addresses())
	if err != nil {
		w.t.Fatal(err)
	}
	scheduler, err := cronjob.New(cronjob.Config{
		Manager: leases.Manager, Namespace: "shop", Identity: identity, TerminationGracePeriod: time.Millisecond,
		Logger: funcr.New(func(_, _ string) {}, funcr.Options{}),
	}, jobs...)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var replica sync.WaitGroup
	replica.Go(func() { _ = scheduler.Run(ctx) })
	stop = sync.OnceFunc(func() {
		cancel()
		replica.Wait()
		_ = leases.Close()
	})
	w.t.Cleanup(stop)
	return stop
}

// request sends a request to a job, as soon as Redis knows it.
func (w *world) request(command, job string) {
	w.t.Helper()
	for begin := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		out := w.run(command, job)
		if strings.HasPrefix(out, job+" is ") {
			return
		}
		if time.Since(begin) > patience {
			w.t.Fatalf("%s %s: %s", command, job, out)
		}
	}
}

func TestPageShowsAJobInItsOwnSectionWithItsRuns(t *testing.T) {
	const marks = `[...document.querySelectorAll("#jobs rect")].map(r => r.classList + " " + r.getAttribute("height")).join()`
	w := newWorld(t, 1)
	results := make(chan error)
	w.schedule("web-1", cronjob.Job{Name: "invoices", Schedule: cronjob.Every(time.Hour), Run: func(ctx context.Context, _ time.Time, _ uint64) error {
		select {
		case err := <-results:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}})
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(`/waits for its first tick\s+next in 59\u00a0min/.test(` + row("invoices") + `)`)

	w.request("trigger", "invoices")
	b.await(`/running\nfor \d+\u00a0s on web-1/.test(` + row("invoices") + `) && ` + marks + ` === "running 1"`)
	results <- nil
	b.await(row("invoices") + `.includes("succeeded") && ` + marks + ` === "good 0.5"`)
	if !eval[bool](b, `document.title === "Elections" && news.textContent === "" && elections.children.length === 0 && note.hidden`) {
		t.Errorf("a healthy job is news, or an election:\n%s", eval[string](b, "document.title + document.body.textContent"))
	}

	w.request("trigger", "invoices")
	results <- errors.New("no database")
	b.await(row("invoices") + `.includes("failed: no database") && ` + marks + ` === "good 0.5,bad 1"`)
	b.await(`document.title === "(1) Elections" && news.textContent === "invoices: failed: no database"`)
	b.await(`[...document.querySelectorAll("#jobs rect")].every(r => r.getBoundingClientRect().width >= 1.5)`)
	b.await(`new Set([...document.querySelectorAll("#jobs rect")].map(r => getComputedStyle(r).fill)).size === 2`)

	w.request("suspend", "invoices")
	b.await(row("invoices") + `.includes("suspended") && !` + row("invoices") + `.includes("next in")`)
	b.do(chromedp.Click(chromedp.CSS("#jobs summary")))
	b.await(`[...document.querySelectorAll("#jobs tbody tr")].map(r => r.cells[1].innerText + " " + r.cells[4].innerText).join() ===
		"web-1 failed,web-1 succeeded"`)
	b.expectFitAndContrast()
}

func TestPageShowsAnErrorOfSeveralLinesACancelledRunAndNoForgottenJob(t *testing.T) {
	w := newWorld(t, 1)
	results := make(chan error)
	run := func(ctx context.Context, _ time.Time, _ uint64) error {
		select {
		case err := <-results:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	stop := w.schedule("web-1", cronjob.Job{Name: "invoices", Schedule: cronjob.Every(time.Hour), Run: run})
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))

	w.request("trigger", "invoices")
	results <- errors.New("no database:\r\n\tdb-1 is down\x1b\n")
	b.await(`document.querySelector("#jobs .who bdi")?.textContent === "failed: no database: db-1 is down\\u001b"`)

	w.request("trigger", "invoices")
	b.await(row("invoices") + `.includes("running")`)
	w.request("stop", "invoices")
	b.await(row("invoices") + `.includes("cancelled") && document.title === "Elections"`)
	b.await(`[...document.querySelectorAll("#jobs rect")].map(r => r.classList).join() === "bad,neutral"`)

	stop()
	w.request("forget", "invoices")
	b.await(`document.querySelectorAll("#jobs > li, #elections > li").length === 0 && document.title === "Elections"`)
}

func TestTimelineOfANightlyJobReachesBackToItsLastRun(t *testing.T) {
	w := newWorld(t, 1)
	began := time.Now().Add(-9 * time.Hour).Format(time.RFC3339)
	record := `{"identity":"db-1","fence":7,"outcome":"succeeded","start":"` + began + `","end":"` + began + `"}` // as a module stores it
	if err := w.servers[0].Client().Set(t.Context(), "{shop/nightly}:last-run", record, 0).Err(); err != nil {
		t.Fatal(err)
	}
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(row("nightly") + `.includes("24 h ago") && document.querySelectorAll("#jobs rect.good").length === 1`)
	at := eval[float64](b, `(() => {
	  const [line, run] = ["#jobs svg", "#jobs rect"].map(s => document.querySelector(s).getBoundingClientRect());
	  return 24 * (line.right - run.right) / line.width;
	})()`)
	if at < 8.9 || at > 9.1 {
		t.Errorf("the run of 9 h ago is drawn at %.2f h", at)
	}
	w.servers[0].Kill()
	b.await(`document.querySelector("#jobs li").innerText.includes("too few nodes answer")`)
}
