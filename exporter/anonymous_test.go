package exporter

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func everyone(*http.Request) bool { return true }

func snapshotWithNames() *state.Snapshot {
	snap := snapshot()
	in := &snap.Instances[0]
	in.Statements.Digests[0].Text = "select amount from executive_bonus"
	in.Sessions.Totals = []state.NamedLoad{
		{Dimension: "user", Name: "payroll_app", Time: 2 * time.Second},
		{Dimension: "user", Name: "other", Time: 3 * time.Second},
		{Dimension: "client", Name: "10.9.8.7", Time: time.Second},
	}
	snap.Capabilities = append(snap.Capabilities, state.Capability{
		Name: "tls-text-method", Detail: "uprobes on a, for client 10.9.8.7 with CBC; uprobes on b, for client fd00::bad",
	})
	return snap
}

func TestAnonymousCallersGetNoNamesOnAnyRoute(t *testing.T) {
	e := New(hold(snapshotWithNames()), bounds(), WithClock(clock))
	h := e.Handler()
	paths := []string{"/metrics", "/healthz", "/readyz"}
	for _, f := range e.families {
		paths = append(paths, "/metrics/"+f.name)
	}
	authenticated := New(hold(snapshotWithNames()), bounds(), WithClock(clock), WithTexts(everyone)).Handler()

	for _, name := range []string{"executive_bonus", "payroll_app", "10.9.8.7", "fd00::bad"} {
		require.Contains(t, get(t, authenticated, "/metrics", "").Body.String(), name)
		relayed, err := e.PublicText([]string{""})
		require.NoError(t, err)
		assert.False(t, strings.Contains(relayed, name), name)

		for _, path := range paths {
			for _, format := range []string{"", "application/openmetrics-text;version=1.0.0", protobufFormat} {
				assert.False(t, strings.Contains(get(t, h, path, format).Body.String(), name), "%s in %s %s", name, path, format)
			}
		}
	}
}

func TestAnonymousCallersGetAllNumbers(t *testing.T) {
	scrape := func(opts ...Option) string {
		h := New(hold(snapshotWithNames()), bounds(), append(opts, WithClock(clock))...).Handler()
		return get(t, h, "/metrics", "").Body.String()
	}
	public := scrape()

	for line := range strings.Lines(scrape(WithTexts(everyone))) {
		name, _, _ := strings.Cut(line, "{")
		_, private := privateLabels[name]
		ofProcess := strings.HasPrefix(line, "go_") || strings.HasPrefix(line, "process_")
		if !private && !ofProcess {
			assert.True(t, strings.Contains(public, line), line)
		}
	}
	assert.Regexp(t, `db_server_session_load_seconds_total\{[^}]*dimension="user"[^}]*name="other"[^}]*\} 5\n`, public)
	assert.Regexp(t, `db_query_digest_info\{[^}]*query=""\} 1\n`, public)
}
