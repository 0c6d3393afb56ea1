package planner

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestMongoDB(t *testing.T) {
	s := openServer(t, "mongodb-7.0", state.MongoDB)
	// plan plans a digest while a command waits.
	plan := func(t *testing.T, digest, command string) (*Result, error) {
		if s.admin != nil {
			done := make(chan error)
			defer func() { require.NoError(t, <-done) }()
			go func() {
				_, err := s.admin.Ask(command)
				done <- err
			}()
			time.Sleep(100 * time.Millisecond)
		}
		return s.planner(t).Plan(Statement{Normalized: digest}, true)
	}
	const slow = `"$where": "sleep(1000) || 'hush'"`
	for _, c := range []struct{ name, digest, command, want string }{
		{
			"scan", "find carts filter: {item: ? $where: ?}", `{"find": "carts", "filter": {"item": 1, ` + slow + `}}`,
			"find {COLLSCAN on carts*}",
		},
		{
			"index", "find carts filter: {owner: ? $where: ?}", `{"find": "carts", "filter": {"owner": 1, ` + slow + `}}`,
			"find {IXSCAN on carts using {owner: 1}*}",
		},
		{
			"update", "update carts updates: [{q: {item: ? $where: ?} u: {$set: ?}}]",
			`{"update": "carts", "updates": [{"q": {"item": 1, ` + slow + `}, "u": {"$set": {"n": 1}}}]}`, "update {COLLSCAN on carts*}",
		},
		{"other filter", "find carts filter: {owner: ? $where: ?}", `{"find": "carts", "filter": {"item": 1, ` + slow + `}}`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := plan(t, c.digest, c.command)
			if c.want == "" {
				require.ErrorContains(t, err, "none was seen running")
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.want, outline(r.Plan.Root))
			require.Equal(t, executed, r.Plan.Basis)
		})
	}
}
