//go:build browser

package server

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
)

// TestInABrowser opens the page as somebody who is logged in does. What happens after it was
// loaded has to come by itself.
func TestInABrowser(t *testing.T) {
	s := newSite(t)
	pages := s.web.Handler()
	told := make(chan struct{})
	tell := sync.OnceFunc(func() { close(told) })
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		in.Header.Set("Authorization", "Bearer all")
		switch in.URL.Path {
		case "/":
			// One more script, which is late: the browser is done only when it has it.
			page := httptest.NewRecorder()
			pages.ServeHTTP(page, in)
			maps.Copy(out.Header(), page.Header())
			fmt.Fprint(out, strings.Replace(page.Body.String(), "</head>", `<script src="/late.js" defer></script></head>`, 1))
		case "/live":
			s.agents.mu.Lock()
			s.agents.nodes["n1"].Faults = []*agentpb.Fault{{Uid: "f", Kind: "freeze", Instance: "db/pg-1/server", Phase: "active"}}
			s.agents.mu.Unlock()
			time.AfterFunc(500*time.Millisecond, tell)
			pages.ServeHTTP(out, in)
		case "/late.js":
			out.Header().Set("Content-Type", "text/javascript")
			select {
			case <-told:
			case <-time.After(time.Minute):
			}
		default:
			pages.ServeHTTP(out, in)
		}
	}))
	defer server.Close()
	dom := string(browser.Run(t, "--dump-dom", server.URL+"/"))
	require.Contains(t, dom, "pg-1")
	require.Contains(t, dom, "fault: freeze")
	// Its own rules for what may be loaded let through all that it has.
	dom = string(browser.Run(t, "--dump-dom", server.URL+"/nodes"))
	require.Contains(t, dom, "NUMA node 1")
	t.Run("instance page", testInstancePageInABrowser)
}

func testInstancePageInABrowser(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	_, document, _ := s.get("db", "/instances/db/pg-0")
	_, style, _ := s.get("db", "/style.css")
	document = strings.Replace(document, `<link rel="stylesheet" href="/style.css">`, "<style>"+style+"</style>", 1)
	for _, width := range []int{1280, 390} {
		var got struct {
			Width, Scrolling, Areas, Images int
			Text                            string
		}
		browser.Measure(t, document, width, `{
			width: d.documentElement.scrollWidth,
			scrolling: all(".wide").filter(e => e.scrollWidth > e.clientWidth).length,
			areas: all("path.area").filter(e => box(e).width > 20 && box(e).height > 10).length,
			images: all("img").length,
			text: d.body.innerText,
		}`, &got)
		require.Equal(t, width, got.Width)
		require.Zero(t, got.Scrolling)
		require.Equal(t, 2, got.Areas, "the load of running statements, on CPU and asleep")
		require.Zero(t, got.Images, "an application name is not markup")
		require.Regexp(t, `(?s)blocking each other.*Load by wait class.*Blockers.*alice.*Session 42.*update balances`, got.Text)
	}
}

func TestAnEndedLoginClearsThePageInABrowser(t *testing.T) {
	s := newSite(t)
	tab := browser.NewTab(t)
	tab.Open(s.url + "/?namespace=db")
	tab.Await(`one("#token").value = "db"`)
	tab.Click("button", "Log in")
	tab.Await(`one("main", "pg-0") && location.search === "?namespace=db"`)

	s.web.auth.mu.Lock()
	clear(s.web.auth.sessions)
	s.web.auth.mu.Unlock()
	tab.Await(`one("main", "Log in with a Kubernetes token") && !one("body", "pg-0")`)
}
