//go:build browser

package page_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// testSite serves a Source, and counts the open streams.
type testSite struct {
	url     string
	streams atomic.Int32
	failing atomic.Bool
}

func serve(t *testing.T, source page.Source, now time.Time) *testSite {
	s := &testSite{}
	load := func(ctx context.Context, u *url.URL) (page.Main, error) {
		if s.failing.Load() {
			return page.Main{}, errors.New("the controller is down")
		}
		return source.Page(ctx, u, now)
	}
	server := httptest.NewServer(http.StripPrefix("/base", http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		page.Protect(out.Header())
		switch in.URL.Path {
		case "/style.css", "/live.js":
			page.ServeAsset(out, in)
		case "/live":
			s.streams.Add(1)
			defer s.streams.Add(-1)
			page.Stream{Load: load, Every: 200 * time.Millisecond, Now: func() time.Time { return now }}.ServeHTTP(out, in)
		default:
			m, err := load(in.Context(), in.URL)
			if err != nil {
				m = page.Failure(err)
			}
			page.Frame{Base: "/base/", Now: now, Access: page.SeesNodes | page.SeesDrills}.Serve(out, m)
		}
	})))
	t.Cleanup(server.Close)
	s.url = server.URL + "/base"
	return s
}

func TestLiveFleetInABrowser(t *testing.T) {
	s := serve(t, shop(), noon)
	tab := browser.NewTab(t)
	tab.Open(s.url + "/")
	tab.Press("/", "r", "e", "d")
	tab.Await(`all(".fleet tbody tr").length === 2`)
	tab.Press(" ", "c", "a")
	tab.Await(`all(".fleet tbody tr").length === 1 && location.search === "?q=red+ca"`)

	s.failing.Store(true)
	require.Contains(t, tab.Text("#stale"), "Not updated since 12:00:00 UTC. The controller is down.")
	s.failing.Store(false)
	tab.Await(`one("#stale").hidden`)

	// A headless browser never hides a tab.
	tab.Await(`Object.defineProperty(document, "hidden", {value: true}).dispatchEvent(new Event("visibilitychange"))`)
	require.Eventually(t, func() bool { return s.streams.Load() == 0 }, time.Minute, 10*time.Millisecond)
}

func TestInstancePageInABrowser(t *testing.T) {
	s := serve(t, shop(), noon)
	tab := browser.NewTab(t)
	tab.Open(s.url + ordersPath)
	for _, width := range []int{1024, 1440} {
		tab.Resize(width, 700)
		tab.Await(`all("html, .scroll").every(e => e.scrollWidth <= e.clientWidth)`)
		tab.Await(`one(".main .plot").getBoundingClientRect().bottom < innerHeight`)
	}
	require.Contains(t, tab.Text(".tree li li li"), "Session 43")

	tab.Click("th button", "Calls/s")
	tab.Drag(".main .plot", "", 0.76, 0.26)
	tab.Await(`/11:15:\d\d to 11:45:\d\d/.test(one(".period").textContent)`)
	require.Contains(t, tab.Text(".tables tbody tr"), "select c29", "the order stays")

	tab.Click(".tabs button", "Users")
	tab.Await(`one(".main .plot").focus() ?? true`)
	tab.Press("ArrowLeft")
	require.Regexp(t, `on CPU\s+1`, tab.Text(".tip"))
	tab.Press("Shift+ArrowLeft", "Shift+ArrowLeft", "Enter")
	tab.Await(`/11:42:\d\d to 11:44:\d\d/.test(one(".period").textContent)`)
	tab.Click("a", "Day before")
	tab.Await(`one("path.earlier")`)
	require.Contains(t, tab.Text(".tables thead"), "User", "the tab stays")

	file, err := os.Create(filepath.Join(t.TempDir(), "export.html"))
	require.NoError(t, err)
	period := blocked(v1alpha1.DiagnosticQuerySpec{WindowSeconds: 3600})
	require.NoError(t, errors.Join(page.Export(file, noon.Add(-time.Hour), noon, noon, period), file.Close()))
	tab.Open("file://" + file.Name())
	tab.Click("th button", "Calls/s")
	require.Contains(t, tab.Text(".tables tbody tr"), "select c29")
}
