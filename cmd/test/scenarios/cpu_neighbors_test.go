//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/internal/testbed"
)

const (
	burnCPU    = "sysbench cpu --threads=2 --time=0 run"
	computeSQL = "SELECT count(*) FROM generate_series(1, 10000)"
	capHelped  = "capped, and the database became faster"
)

// neighborhood is one situation on a node that throttles the namespace "batch".
type neighborhood struct{ *testbed.Bed }

func throttleBatch(b *testbed.Bed) {
	b.Declare("NodePool", "shared", `nodeSelector: {matchLabels: {kubernetes.io/os: linux}},
		isolation: {noisyNeighbors: Throttle, throttleNamespaces: [batch]}`)
}

// situation runs a subtest, unless MOORING_TEST_CASES excludes it. It stops the pods in "batch" afterwards.
func situation(b *testbed.Bed, name string, run func(neighborhood)) {
	if regexp.MustCompile(os.Getenv("MOORING_TEST_CASES")).MatchString(name) {
		b.Together(map[string]func(*testbed.Bed){name: func(b *testbed.Bed) { run(neighborhood{b}) }})
		b.Kubectl("delete", "pods", "--namespace=batch", "--all", "--force")
	}
}

// job runs a script in a pod that starts on CPU 0.
func (n neighborhood) job(name, cpu, script string) *testbed.Pod {
	return n.StartPod(name, "taskset -pc 0 $$; "+script, testbed.Spec{Namespace: "batch", CPU: cpu})
}

func (n neighborhood) awaitEvent(reason string, pods ...string) {
	for _, pod := range pods {
		n.Until(reason+" for "+pod, func() bool { return strings.Contains(n.Events(reason), "batch/"+pod+" ") })
	}
}

// awaitExplanation matches the output of explain, as one line.
func (n neighborhood) awaitExplanation(instance, pattern string) {
	n.Eventually("explain shows "+pattern, func(c *assert.CollectT) {
		time.Sleep(time.Second) // the command competes for the CPU
		out, err := n.Ctl("explain", instance)
		require.NoError(c, err)
		assert.Regexp(c, pattern, strings.Join(strings.Fields(out), " "))
	})
}

func (n neighborhood) requireInnocent(pod string) {
	n.Never(pod+" is blamed", 5*time.Second, func() bool {
		return strings.Contains(n.Events("NoisyNeighbor")+n.Events("NeighborSuspected"), "batch/"+pod+" ")
	})
}

// Databases on CPU 0 meet one kind of neighbor after another.
func TestCPUNeighbors(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		db, cache := b.Postgres("orders-0", testbed.Spec{}), b.Redis("cache-0", testbed.Spec{})
		b.ShareOneCPU(db.Pod, cache.Pod)
		throttleBatch(b)
		b.Policy("orders", "engine: postgresql")
		b.Policy("cache", "engine: redis")
		defer func() { t.Log(b.Events("NoisyNeighbor"), b.Events("NeighborReleased")) }()

		situation(b, "already-there-for-redis", func(n neighborhood) {
			n.job("early", "8", burnCPU)
			defer n.Background("exec redis-cli -r -1 -i 0.002 -h " + cache.IP() + " INCR k >/dev/null").Kill()
			n.awaitEvent("NoisyNeighbor", "early")
		})
		db.Pgbench(computeSQL, "-c 4 -R 30 -L 200")
		situation(b, "large-and-small", func(n neighborhood) {
			n.job("small", "50m", burnCPU)
			n.job("large", "8", burnCPU)
			n.awaitEvent("NoisyNeighbor", "large")
			n.awaitExplanation("orders-0", "batch/large competes[^/]*"+capHelped)
			n.requireInnocent("small")
		})
		situation(b, "six-workers", func(n neighborhood) {
			var names []string
			for i := range 6 {
				names = append(names, n.job(fmt.Sprint("worker-", i), "1", burnCPU).Name)
			}
			n.awaitEvent("NeighborCapped", names...)
		})
		situation(b, "periodic", func(n neighborhood) {
			n.job("periodic", "16", "while :; do timeout 1 "+burnCPU+"; sleep 2; done")
			n.awaitEvent("NoisyNeighbor", "periodic")
		})
		situation(b, "client-on-the-same-cpu", func(n neighborhood) {
			n.job("client", "8", "sleep infinity | psql -U postgres -h "+db.IP()+" & "+burnCPU)
			n.awaitExplanation("orders-0", "batch/client competes[^/]*it is a client")
			require.NotContains(n.T, n.Events("NeighborCapped"), "batch/client")
		})
		situation(b, "host-process", func(n neighborhood) {
			n.job("web", "400m", "taskset -c 1 "+burnCPU)
			defer n.Background("exec taskset -c 0 " + burnCPU).Kill()
			n.awaitExplanation("orders-0", "work outside pods competes for the CPU")
			n.requireInnocent("web")
		})
		situation(b, "own-client", func(n neighborhood) {
			n.job("app", "1", "taskset -pc 1 $$; echo 'SELECT count(*) FROM generate_series(1, 50000)' | "+
				"PGUSER=postgres pgbench -n -f - -T 9999 -c 6 -h "+db.IP()+" & "+burnCPU)
			n.awaitExplanation("orders-0", "behind its own work for the CPU")
			n.requireInnocent("app")
		})
	})
}
