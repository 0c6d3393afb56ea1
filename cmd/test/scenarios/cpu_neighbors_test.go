//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	burnCPU    = "sysbench cpu --threads=2 --time=0 run"
	computeSQL = "SELECT count(*) FROM generate_series(1, 10000)"
)

// job runs a script in a pod that starts on CPU 0.
func (n neighborhood) job(name, cpu, script string) *testbed.Pod {
	return n.StartPod(name, "taskset -pc 0 $$; "+script, testbed.Spec{Namespace: "batch", CPU: cpu})
}

// Databases on CPU 0 meet one kind of neighbor after another.
func TestCPUNeighbors(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		cache := b.Redis("cache-0", testbed.Spec{})
		shop := b.MariaDB("shop-0", testbed.Spec{})
		limited := b.Postgres("limited-0", testbed.Spec{CPU: "250m"})
		b.ShareOneCPU(db.Pod, cache.Pod, shop.Pod, limited.Pod)
		throttleBatch(b)
		b.Policy("orders", "engine: postgresql, grade: Core")
		b.Policy("limited", "engine: postgresql")
		b.Policy("shop", "engine: mariadb")
		b.Policy("cache", "engine: redis")
		defer logNeighborEvents(b)
		cpu := neighborhood{b, "CPU"}

		cpu.situation("already-there-for-redis", func(n neighborhood) {
			n.job("early", "8", burnCPU)
			defer n.Background("exec redis-cli -r -1 -i 0.002 -h " + cache.IP() + " INCR k >/dev/null").Kill()
			n.awaitEvent("NoisyNeighbor", "early")
		})
		cpu.situation("short-mariadb-statements", func(n neighborhood) {
			defer n.Background(`exec mariadb --no-defaults -u root -h ` + shop.IP() + ` >/dev/null < <(
				perl -e '$| = 1; select undef, undef, undef, 0.003 while print "SELECT 1;\n"')`).Kill()
			n.job("report", "8", burnCPU)
			n.awaitEvent("NoisyNeighbor", "report")
		})
		cpu.situation("own-limit", func(n neighborhood) {
			defer limited.Pgbench(computeSQL, "-c 6").Kill()
			n.StartPod("modest", "taskset -c 0 "+burnCPU, testbed.Spec{Namespace: "batch", CPU: "500m", Edit: func(p *corev1.Pod) {
				p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m")}
			}})
			before := limited.CPUTime()
			n.Until("the database has run at its limit", func() bool { return limited.CPUTime()-before > time.Second })
			n.requireInnocent("modest")
		})
		db.Pgbench(computeSQL, "-c 4 -R 30 -L 200")
		cpu.situation("large-and-small", func(n neighborhood) {
			n.job("small", "50m", burnCPU)
			n.job("large", "8", burnCPU)
			n.awaitEvent("NoisyNeighbor", "large")
			n.awaitExplanation("orders-0", "batch/large competes[^/]*"+capHelped)
			n.requireInnocent("small")
		})
		cpu.situation("six-workers", func(n neighborhood) {
			var names []string
			for i := range 6 {
				names = append(names, n.job(fmt.Sprint("worker-", i), "1", burnCPU).Name)
			}
			n.awaitEvent("NeighborCapped", names...)
		})
		cpu.situation("periodic", func(n neighborhood) {
			n.job("periodic", "16", "while :; do timeout 1 "+burnCPU+"; sleep 2; done")
			n.awaitEvent("NoisyNeighbor", "periodic")
		})
		cpu.situation("client-on-the-same-cpu", func(n neighborhood) {
			n.job("client", "8", "sleep infinity | psql -U postgres -h "+db.IP()+" & "+burnCPU)
			n.awaitExplanation("orders-0", "batch/client competes[^/]*it is a client")
			require.NotContains(n.T, n.Events("NeighborCapped"), "batch/client")
			n.Expect(expect.Result{View: expect.Neighbors, Never: "capped batch/client"})
		})
		cpu.situation("lock-holder", func(n neighborhood) {
			db.Query("CREATE UNLOGGED TABLE counter AS SELECT 0 AS n")
			defer db.Pgbench("UPDATE counter SET n = n + 1", "-c 4 -R 8 -L 200").Kill()
			n.job("holder", "8", burnCPU+` & while :; do echo 'BEGIN; UPDATE counter SET n = n + 1;'
				for _ in {1..5000}; do :; done; echo 'COMMIT;'; sleep 0.02; done | psql -qU postgres -h `+db.IP())
			n.awaitExplanation("orders-0", "batch/holder competes[^/]*it is a client")
			n.requireNoEvent("NeighborCapped", "holder")
		})
		cpu.situation("client-of-a-remote-gateway", func(n neighborhood) {
			// The agent does not know this relay, just as it knows no gateway on another node.
			defer n.Background("exec socat TCP-LISTEN:6432,fork TCP:" + db.IP() + ":5432").Kill()
			n.Until("the relay answers", func() bool {
				return n.Command("psql -U postgres -p 6432 -c 'SELECT 1' -h "+testbed.NodeIP).Run() == nil
			})
			n.job("pooled", "8", "sleep infinity | psql -U postgres -p 6432 -h "+testbed.NodeIP+" & "+burnCPU)
			n.awaitExplanation("orders-0", "batch/pooled competes[^/]*through a gateway")
			n.requireNoEvent("NeighborCapped", "pooled")
		})
		cpu.situation("host-process", func(n neighborhood) {
			n.job("web", "400m", "taskset -c 1 "+burnCPU)
			n.SetHostWeight(8) // with equal weights, the scheduler prefers the database
			defer n.SetHostWeight(1)
			defer n.Background("exec taskset -c 0 " + burnCPU).Kill()
			n.awaitExplanation("orders-0", "work outside pods competes for the CPU")
			n.requireInnocent("web")
		})
		cpu.situation("own-client", func(n neighborhood) {
			n.job("app", "1", "taskset -pc 1 $$; echo 'SELECT count(*) FROM generate_series(1, 50000)' | "+
				"PGUSER=postgres pgbench -n -f - -T 9999 -c 6 -h "+db.IP()+" & "+burnCPU)
			n.awaitExplanation("orders-0", "behind its own work for the CPU")
			n.requireInnocent("app")
		})
		cpu.situation("reported-then-capped", func(n neighborhood) { reportThenCap(n, db) })
		cpu.situation("protection-is-undone", func(n neighborhood) {
			container, file := filepath.Split(db.CgroupFile("cpu.shares", "cpu.weight"))
			weight := func() string {
				text, err := os.ReadFile(filepath.Join(container, "..", file))
				assert.NoError(n.T, err)
				return strings.TrimSpace(string(text))
			}
			original := weight()
			highest := map[string]string{"cpu.shares": "262144", "cpu.weight": "10000"}[file]
			isolate(n.Bed, "gradeNamespaces: [default], protect: [CPU]")
			n.Until("the pod has the highest weight", func() bool { return weight() == highest })
			throttleBatch(n.Bed)
			n.Until("the weight is restored", func() bool { return weight() == original })
		})
	})
}
