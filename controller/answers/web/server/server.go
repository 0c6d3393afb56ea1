package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"

	"k8s.io/client-go/rest"

	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/overview"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// liveEvery is the shortest interval between live updates.
	liveEvery = 2 * time.Second
	// maxStreams limits the pages that receive live updates.
	maxStreams = 64
	// maxFormBytes is enough for any token.
	maxFormBytes = 32 << 10
)

// Leader returns the name of the leader, or "" if it is unknown, and whether that is this controller.
type Leader func() (name string, self bool)

// Server serves the web UI.
type Server struct {
	answers query.Client
	// reader has the parts of pages that no query has.
	reader overview.Reader
	auth   *authenticator
	leader Leader
	// namespace is where the controller runs.
	namespace string
	log       *slog.Logger
	now       func() time.Time
	// streams limits the number of pages that receive live updates. The field every is the update
	// interval.
	streams chan struct{}
	every   time.Duration
	// updates limits the live updates that are built at a time.
	updates slots
}

// NewServer returns a Server. It uses config to create its own clients for access reviews.
func NewServer(config *rest.Config, service *answers.Service, leader Leader, namespace string, log *slog.Logger) (*Server, error) {
	auth, err := newAuthenticator(config, time.Now)
	if err != nil {
		return nil, err
	}
	return &Server{
		answers: service, reader: service.Overview, auth: auth, leader: leader, namespace: namespace,
		log: log, now: time.Now, streams: make(chan struct{}, maxStreams), every: liveEvery, updates: newSlots(maxUpdates),
	}, nil
}

// Serve serves the web UI on l until ctx ends.
func (w *Server) Serve(ctx context.Context, l net.Listener) error {
	s := &http.Server{
		Handler:           w.Handler(),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    maxFormBytes,
	}
	return transport.Serve(ctx, s, l)
}

// Handler returns the routes of the web UI.
func (w *Server) Handler() http.Handler {
	pages := newSlots(maxPages)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /style.css", page.ServeAsset)
	mux.HandleFunc("GET /live.js", page.ServeAsset)
	mux.HandleFunc("GET /access.js", page.ServeAsset)
	mux.HandleFunc("GET /access", w.access)
	mux.HandleFunc("POST /login", w.login)
	mux.HandleFunc("POST /logout", w.logout)
	mux.HandleFunc("GET /live", w.live)
	// Package page has the routes of all pages. These three are named, because they are promised to scripts.
	mux.HandleFunc("GET /reports/{namespace}/{name}/{as}", pages.limit(w.show))
	mux.HandleFunc("GET /reports/{namespace}/{name}/beside/{other}", pages.limit(w.show))
	mux.HandleFunc("GET /drills/{namespace}/{name}/{as}", pages.limit(w.show))
	mux.HandleFunc("GET /", pages.limit(w.show))
	routes := belowSessionPath(mux)
	return http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		page.Protect(out.Header())
		routes.ServeHTTP(out, in)
	})
}

func (w *Server) show(out http.ResponseWriter, in *http.Request) {
	v := w.enter(out, in)
	if v == nil {
		return
	}

	m, err := w.page(in.Context(), v, in, in.URL)
	w.write(out, in, v, m, err)
}

// write writes a page, or explains why there is none.
func (w *Server) write(out http.ResponseWriter, in *http.Request, v *viewer, m page.Main, err error) {
	if err != nil {
		m = page.Failure(err)
	}
	if m.Status() == http.StatusBadGateway && err != nil {
		w.log.Warn("failed to render a page", "component", "page", "err", err)
	}

	frame := page.Frame{
		User:   v.name,
		Now:    w.utc(),
		Access: page.SeesDrills,
		Base:   baseOf(in),
	}
	everywhere, _ := w.auth.maySee(in.Context(), v, "") // without an answer, a link is missing
	if everywhere {
		frame.Access |= page.SeesNodes
	}
	frame.Serve(out, m)
}

func (w *Server) utc() time.Time {
	return w.now().UTC()
}

// enter authenticates a request and returns the user. If authentication fails or this controller is not
// the leader, it writes an error page and returns nil.
func (w *Server) enter(out http.ResponseWriter, in *http.Request) *viewer {
	if name, leads := w.leader(); !leads {
		message := "No controller is the leader yet. Try again in a moment."
		if name != "" {
			message = fmt.Sprintf("The leader is %s. Only the leader is connected to the agents. To reach it, run: kubectl port-forward -n %s pod/%s 9753", name, w.namespace, name)
		}
		out.WriteHeader(http.StatusServiceUnavailable)
		_ = page.Apart(out, baseOf(in), "This controller is not the leader", message)
		return nil
	}

	v, err := w.auth.authenticate(in)
	if err != nil {
		var no *loginRequired
		message := ""
		if !errors.As(err, &no) {
			message = "The API server could not authenticate you: " + err.Error()
		} else if no.why != "" {
			message = no.why
		}
		requireLogin(out, message, in.URL.RequestURI())
		return nil
	}
	return v
}

// page builds the page at an address for the user of a request.
func (w *Server) page(ctx context.Context, v *viewer, in *http.Request, address *url.URL) (page.Main, error) {
	m, err := w.source(v, w.auth.tokenOf(in)).Page(ctx, address, w.utc())
	if err != nil {
		return m, err
	}

	config, err := kube.ChaosConfig(ctx, w.reader.Kube)
	m.Halted = config.Halt
	return m, err
}

// live sends a page's main part whenever it has changed, as server-sent events.
func (w *Server) live(out http.ResponseWriter, in *http.Request) {
	_, err := w.auth.authenticate(in)
	var no *loginRequired
	switch _, leads := w.leader(); {
	case errors.As(err, &no):
		http.Error(out, "log in first", http.StatusUnauthorized)
		return
	case err != nil || !leads:
		http.Error(out, "temporarily unavailable", http.StatusServiceUnavailable)
		return
	}
	select {
	case w.streams <- struct{}{}:
		defer func() { <-w.streams }()
	default:
		http.Error(out, "too many pages are receiving live updates: reload the page instead", http.StatusServiceUnavailable)
		return
	}
	page.Stream{Every: w.every, Now: w.utc, Load: func(ctx context.Context, of *url.URL) (page.Main, error) {
		if _, leads := w.leader(); !leads {
			return page.Main{}, errors.New("this controller is no longer the leader: reload the page")
		}
		v, err := w.auth.authenticate(in) // the token can expire or be revoked
		if err != nil {
			return page.Main{}, err
		}

		release, err := w.updates.take(ctx)
		if err != nil {
			return page.Main{}, err
		}
		defer release()
		return w.page(ctx, v, in, of)
	}}.ServeHTTP(out, in)
}
