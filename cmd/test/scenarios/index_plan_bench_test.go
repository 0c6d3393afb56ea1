//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// TestBenchIndexPlan compares the plan for WordPress's table of posts with all indexes that its single statements get.
func TestBenchIndexPlan(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		b.Probe("root")
		db := b.MariaDB("blog-0", testbed.Spec{CPU: "2", Memory: "1Gi", Args: "--innodb-buffer-pool-size=384M"})
		db.Query("CREATE DATABASE shop")
		runWordPress(b, db, "install")

		b.Policy("blog", "engine: mariadb, "+withPlans("root"))
		b.Eventually("plans are on", func(c *assert.CollectT) { indexPlanOf(c, b) })

		var statements []string
		require.NoError(t, json.Unmarshal([]byte(runWordPress(b, db, "visit")), &statements))
		awaitDigest(b, db, "post_content like")

		plan := indexPlanOf(t, b)
		text := b.Kubectl("mooring", "index-plan", "--cached", "-o", "wide")
		require.NoError(t, os.WriteFile(filepath.Join(b.Dir, "logs", "index-plan-wordpress.txt"), []byte(text), 0o600))

		planned := map[string]string{}
		for _, a := range plan.Add {
			if a.Table == "wp_posts" {
				planned[a.Create[0]] = a.Undo
			}
		}
		single := singleAdvice(b, db, plan)

		before := serverTimes(b, db, statements, nil)
		withPlan := serverTimes(b, db, statements, planned)
		withAll := serverTimes(b, db, statements, single)

		var savedByPlan, savedByAll, total float64
		for statement, was := range before {
			total += was
			savedByPlan += was - withPlan[statement]
			savedByAll += was - withAll[statement]

			t.Logf("%8.1f %8.1f %8.1f ms  %.200s", was, withPlan[statement], withAll[statement],
				strings.Join(strings.Fields(statement), " "))
			const noise = 10
			assert.Less(t, withPlan[statement], 1.5*was+noise, statement)
		}

		t.Logf("of %.0f ms, the plan's %d indexes save %.0f ms, and all %d save %.0f ms: %.0f%%",
			total, len(planned), savedByPlan, len(single), savedByAll, 100*savedByPlan/savedByAll)
		assert.LessOrEqual(t, len(planned), 4)
		assert.GreaterOrEqual(t, savedByPlan, 0.9*savedByAll)
	})
}

func runWordPress(b *testbed.Bed, db *testbed.Database, mode string) string {
	root := rig.Cached("wordpress")
	require.DirExists(b.T, root, "run cmd/test/setup.sh wordpress")
	extensions, _ := filepath.Glob(root + "/usr/lib/php/2*") // the pattern is valid
	require.Len(b.T, extensions, 1)

	args := []string{"-n", "-d", "display_errors=stderr", "-d", "extension_dir=" + extensions[0]}
	for _, name := range []string{"mysqlnd", "mysqli", "ctype"} {
		args = append(args, "-d", "extension="+name)
	}

	cmd := exec.CommandContext(b.T.Context(), root+"/usr/bin/php8.2", append(args, "testdata/wordpress.php", root, db.IP(), mode)...)
	cmd.Env = []string{"LD_LIBRARY_PATH=" + root + "/usr/lib/x86_64-linux-gnu:" + root + "/lib/x86_64-linux-gnu"}
	cmd.Stderr = b.T.Output()
	out, err := cmd.Output()
	require.NoError(b.T, err, "%s", out)
	return string(out)
}

// singleAdvice returns the indexes on wp_posts that the agent advises for one statement at a time, with their undo.
func singleAdvice(b *testbed.Bed, db *testbed.Database, plan *query.IndexPlan) map[string]string {
	indexes := map[string]string{}
	var helped []indexplan.Statement
	for _, a := range slices.Concat(plan.Add, plan.LeftOut) {
		helped = append(helped, a.Helps...)
	}

	for _, statement := range helped {
		out, err := b.Ctl("query-plan", db.Name, statement.Digest, "-o", "json")
		require.NoError(b.T, err)

		var reply query.Message[*agentpb.QueryPlanReply]
		require.NoError(b.T, json.Unmarshal([]byte(out), &reply))
		for _, advice := range reply.Value.GetAdvice() {
			if advice.GetTable() == "wp_posts" {
				indexes[advice.GetDdl()] = advice.GetUndo()
			}
		}
	}
	return indexes
}

var profiledTime = regexp.MustCompile(`(?m)^cpu\t([0-9.]+)$`)

// serverTimes returns the server's CPU time in ms for all calls of each query, while some indexes exist. A call counts
// with the shortest of three.
func serverTimes(b *testbed.Bed, db *testbed.Database, statements []string, indexes map[string]string) map[string]float64 {
	for create := range indexes {
		db.Query(create)
	}
	db.Query("ANALYZE TABLE shop.wp_posts")

	calls := map[string]float64{}
	for _, statement := range statements {
		if strings.Contains(statement, "wp_posts") && strings.HasPrefix(strings.TrimSpace(statement), "SELECT") {
			calls[statement]++
		}
	}

	times := map[string]float64{}
	for statement, n := range calls {
		const profile = "SET profiling = 1; %s; SET profiling = 0; SELECT 'cpu', 1000 * sum(CPU_USER + CPU_SYSTEM) " +
			"FROM information_schema.PROFILING GROUP BY QUERY_ID ORDER BY QUERY_ID DESC LIMIT 1;"
		out := db.Query("USE shop;" + strings.Repeat(fmt.Sprintf(profile, statement), 3))

		var runs []float64
		for _, m := range profiledTime.FindAllStringSubmatch(out, -1) {
			ms, _ := strconv.ParseFloat(m[1], 64) // the pattern admits only numbers
			runs = append(runs, ms)
		}
		require.Len(b.T, runs, 3, statement)
		times[statement] = n * slices.Min(runs)
	}

	for _, undo := range indexes {
		db.Query(undo)
	}
	return times
}
