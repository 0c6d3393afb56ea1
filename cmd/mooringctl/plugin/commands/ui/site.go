package ui

import (
	"context"
	"crypto/subtle"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/controller/answers/web/page"
)

// refresh is the interval between the updates of a visible page. Each is a write to etcd.
const refresh = 10 * time.Second

// site serves the pages below a secret path. A cookie would not do, because browsers send it to every port of a
// host, and so to the servers of other local users.
type site struct {
	source *source
	access page.Access
	secret string
	now    func() time.Time
}

func (s site) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /style.css", page.ServeAsset)
	mux.HandleFunc("GET /live.js", page.ServeAsset)
	mux.Handle("GET /live", page.Stream{Load: s.load, Every: refresh, Now: s.now})
	mux.HandleFunc("GET /", s.show)
	pages := http.StripPrefix("/"+s.secret, mux)
	return http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		page.Protect(out.Header())
		secret, _, complete := strings.Cut(strings.TrimPrefix(in.URL.Path, "/"), "/")
		// A web site can point its own name at loopback. The port can differ behind an SSH tunnel.
		local := slices.Contains([]string{"127.0.0.1", "localhost", "::1"}, (&url.URL{Host: in.Host}).Hostname())
		switch {
		case !local || subtle.ConstantTimeCompare([]byte(secret), []byte(s.secret)) != 1:
			http.Error(out, "Open the address that kubectl mooring ui printed. It changes with each run.", http.StatusForbidden)
		case !complete:
			http.Redirect(out, in, "/"+s.secret+"/", http.StatusFound)
		default:
			pages.ServeHTTP(out, in)
		}
	})
}

func (s site) load(ctx context.Context, u *url.URL) (page.Main, error) {
	m, err := s.source.pages().Page(ctx, u, s.now())
	m.Halted = err == nil && s.source.halted(ctx)
	return m, err
}

func (s site) show(out http.ResponseWriter, in *http.Request) {
	m, err := s.load(in.Context(), in.URL)
	if err != nil {
		m = page.Failure(err)
	}

	frame := page.Frame{
		Base:   "/" + s.secret + "/",
		Now:    s.now(),
		Access: s.access,
	}
	frame.Serve(out, m)
}
