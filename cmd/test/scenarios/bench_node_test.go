//go:build scenario

package scenarios

import (
	"bufio"
	"cmp"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/internal/rig"
	"github.com/mooring-dev/mooring/cmd/test/internal/figure"
	"github.com/mooring-dev/mooring/cmd/test/internal/testbed"
)

// A dense node has pairs of PostgreSQL and Redis, with 400 connections per instance on average.
const (
	denseBackends, denseIdleClients = 40, 759
	denseTexts                      = 300
	denseRate                       = 600 // statements per second on the node
	denseScrapeInterval             = 15 * time.Second
	denseAgentURL                   = "http://" + testbed.NodeIP + ":9750"
)

// TestBenchNode measures the agent beside many databases. NODE_WARMUP is the time for which its history fills first.
func TestBenchNode(t *testing.T) {
	warmup, err := time.ParseDuration(cmp.Or(os.Getenv("NODE_WARMUP"), "11m"))
	require.NoError(t, err, "NODE_WARMUP")
	for _, instances := range []int{10, 100} {
		t.Run(strconv.Itoa(instances), func(t *testing.T) {
			o := testbed.Options{Alone: true, CPU: "256", Memory: "1Ti", AgentFlags: []string{fmt.Sprint("--node-size=", instances)}}
			testbed.Run(t, o, func(b *testbed.Bed) {
				n := startDenseNode(b, instances)
				n.work(warmup)
				n.measureCost()
				n.measureCompactSet()
				require.NoError(t, n.figures.PrintJSON(os.Stderr))
			})
		})
	}
}

type denseNode struct {
	*testbed.Bed
	instances int
	pools     [][]*pgconn.PgConn
	caches    []net.Conn
	unhealthy int
	figures   figure.Set
}

func startDenseNode(b *testbed.Bed, instances int) *denseNode {
	n := &denseNode{Bed: b, instances: instances}
	ledgers, caches := make([]*testbed.Database, instances/2), make([]*testbed.Database, instances/2)
	var started sync.WaitGroup
	for i := range ledgers {
		started.Go(func() {
			ledgers[i] = b.Postgres(fmt.Sprint("ledger-", i), testbed.Spec{Args: "-F -B 4MB -c autovacuum=off"})
			caches[i] = b.Redis(fmt.Sprint("cache-", i), testbed.Spec{Args: "--hz 1 --dynamic-hz no"})
		})
	}
	started.Wait()
	require.False(b.T, b.T.Failed())
	b.Policy("ledger", "engine: postgresql")
	b.Policy("cache", "engine: redis")
	n.awaitInstances()
	for i, ledger := range ledgers {
		// Other processes keep the idle connections, because of the limit on descriptors.
		b.Background(fmt.Sprintf(`for _ in $(seq %d); do exec {fd}<>/dev/tcp/%s/6379; printf '*1\r\n$4\r\nPING\r\n' >&$fd; done
			exec sleep infinity`, denseIdleClients, caches[i].IP()))
		cache, err := net.Dial("tcp", caches[i].IP()+":6379")
		require.NoError(b.T, err)
		pool := make([]*pgconn.PgConn, denseBackends)
		for j := range pool {
			pool[j], err = pgconn.Connect(b.T.Context(), "user=postgres sslmode=disable host="+ledger.IP())
			require.NoError(b.T, err)
		}
		n.pools, n.caches = append(n.pools, pool), append(n.caches, cache)
	}
	n.prime()
	return n
}

func (n *denseNode) awaitInstances() {
	n.Until("the agent has all policies", func() bool {
		text, _ := rig.Get(n.T.Context(), denseAgentURL+"/metrics/instances") // empty while the agent starts
		return sumOfSeries(text, "mooring_declared_instance_found") == float64(n.instances)
	})
}

// prime gives each PostgreSQL all usual operations, an error and a full list of digests.
func (n *denseNode) prime() {
	for _, pool := range n.pools {
		for statement := range strings.SplitSeq("create table if not exists accounts (id int, balance int);set work_mem = 4096;begin;"+
			"insert into accounts values (1, 1);update accounts set id = 1;delete from accounts where id = 2;commit", ";") {
			require.NoError(n.T, pool[0].Exec(n.T.Context(), statement).Close())
		}
		require.Error(n.T, pool[0].Exec(n.T.Context(), "insert into accounts values (1/0)").Close())
		for text := range denseTexts {
			n.query(pool[0], text)
		}
	}
}

func (n *denseNode) query(c *pgconn.PgConn, text int) {
	columns := strings.Repeat(", a.balance as account_balance", 10)
	require.NoError(n.T, c.Exec(n.T.Context(), fmt.Sprintf("select id as q%d%s from accounts a where id = 1", text, columns)).Close())
}

// work sends statements, while the agent is scraped and probed as by Prometheus and the kubelet.
func (n *denseNode) work(length time.Duration) (sent int) {
	start := time.Now()
	var scraper sync.WaitGroup
	defer scraper.Wait()
	scraper.Go(func() {
		for at := time.Duration(0); at < length; at += denseScrapeInterval {
			time.Sleep(time.Until(start.Add(at)))
			for _, path := range []string{"/metrics", "/healthz"} {
				if _, err := rig.Get(n.T.Context(), denseAgentURL+path); err != nil {
					n.unhealthy++
				}
			}
		}
	})
	for ; time.Since(start) < length; sent += 2 {
		time.Sleep(time.Until(start.Add(time.Duration(sent) * time.Second / denseRate)))
		i := rand.N(len(n.pools))
		n.query(n.pools[i][rand.N(denseBackends)], rand.N(denseTexts))
		_, err := fmt.Fprint(n.caches[i], "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
		require.NoError(n.T, err)
		_, err = bufio.NewReader(n.caches[i]).ReadString('\n')
		require.NoError(n.T, err)
	}
	return sent
}

// scrape returns metrics that include all statements so far.
func (n *denseNode) scrape() string {
	for range 2 { // the first tick may have read the counters already
		now := float64(time.Now().UnixMilli()) / 1000
		n.Until("the agent ticks", func() bool {
			text, _ := rig.Get(n.T.Context(), denseAgentURL+"/metrics/agent")
			return sumOfSeries(text, "mooring_snapshot_timestamp_seconds") > now
		})
	}
	text, err := rig.Get(n.T.Context(), denseAgentURL+"/metrics")
	require.NoError(n.T, err)
	return text
}

func (n *denseNode) label(measure string) string {
	return fmt.Sprintf("%d instances: %s", n.instances, measure)
}

func (n *denseNode) measureCost() {
	agent, before := n.Agent(), n.scrape()
	start, used := time.Now(), agent.CPUTime()
	sent := float64(n.work(4 * denseScrapeInterval))
	seconds, f := time.Since(start).Seconds(), &n.figures
	f.AtMost(n.label("agent CPU"), (agent.CPUTime()-used).Seconds()/seconds, "cores", 0.1)
	after := n.scrape()
	increase := func(metric string) float64 { return sumOfSeries(after, metric) - sumOfSeries(before, metric) }
	text, err := os.ReadFile(agent.CgroupFile("memory.max_usage_in_bytes", "memory.peak"))
	require.NoError(n.T, err)
	peak, err := strconv.ParseFloat(strings.TrimSpace(string(text)), 64)
	require.NoError(n.T, err)
	f.AtMost(n.label("peak memory, with maps and page cache"), peak/(1<<20), "MiB", float64(agent.MemoryMiB()))
	f.Noted(n.label("resident memory"), "MiB", sumOfSeries(after, "process_resident_memory_bytes")/(1<<20))
	f.Equal(n.label("restarts and failed requests"), float64(int(agent.Status().RestartCount)+n.unhealthy), "", 0)
	f.Noted(n.label("garbage collections"), "/s", increase("go_gc_duration_seconds_count")/seconds)
	f.Noted(n.label("statement rate"), "/s", sent/seconds)
	f.Equal(n.label("statements counted"), increase("db_server_statements_total"), "", sent)
	f.Equal(n.label("connections tracked"), sumOfSeries(after, "db_server_connections"), "",
		float64(len(n.pools)*(denseBackends+denseIdleClients+1)))
	classic, native := n.seriesPerInstance(after)
	f.Noted(n.label("full set, classic histograms"), "series per instance", classic)
	f.Noted(n.label("full set, native histograms"), "series per instance", native)
}

func (n *denseNode) measureCompactSet() {
	n.Kubectl("-n", "mooring-system", "patch", "daemonset", "mooring-agent", "--type=json", "-p",
		`[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--compact-metrics"}]`)
	n.Until("the agent serves the compact set", func() bool { return strings.Contains(n.Metrics(), "node_cpu_seconds_total{mode=") })
	n.awaitInstances()
	n.prime()
	n.work(denseScrapeInterval)
	classic, native := n.seriesPerInstance(n.scrape())
	n.figures.AtMost(n.label("compact set, classic histograms"), classic, "series per instance", 100)
	n.figures.AtMost(n.label("compact set, native histograms"), native, "series per instance", 100)
}

// seriesPerInstance counts what Prometheus stores of a text scrape. A native histogram is one series.
func (n *denseNode) seriesPerInstance(text string) (classic, native float64) {
	for _, m := range regexp.MustCompile(`(?m)^(\w+)\{.*\binstance="`).FindAllStringSubmatch(text, -1) {
		if classic++; !strings.HasSuffix(m[1], "_bucket") && !strings.HasSuffix(m[1], "_sum") {
			native++
		}
	}
	return classic / float64(n.instances), native / float64(n.instances)
}

func sumOfSeries(text, metric string) (sum float64) {
	for _, m := range regexp.MustCompile(`\n`+metric+`(?:\{.*\})? (\S+)`).FindAllStringSubmatch(text, -1) {
		v, _ := strconv.ParseFloat(m[1], 64) // the pattern matches only samples
		sum += v
	}
	return sum
}
