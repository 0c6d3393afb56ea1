package web

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/mooring-dev/mooring/controller/fleet"
	"github.com/mooring-dev/mooring/controller/internal/diagnosis"
	"github.com/mooring-dev/mooring/controller/internal/inventory"
	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/page"
)

const (
	// liveEvery is the interval between live updates. Instance pages use liveEveryStep instead. For a
	// slow page, the interval grows to liveIdleFactor times the rendering time, up to maxLiveInterval,
	// so that rendering does not delay fault lease renewals.
	liveEvery, liveEveryStep, maxLiveInterval, liveIdleFactor = 2 * time.Second, 10 * time.Second, 15 * time.Second, 20
	// liveFor is how long one stream lasts. Browsers reconnect automatically.
	liveFor = 10 * time.Minute
	// maxStreams limits the pages that receive live updates.
	maxStreams = 64
	// maxFormBytes is enough for any token.
	maxFormBytes = 32 << 10
)

// Agents reads the status of the node agents and counts them by connection state.
type Agents interface {
	diagnosis.Agents
	Status(node string) (fleet.Status, error)
	Count() map[string]int
}

// Liveness knows which instances appear dead; see policy.Liveness.
type Liveness interface {
	Suspicion(pod types.UID) string
}

// Leader returns the name of the leader, or "" if it is unknown, and whether that is this controller.
type Leader func() (name string, self bool)

// Server serves the web UI.
type Server struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	liveness  Liveness
	auth      *authenticator
	leader    Leader
	// namespace is where the controller runs.
	namespace string
	log       *slog.Logger
	now       func() time.Time
	// streams limits the number of pages that receive live updates. The field every is the update
	// interval.
	streams chan struct{}
	every   time.Duration
	// reading ensures that only one report is decoded at a time. Users can write report ConfigMaps, so a
	// report may be very large.
	reading sync.Mutex
}

// NewServer returns a Server. It uses config to create its own clients for access reviews.
func NewServer(
	config *rest.Config, c *kube.Client, agents Agents, inv *inventory.Inventory, liveness Liveness, leader Leader,
	namespace string, log *slog.Logger,
) (*Server, error) {
	auth, err := newAuthenticator(config, time.Now)
	if err != nil {
		return nil, err
	}
	return &Server{
		kube: c, agents: agents, inventory: inv, liveness: liveness, auth: auth, leader: leader, namespace: namespace,
		log: log, now: time.Now, streams: make(chan struct{}, maxStreams), every: liveEvery,
	}, nil
}

// Serve serves the web UI on l until ctx ends.
func (w *Server) Serve(ctx context.Context, l net.Listener) error {
	s := &http.Server{Handler: w.Handler(), ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: maxFormBytes}
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Handler returns the routes of the web UI.
func (w *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	text := func(kind, body string) http.HandlerFunc {
		return func(out http.ResponseWriter, _ *http.Request) {
			out.Header().Set("Content-Type", kind)
			fmt.Fprint(out, body)
		}
	}
	mux.HandleFunc("GET /style.css", text("text/css; charset=utf-8", page.Stylesheet()))
	mux.HandleFunc("GET /live.js", text("text/javascript; charset=utf-8", page.Script()))
	mux.HandleFunc("POST /login", w.login)
	mux.HandleFunc("POST /logout", w.logout)
	mux.HandleFunc("GET /live", w.live)
	mux.HandleFunc("GET /reports/{namespace}/{name}/{as}", w.report)
	mux.HandleFunc("GET /reports/{namespace}/{name}/beside/{other}", w.compare)
	mux.HandleFunc("GET /drills/{namespace}/{name}/{as}", w.drill)
	mux.HandleFunc("GET /", w.show)
	return http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		h := out.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		mux.ServeHTTP(out, in)
	})
}

func (w *Server) show(out http.ResponseWriter, in *http.Request) {
	if v := w.enter(out, in); v != nil {
		m, err := w.page(in.Context(), v, in.URL)
		w.write(out, in, v, m, err)
	}
}

// write writes a page, or explains why there is none.
func (w *Server) write(out http.ResponseWriter, in *http.Request, v *viewer, m page.Main, err error) {
	nodes := false
	if err == nil {
		nodes, err = w.auth.maySee(in.Context(), v, "")
	}
	if err != nil {
		w.failed(out, err)
		return
	}
	_ = page.Frame{User: v.name, Now: w.now(), Nodes: nodes}.Write(out, m) // writes fail only if the client has disconnected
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
		_ = page.Apart(out, "This controller is not the leader", message)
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
		out.WriteHeader(http.StatusUnauthorized)
		_ = page.Login(out, message)
		return nil
	}
	return v
}

// errNoPage does not reveal whether a page is missing or forbidden.
var errNoPage = errors.New("this object does not exist, or you do not have permission to see it")

func (w *Server) failed(out http.ResponseWriter, err error) {
	if errors.Is(err, errNoPage) {
		out.WriteHeader(http.StatusNotFound)
		_ = page.Apart(out, "Not found", err.Error())
		return
	}
	var no noReport
	if errors.As(err, &no) {
		out.WriteHeader(http.StatusNotFound)
		_ = page.Apart(out, "No report", err.Error())
		return
	}
	w.log.Warn("failed to render a page", "component", "page", "err", err)
	out.WriteHeader(http.StatusBadGateway)
	_ = page.Apart(out, "Temporarily unavailable", err.Error())
}

func (w *Server) page(ctx context.Context, v *viewer, u *url.URL) (page.Main, error) {
	m, err := w.find(ctx, v, u)
	if err != nil {
		return m, err
	}
	c, err := kube.ChaosConfig(ctx, w.kube)
	m.Halted = c.Halt
	return m, err
}

func (w *Server) find(ctx context.Context, v *viewer, u *url.URL) (page.Main, error) {
	parts := strings.Split(strings.Trim(u.Path, "/"), "/")
	q := u.Query()
	switch {
	case u.Path == "/":
		return w.fleetPage(ctx, v, page.By(q.Get("by")), q.Get("namespace"), q.Get("host"))
	case u.Path == "/nodes":
		return w.nodesPage(ctx, v, q.Get("node"), q.Get("after"))
	case u.Path == "/experiments":
		return w.experimentsPage(ctx, v)
	case u.Path == "/reports":
		return w.reportsPage(ctx, v)
	case len(parts) == 3 && parts[0] == "experiments":
		return w.experimentPage(ctx, v, parts[1], parts[2])
	case len(parts) == 3 && parts[0] == "instances":
		return w.instancePage(ctx, v, parts[1], parts[2])
	}
	return page.Main{}, errNoPage
}

// live sends a page's main part whenever it has changed, as server-sent events.
func (w *Server) live(out http.ResponseWriter, in *http.Request) {
	v, err := w.auth.authenticate(in)
	var no *loginRequired
	switch _, leads := w.leader(); {
	case errors.As(err, &no):
		http.Error(out, "log in first", http.StatusUnauthorized)
		return
	case err != nil || !leads:
		http.Error(out, "temporarily unavailable", http.StatusServiceUnavailable)
		return
	}
	of, err := url.ParseRequestURI(in.URL.Query().Get("of"))
	if err != nil || of.Host != "" {
		http.Error(out, "invalid page", http.StatusBadRequest)
		return
	}
	select {
	case w.streams <- struct{}{}:
		defer func() { <-w.streams }()
	default:
		http.Error(out, "too many pages are receiving live updates: reload the page instead", http.StatusServiceUnavailable)
		return
	}
	out.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(out)
	ctx, cancel := context.WithTimeout(in.Context(), liveFor)
	defer cancel()
	was := uint64(0)
	every := w.every
	if strings.HasPrefix(of.Path, "/instances/") {
		every = liveEveryStep
	}
	for ctx.Err() == nil {
		if _, leads := w.leader(); !leads {
			return
		}
		began := time.Now()
		m, err := w.page(ctx, v, of)
		if err != nil {
			return
		}
		var b strings.Builder
		if m.Render(&b) != nil {
			return
		}
		h := fnv.New64a()
		h.Write([]byte(b.String()))
		_ = control.SetWriteDeadline(time.Now().Add(30 * time.Second)) // continue without a deadline if that is unsupported
		if is := h.Sum64(); is != was {
			was = is
			fmt.Fprintf(out, "data: %s\n\n", strings.ReplaceAll(b.String(), "\n", "\ndata: "))
		}
		fmt.Fprintf(out, "event: alive\ndata: %s\n\n", page.Stamp(w.now()))
		if control.Flush() != nil {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(max(every, min(maxLiveInterval, liveIdleFactor*time.Since(began)))):
		}
		if v, err = w.auth.authenticate(in); err != nil {
			return // the token has expired or was revoked
		}
	}
}
