package page

import (
	"cmp"
	"context"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	// stepInterval is how often the history of an instance changes.
	stepInterval = 10 * time.Second
	// For a slow page, the interval between updates grows to idleFactor times the rendering time, up to maxInterval, so
	// that rendering does not delay fault lease renewals.
	maxInterval = 15 * time.Second
	idleFactor  = 20
	// streamFor is how long one stream lasts. Browsers reconnect automatically.
	streamFor = 10 * time.Minute
)

// Protect sets the headers that keep a response from other sites, and other sites' content from the response.
func Protect(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; "+
		"form-action 'self'; frame-ancestors 'none'; base-uri 'self'")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
}

// ServeAsset serves /style.css, /live.js and /access.js.
func ServeAsset(out http.ResponseWriter, in *http.Request) {
	kind := "text/css"
	body := Stylesheet
	switch in.URL.Path {
	case "/live.js":
		kind = "text/javascript"
		body = liveScript
	case "/access.js":
		kind = "text/javascript"
		body = func() string { return joinedAssets("access.js") }
	}

	out.Header().Set("Content-Type", kind+"; charset=utf-8")
	fmt.Fprint(out, body())
}

// Serve writes a page as a response.
func (f Frame) Serve(out http.ResponseWriter, m Main) {
	header := out.Header()
	if m.redirect != "" {
		header.Set("Location", cmp.Or(f.Base, "/")+m.redirect)
		out.WriteHeader(m.Status())
		return
	}

	disposition := "attachment"
	if m.untrusted {
		// The browser must run no scripts, load nothing, and treat the file as another origin.
		header.Set("Content-Security-Policy",
			"default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; sandbox")
		disposition = "inline"
	}
	if m.File != "" {
		header.Set("Content-Disposition", mime.FormatMediaType(disposition, map[string]string{"filename": m.File}))
	}

	header.Set("Content-Type", cmp.Or(m.contentType, "text/html")+"; charset=utf-8")
	out.WriteHeader(m.Status())
	if err := f.Write(out, m); err != nil {
		panic(http.ErrAbortHandler) // otherwise a part of a file would look complete
	}
}

// Stream serves /live. It sends the content of a page whenever that has changed, as server-sent events, until the
// browser disconnects or Load fails.
type Stream struct {
	Load  func(context.Context, *url.URL) (Main, error)
	Every time.Duration
	Now   func() time.Time
}

func (s Stream) ServeHTTP(out http.ResponseWriter, in *http.Request) {
	of, err := url.ParseRequestURI(in.URL.Query().Get("of"))
	if err != nil || of.Host != "" {
		http.Error(out, "invalid page", http.StatusBadRequest)
		return
	}
	if strings.HasPrefix(of.Path, "/instances/") || strings.HasPrefix(of.Path, "/databases/") {
		s.Every = stepInterval
	}

	out.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(out)
	lines := strings.NewReplacer("\n", "\ndata: ", "\r", "")
	for sent, end := "", time.Now().Add(streamFor); time.Now().Before(end); {
		start := time.Now()
		var b strings.Builder
		m, err := s.Load(in.Context(), of)
		if err == nil {
			err = m.Render(&b)
		}

		_ = control.SetWriteDeadline(time.Now().Add(30 * time.Second)) // continue without a deadline if that is unsupported
		if err != nil {
			fmt.Fprintf(out, "event: failed\ndata: %s\n\n", printable(sentence(err.Error())))
			return
		}
		if b.String() != sent {
			sent = b.String()
			fmt.Fprintf(out, "data: %s\n\n", lines.Replace(sent))
		}

		fmt.Fprintf(out, "event: alive\ndata: %s\n\n", s.Now().Format(stampLayout))
		if control.Flush() != nil {
			return
		}

		select {
		case <-in.Context().Done():
			return
		case <-time.After(max(s.Every, min(maxInterval, idleFactor*time.Since(start)))):
		}
	}
}
