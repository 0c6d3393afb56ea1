package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// logIn submits the form as a browser does, and returns the page that it ends on.
func (s *site) logIn(token, next string) (*http.Client, *url.URL, string) {
	s.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(s, err)
	browser := &http.Client{Jar: jar}

	address, body := s.logInWith(browser, token, next)
	return browser, address, body
}

func (s *site) logInWith(browser *http.Client, token, next string) (*url.URL, string) {
	s.Helper()
	reply, err := browser.PostForm(s.url+"/login", url.Values{"token": {token}, "next": {next}})
	require.NoError(s, err)
	defer reply.Body.Close()

	body, err := io.ReadAll(reply.Body)
	require.NoError(s, err)
	return reply.Request.URL, string(body)
}

func (s *site) statusIn(browser *http.Client, address *url.URL) int {
	s.Helper()
	reply, err := browser.Get(address.String())
	require.NoError(s, err)
	defer reply.Body.Close()

	return reply.StatusCode
}

func TestLoggingOutEndsEveryLoginOfTheBrowser(t *testing.T) {
	for name, age := range map[string]time.Duration{"from a current login": 0, "from one that has expired": sessionFor} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			browser, first, _ := s.logIn("all", "/")
			s.after(age)

			second, _ := s.logInWith(browser, "all", "/")
			asOtherUser, _ := s.logInWith(browser, "db", "/")
			otherBrowser, elsewhere, _ := s.logIn("all", "/")
			require.Equal(t, http.StatusOK, s.statusIn(browser, second))

			reply, err := browser.Post(first.JoinPath("logout").String(), "", nil)
			require.NoError(t, err)
			reply.Body.Close()

			for _, address := range []*url.URL{first, second, asOtherUser} {
				require.Equal(t, http.StatusUnauthorized, s.statusIn(browser, address))
			}
			require.Equal(t, http.StatusOK, s.statusIn(otherBrowser, elsewhere))
		})
	}
}

func TestTheCookieDoesNotReachOtherPorts(t *testing.T) {
	s := newSite(t)
	browser, address, body := s.logIn("all", "/experiments")
	require.Contains(t, body, "No experiments found")
	require.NotRegexp(t, `(href|action|src)="/[^s]`, body, "no link leaves the session's path")

	other := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		out.Header()["Received"] = in.Header["Cookie"]
	}))
	defer other.Close()
	for _, path := range []string{"/", "/login", "/session/", "/experiments"} {
		reply, err := browser.Get(other.URL + path)
		require.NoError(t, err)
		reply.Body.Close()
		received := reply.Header.Get("Received")
		require.NotContains(t, received, sessionCookie, path)

		replayed, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address.String(), nil)
		require.NoError(t, err)
		replayed.Header.Set("Cookie", strings.Replace(received, browserCookie, sessionCookie, 1)+"; "+received)

		reply, err = http.DefaultClient.Do(replayed)
		require.NoError(t, err)
		reply.Body.Close()
		require.Equal(t, http.StatusUnauthorized, reply.StatusCode, "what other ports receive opens no page")
	}

	_, second, _ := s.logIn("all", "/experiments")
	require.NotEqual(t, address.Path, second.Path)
}

func TestALoginKeepsTheRequestedAddress(t *testing.T) {
	s := newSite(t)
	for _, path := range []string{"/instances/db/pg-1?since=1h", "/session/ENDED/instances/db/pg-1?since=1h"} {
		_, form, _ := s.get("", path)
		require.Contains(t, form, `name="next" value="/instances/db/pg-1?since=1h"`)
	}

	_, address, body := s.logIn("db", "/instances/db/pg-1?since=1h")
	require.True(t, strings.HasSuffix(address.String(), "/instances/db/pg-1?since=1h"), address)
	require.Contains(t, body, "postgresql in namespace db")

	for next, want := range map[string]string{
		"": "/b/", "//example.com": "/b/example.com", "https://example.com/x": "/b/x", `/../../\x`: "/b/%5Cx",
	} {
		require.Equal(t, want, addressBelow("/b/", next), next)
	}
}

func TestPagesFollowRBACInBothDirections(t *testing.T) {
	s := newSite(t)
	granted := false
	var failure error
	s.web.auth.may = func(context.Context, *viewer, string) (bool, error) { return granted, failure }
	after := func() (fleet, access string) {
		s.after(15 * time.Second) // an open page takes up to another 15 to ask
		_, fleet, _ = s.get("db", "/")
		_, access, _ = s.get("db", "/access?of=/instances/db/pg-0")
		return fleet, access
	}

	fleet, denied := after()
	require.NotContains(t, fleet, "pg-0")
	require.Contains(t, fleet, "permission to list DatabasePolicies")

	granted = true
	fleet, allowed := after()
	require.Contains(t, fleet, "pg-0")
	require.NotEqual(t, denied, allowed)

	granted = false
	fleet, access := after()
	require.NotContains(t, fleet, "pg-0")
	require.Equal(t, denied, access)

	granted = true
	after()
	failure = errors.New("client rate limiter: the deadline would pass")
	fleet, _ = after()
	require.NotContains(t, fleet, "pg-0", "a busy controller extends no permission")

	failure = nil
	after()
	failure = &url.Error{Op: "Post", Err: errors.New("connection refused")}
	fleet, _ = after()
	require.Contains(t, fleet, "pg-0", "the pages outlast a short outage of the API server")

	s.after(outageGrace)
	fleet, _ = after()
	require.NotContains(t, fleet, "pg-0")

	status, _, _ := s.get("", "/access?of=/")
	require.Equal(t, http.StatusUnauthorized, status)
}
