package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/controller/answers/web/page"
)

// sessionPath matches the secret path that a login leads to. Browsers send a cookie to every port of a host, but only
// below the cookie's path, which the servers of other local users do not know.
var sessionPath = regexp.MustCompile(`^/session/[A-Z2-7]+/`)

type baseKey struct{}

// belowSessionPath serves the same routes at the root and below any session's path.
func belowSessionPath(routes http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		base := sessionPath.FindString(in.URL.Path)
		if base == "" {
			routes.ServeHTTP(out, in)
			return
		}

		in = in.WithContext(context.WithValue(in.Context(), baseKey{}, base))
		http.StripPrefix(strings.TrimSuffix(base, "/"), routes).ServeHTTP(out, in)
	})
}

// baseOf returns the path of the fleet page.
func baseOf(in *http.Request) string {
	base, _ := in.Context().Value(baseKey{}).(string)
	return cmp.Or(base, "/")
}

func newCookie(in *http.Request, name, path, value string) *http.Cookie {
	return &http.Cookie{
		Name: name, Value: value, Path: path, HttpOnly: true, Secure: in.TLS != nil, SameSite: http.SameSiteStrictMode,
	}
}

// cookieValue returns "" if the request lacks the cookie.
func cookieValue(in *http.Request, name string) string {
	c, err := in.Cookie(name)
	if err != nil {
		return ""
	}
	return c.Value
}

func (w *Server) login(out http.ResponseWriter, in *http.Request) {
	in.Body = http.MaxBytesReader(out, in.Body, maxFormBytes)
	token := strings.TrimSpace(in.PostFormValue("token"))
	next := in.PostFormValue("next")
	if token == "" {
		requireLogin(out, "Enter a token.", next)
		return
	}

	if _, err := w.auth.byToken(in.Context(), token); err != nil {
		requireLogin(out, strings.TrimPrefix(err.Error(), "not logged in: "), next)
		return
	}

	browser := cmp.Or(cookieValue(in, browserCookie), rand.Text())
	base := "/session/" + rand.Text() + "/"
	id := w.auth.startSession(token, browser)

	http.SetCookie(out, newCookie(in, browserCookie, "/", browser))
	http.SetCookie(out, newCookie(in, sessionCookie, base, id))
	http.Redirect(out, in, addressBelow(base, next), http.StatusSeeOther)
}

// requireLogin writes the login form, which leads to the address next.
func requireLogin(out http.ResponseWriter, message, next string) {
	out.WriteHeader(http.StatusUnauthorized)
	_ = page.Login(out, message, next) // fails only if the client has disconnected
}

// addressBelow puts an address from a form below base, whatever it contains.
func addressBelow(base, address string) string {
	u, err := url.ParseRequestURI(address)
	if err != nil {
		return base
	}

	below := url.URL{Path: base + strings.TrimPrefix(path.Clean("/"+u.Path), "/"), RawQuery: u.RawQuery}
	return below.String()
}

func (w *Server) logout(out http.ResponseWriter, in *http.Request) {
	w.auth.endSessions(cookieValue(in, sessionCookie), cookieValue(in, browserCookie))

	expired := newCookie(in, sessionCookie, baseOf(in), "")
	expired.MaxAge = -1
	http.SetCookie(out, expired)
	http.Redirect(out, in, "/", http.StatusSeeOther)
}

// access describes the user's permissions for a page. An open page polls it, and reloads when the answer changes.
func (w *Server) access(out http.ResponseWriter, in *http.Request) {
	of, err := url.ParseRequestURI(in.URL.Query().Get("of"))
	if err != nil {
		http.Error(out, "invalid page", http.StatusBadRequest)
		return
	}

	answer, err := w.describeAccess(in, page.NamespaceOf(of))
	_, ended := errors.AsType[*loginRequired](err)
	switch {
	case ended:
		http.Error(out, "log in first", http.StatusUnauthorized)
	case err != nil:
		http.Error(out, "temporarily unavailable", http.StatusServiceUnavailable)
	default:
		fmt.Fprintln(out, answer)
	}
}

func (w *Server) describeAccess(in *http.Request, namespace string) (string, error) {
	v, err := w.auth.authenticate(in)
	if err != nil {
		return "", err
	}

	see, err := w.auth.maySee(in.Context(), v, namespace)
	if err != nil {
		return "", err
	}

	diagnose, err := w.auth.mayDiagnose(in.Context(), v, cmp.Or(namespace, w.namespace))
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("see=%t diagnose=%t", see, diagnose), nil
}
