package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestRowsThatWereNotMeasuredAreNotZero(t *testing.T) {
	for _, c := range []struct {
		engine          state.Engine
		operation, want string
	}{{state.MySQL, "select", "-"}, {state.TiDB, "show", "-"}, {state.MySQL, "update", "0"}, {state.PostgreSQL, "select", "0"}} {
		sample := &trend.Sample{Engine: string(c.engine), Digests: []trend.Digest{{ID: "a", Operation: c.operation}}}
		calls := trend.DigestSummary{ID: "a"}
		calls.Calls = 5

		f := Frame{Digests: digestsOf(sample, sample, &trend.Summary{Length: time.Second, Digests: []trend.DigestSummary{calls}})}
		require.Equal(t, c.want, strings.Fields(f.digestLines(200)[1])[5], c)
	}
}
