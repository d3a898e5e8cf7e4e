package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// row is the text of the part of the page for an election or a job.
func row(name string) string {
	return `([...document.querySelectorAll("#elections > li, #jobs > li")].find(e => e.querySelector(".name").textContent === "` + name + `")?.innerText ?? "")`
}

func TestPageShowsTheLeaderAndEveryChange(t *testing.T) {
	w := newWorld(t, 1)
	first := w.candidate("nightly", "worker-a")
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(row("nightly") + `.includes("worker-a\nepoch 1 for ")`)
	w.candidate("nightly", "worker-b")
	b.await(`document.querySelector("#connection").innerText === "live"`)

	first.stepDown()
	b.await(row("nightly") + `.includes("worker-b\nepoch 2 for ")`)
	b.await(`document.querySelector("#news").textContent === "nightly: worker-b leads"`)
	b.await(`document.querySelectorAll(".timeline rect").length === 2`)
	if colors := eval[int](b, `new Set([...document.querySelectorAll(".timeline rect")].map(r => getComputedStyle(r).fill)).size`); colors != 2 {
		t.Errorf("two leaders have %d colors", colors)
	}
	w.candidate("hourly", "worker-a")
	b.await(`[...document.querySelectorAll(".name")].map(e => e.textContent).join() === "hourly,nightly"`)
}

func TestPageShowsTheRankAndWhyATermEnded(t *testing.T) {
	w := newWorld(t, 1)
	w.candidate("nightly", "worker-a", short...).awaitLeading()
	w.candidate("nightly", "worker-b", append([]string{"--priority=5"}, short...)...)
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(`document.querySelector(".rank")?.innerText === "priority 5"`)
	b.do(chromedp.Click(chromedp.CSS("summary")))
	b.await(`[...document.querySelectorAll("td:last-child")].map(e => e.textContent).join() === "leads: priority 5,outranked"`)
}

func TestPageShowsWhatIsWrong(t *testing.T) {
	w := newWorld(t, 3)
	leader := w.candidate("nightly", "worker-a", short...)
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(row("nightly") + `.includes("worker-a")`)

	w.servers[1].Kill()
	b.await(`document.querySelectorAll("#nodes li")[1].innerText.includes("no answer for ")`)
	if n := eval[int](b, `document.querySelectorAll("#nodes .down").length`); n != 1 {
		t.Errorf("%d nodes are shown as down, one is", n)
	}
	if err := leader.Stop(); err != nil {
		t.Fatal(err)
	}
	b.await(`document.querySelector("#elections li").className === "late"`)
	b.await(row("nightly") + `.includes("nobody leads")`)
	b.await(`document.title === "(1) Elections"`)

	w.servers[2].Kill()
	b.await(row("nightly") + `.includes("unknown\ntoo few nodes answer")`)
}

// cmd/redlock has the test that a real candidate writes this record.
func TestPageShowsALongEpochWholeAndSaysWhenTheLeaseDecides(t *testing.T) {
	w := newWorld(t, 1)
	const epoch = "1798364404663598"
	w.servers[0].Client().MSet(t.Context(), "{shop/nightly}:epoch", epoch, "{shop/operator}:epoch", epoch,
		"{shop/operator}:term", "open:"+epoch+":15000:e1:lease:80807133.example.com")
	w.candidate("nightly", "guestbook-controller-manager-67f65bbf4f-9mhq9")
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(row("nightly") + `.includes("epoch 1798364404663599 for ")`)
	b.await(row("operator") + `.includes("the Lease decides\nkubectl get lease -n shop 80807133.example.com")`)
	for _, width := range []int64{320, 390, 768, 1280} {
		b.emulate(width, 800, "light")
		if eval[bool](b, `[...document.querySelectorAll(".epoch")].some(e => e.scrollWidth > e.clientWidth || e.clientWidth < 100)`) {
			t.Errorf("%d pixels wide, the line of an epoch is cut off", width)
		}
	}
}

// Everybody who can write to Redis can choose names and identities.
func TestNamesAndIdentitiesAreNeverMarkup(t *testing.T) {
	const evil = `<img src=x onerror="document.title='taken'"><script>document.title='taken'</script>`
	w := newWorld(t, 1)
	w.candidate(evil, evil)
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(`document.querySelector(".who")?.textContent.startsWith("<img src=x") === true`)
	b.do(chromedp.Click(chromedp.CSS("summary")))
	b.await(`document.querySelector("td:nth-child(2)")?.textContent.startsWith("<img src=x") === true`)
	if n := eval[int](b, `document.querySelectorAll("img, body script").length`); n != 0 {
		t.Errorf("%d elements were made of the text", n)
	}
	// The browser refuses markup in text, and scripts of other origins.
	refused := eval[bool](b, `(() => { try { document.body.innerHTML = "<b>x</b>"; return false } catch { return true } })()`)
	if title := eval[string](b, `document.title`); !refused || title != "Elections" {
		t.Errorf("the browser refuses markup from text: %v; the title is %q", refused, title)
	}
}

func TestPageIsUsableByKeyboard(t *testing.T) {
	w := newWorld(t, 1)
	for _, name := range []string{"daily", "hourly", "nightly"} {
		w.candidate(name, "worker-of-"+name)
	}
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(`document.querySelectorAll("#elections li").length === 3`)
	expect := func(key, focus string) {
		t.Helper()
		got := eval[string](b, `document.activeElement.closest("li")?.querySelector(".name").textContent ?? document.activeElement.id`)
		if got != focus {
			t.Errorf("after %s the focus is on %q, want %q", key, got, focus)
		}
	}
	b.pressSlash()
	expect("/", "filter")
	b.do(chromedp.KeyEvent("hour"))
	b.await(`[...document.querySelectorAll("#elections li")].filter(e => e.checkVisibility()).length === 1`)
	b.do(chromedp.KeyEvent(kb.ArrowDown))
	expect("an arrow", "hourly")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.await(`document.querySelectorAll("details")[1].open && document.querySelector("details[open] td:nth-child(2)")?.innerText === "worker-of-hourly"`)
	b.pressSlash()
	b.do(chromedp.KeyEvent(strings.Repeat(kb.Backspace, 4)), chromedp.KeyEvent(kb.ArrowDown))
	expect("an arrow", "daily")
	b.do(chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent(kb.ArrowDown))
	expect("three more", "nightly")
	b.do(chromedp.KeyEvent(kb.ArrowUp))
	expect("one up", "hourly")
}

func TestPageFitsPhonesAndIsReadableInLightAndDark(t *testing.T) {
	w := newWorld(t, 3)
	w.candidate("a-long-name-for-an-election/of-the-nightly-reports", "worker-7d9f8c6b5-x2k4q_0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f")
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(`document.querySelector(".who")?.textContent === "worker-7d9f8c6b5-x2k4q"`)
	b.expectFitAndContrast()
}

func (b *tab) expectFitAndContrast() {
	b.t.Helper()
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{320, 390, 768, 1280} {
			b.emulate(width, 800, scheme)
			if over := eval[int](b, `document.scrollingElement.scrollWidth - innerWidth`); over > 0 {
				b.t.Errorf("%d pixels wide, the page is %d wider", width, over)
			}
		}
		if worst := eval[contrast](b, lowestContrast); worst.Ratio < 4.5 { // WCAG 2, level AA
			b.t.Errorf("%s: %q has a contrast of %.2f", scheme, worst.Text, worst.Ratio)
		}
	}
}

type contrast struct {
	Text  string
	Ratio float64
}

// lowestContrast finds the text with the lowest contrast. A canvas converts every notation of a color to numbers.
const lowestContrast = `(() => {
  const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const luminance = (color) => {
    canvas.fillStyle = color;
    canvas.fillRect(0, 0, 1, 1);
    const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((v) => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const back = luminance(getComputedStyle(document.body).backgroundColor);
  const texts = [...document.querySelectorAll("body *")].filter((e) => e.checkVisibility() && [...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim()));
  return texts.map((e) => {
    const front = luminance(getComputedStyle(e).color);
    return { Text: e.textContent, Ratio: (Math.max(front, back) + 0.05) / (Math.min(front, back) + 0.05) };
  }).sort((a, b) => a.Ratio - b.Ratio)[0];
})()`

// TestPageRecoversBehindAProxy starts the command again with other elections. Meanwhile the proxy answers with an error, after which a
// browser does not connect again by itself.
func TestPageRecoversBehindAProxy(t *testing.T) {
	w := newWorld(t, 1)
	w.candidate("hourly", "worker-a")
	w.candidate("nightly", "worker-a")
	if err := w.servers[0].Client().Set(t.Context(), "{shop/locked}:lease", "somebody", time.Hour).Err(); err != nil {
		t.Fatal(err)
	}
	var target atomic.Value
	first, firstURL := w.start("ui")
	target.Store(firstURL)
	refused := make(chan struct{}, 100)
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			to, _ := url.Parse(target.Load().(string))
			r.SetURL(to)
		},
		FlushInterval: -1,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.WriteHeader(http.StatusBadGateway)
			refused <- struct{}{}
		},
	})
	defer http.DefaultTransport.(*http.Transport).CloseIdleConnections()
	defer proxy.Close()
	defer proxy.CloseClientConnections() // the stream

	b := newTab(t)
	names := `[...document.querySelectorAll(".name")].map(e => e.textContent).join()`
	b.do(chromedp.Navigate(proxy.URL))
	b.await(names + ` === "hourly,locked,nightly"`)
	b.await(row("locked") + `.includes("unknown")`) // a lock says neither its epoch nor since when
	if text := eval[string](b, `document.querySelectorAll(".epoch")[1].textContent`); text != "" {
		t.Errorf("a lock is shown as held %q", text)
	}
	first.Kill()
	<-refused
	_, second := w.start("ui", "nightly")
	target.Store(second)
	b.await(names + ` === "nightly"`)
	b.await(`document.querySelector("#connection").innerText === "live"`)
}

// The page is opened after it has all happened.
func TestPageAndHistoryShowWhyEachTermEnded(t *testing.T) {
	b := newTab(t)
	for _, nodes := range []int{1, 3} {
		w := newWorld(t, nodes)
		for i, end := range []func(*candidate){
			func(c *candidate) { _ = c.Signal(syscall.SIGTERM) },
			func(c *candidate) { c.stepDown(); _ = c.Signal(syscall.SIGTERM) },
			func(c *candidate) { c.Kill() },
		} {
			c := w.candidate("nightly", fmt.Sprint("worker-", i), short...)
			c.awaitLeading()
			end(c)
			<-c.Exited()
		}
		time.Sleep(4 * time.Second)
		b.do(chromedp.Navigate(w.url), chromedp.Click(chromedp.CSS("summary")))
		b.await(`[...document.querySelectorAll("tbody tr")].map(r => r.cells[1].innerText + " " + r.cells[4].innerText).join() ===
			"worker-2 expired,worker-1 stepped down,worker-0 released"`)
		if out := w.run("history", "nightly"); !regexp.MustCompile(`\n1 +worker-0 .* released\n2 +worker-1 .* stepped down\n3 +worker-2 .* expired\n$`).MatchString(out) {
			t.Errorf("%d nodes:\n%s", nodes, out)
		}
	}
}

func TestPageShowsJobsGroupsAndOddNames(t *testing.T) {
	w := newWorld(t, 1)
	w.run("run", "fails", "--once", "--identity=web-1", "--", "sh", "-c", "exit 3")
	w.run("run", "works", "--once", "--", "true")
	w.share("settle", "a", "b")
	w.candidate("long", strings.Repeat("operator-", 9)+"\u202ex2k4q")
	b := newTab(t)
	b.do(chromedp.Navigate(w.url))
	b.await(row("fails") + `.includes("failed: exit code 3") && ` + row("fails") + `.includes("ago on web-1") && ` + row("works") + `.includes("succeeded")`)
	b.await(row("settle") + `.includes("12 of 12 shards led\n2 members") && document.title === "(1) Elections"`)
	b.await(`[...document.querySelectorAll(".shards .name")].map(e => e.textContent.slice(7)).join() === "0,1,2,3,4,5,6,7,8,9,10,11"`)
	b.await(row("long") + `.includes("x2k4q") && !document.body.textContent.includes("\u202e")`)
	b.await(`[...document.querySelectorAll(".who")].every(e => e.firstChild.getBoundingClientRect().right <= e.getBoundingClientRect().right + 1)`)
}
