//go:build drivers

package drivers

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// planLogins returns the agent's flag that enables plans for servers, each with the name of its cgroup and an account.
func planLogins(t *testing.T, users map[string]string) string {
	entries := map[string]any{}
	for name, user := range users {
		entries[cgroupOf(name)] = map[string]any{"username": user, "password": password, "read": "1s", "plans": true}
	}
	data, err := json.Marshal(entries)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "logins.json")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return "--probe-logins=" + path
}

// allowPlans adds what the account app needs for plans, and removes what Mooring does not plan with.
func allowPlans(t *testing.T, e engine, s *dbserver.Server) {
	switch e {
	case mysql:
		query(t, s, "REVOKE SUPER ON *.* FROM app")
	case postgres:
		script, err := os.ReadFile("../../../deploy/probes/plans/postgresql.sql")
		require.NoError(t, err)

		query(t, s, "CREATE ROLE mooring")
		runInTree(t, s.Root, "psql", "-h", s.Address, "-p", fmt.Sprint(s.Port), "-U", "postgres", "shop", "-c", string(script))
	}
}

// queryPlan returns the reply and all output of mooringctl query-plan, which fails if there is no current plan.
func (a *agent) queryPlan(id, digest string) (*agentpb.QueryPlanReply, string) {
	out, err := a.Ctl(context.Background(), "query-plan", id, digest, "-o", "json")
	reply := &agentpb.QueryPlanReply{}
	if protojson.Unmarshal([]byte(out), reply) != nil {
		reply.Unavailable = fmt.Sprint(err)
	}
	return reply, fmt.Sprint(out, err)
}

// awaitPlans is like await, and also waits until the agent keeps the texts that plans need.
func (a *agent) awaitPlans(t *testing.T, s *dbserver.Server) (id string) {
	id = a.await(t, s)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		_, out := a.queryPlan(id, "0123456789abcdef")
		assert.Contains(c, out, "no text of digest")
	}, patience, poll)
	time.Sleep(tick) // for the kernel's table of digests to start again
	return id
}

// TestDriversWithPlans checks the plans of the drivers' statements for literals. It is apart from TestDrivers, whose exact
// counts the agent's own statements would disturb.
func TestDriversWithPlans(t *testing.T) {
	tree := debianTree(t)
	for e, scenarios := range map[engine][]scenario{postgres: postgresScenarios(), mariadb: mysqlScenarios(), mysql: mysqlScenarios()} {
		t.Run(string(e), func(t *testing.T) {
			t.Parallel()
			server, to := startForDrivers(t, e, tree, false)
			createSchema(t, e, server)
			allowPlans(t, e, server)
			a := startAgent(t, planLogins(t, map[string]string{string(e): "app"}))
			id := a.awaitPlans(t, server)
			for _, s := range scenarios {
				if s.whileRunning == "" && !slices.ContainsFunc(waiting, func(word string) bool { return strings.Contains(s.name, word) }) {
					_, err := rig.Run(s.command(t.Context(), t, to))
					require.NoError(t, err, s.name)
				}
			}

			time.Sleep(2 * tick) // for the last digests
			checkNoSecrets(t, a, id, a.plansOfAll(t, a.instance(t, server)))
		})
	}
}

// waiting has words in the names of the scenarios that mostly wait, and add no statement with a plan.
var waiting = []string{"idle", "abandon", "dominant"}

// plansOfAll returns the output of query-plan for each digest of an instance.
func (a *agent) plansOfAll(t *testing.T, in instance) map[string][]byte {
	outputs := map[string][]byte{}
	planned := map[string]int{}
	for _, d := range in.Digests {
		if agentpb.IsStatement(d.ID) {
			reply, out := a.queryPlan(in.ID, d.ID)
			outputs["mooringctl query-plan "+d.ID] = []byte(out)
			if len(reply.GetPlans()) > 0 && len(reply.GetTables()) > 0 {
				planned[reply.GetPlans()[0].GetBasis()]++
			}
		}
	}

	t.Logf("%d digests, with these plans: %v", len(outputs), planned)
	assert.Greater(t, planned[agentpb.BasisSampled]+planned[agentpb.BasisGeneric], 10, "digests with a plan")
	assert.NotZero(t, planned[agentpb.BasisSampled], "plans that were made with literals")
	return outputs
}
