//go:build scenario

package scenarios

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	denseScrapeInterval = 15 * time.Second
	denseAgentURL       = "http://" + testbed.NodeIP + ":9750"
	// releasedTag is also the directory, among the programs, that has the agent of the last release.
	releasedTag = "released"
)

// denseLoad describes a node with pairs of PostgreSQL and Redis.
type denseLoad struct {
	instances int
	// backends and texts are those of each PostgreSQL, and idleClients those of each Redis.
	backends, texts, idleClients int
	// rate is the node's statements per second.
	rate int
}

type denseNode struct {
	*testbed.Bed
	denseLoad
	ledgers, caches []*testbed.Database
	pools           [][]*pgconn.PgConn
	cacheClients    []net.Conn
	// holders keep the idle connections, because of the limit on descriptors.
	holders   []*rig.Process
	unhealthy int
	figures   lab.Figures
}

// runDenseNode starts the servers without clients, and prints the figures that measure adds.
func runDenseNode(t *testing.T, load denseLoad, measure func(*denseNode)) {
	flags := []string{fmt.Sprint("--node-size=", load.instances), "--records=/var/lib/mooring/records.jsonl"}
	released, err := filepath.Abs(cmp.Or(os.Getenv("MOORING_TEST_BIN"), "../../../bin") + "/" + releasedTag)
	require.NoError(t, err)
	o := testbed.Options{Alone: true, CPU: "256", Memory: "1Ti", AgentFlags: flags, Images: map[string]string{releasedTag: released}}
	testbed.Run(t, o, func(b *testbed.Bed) {
		n := &denseNode{Bed: b, denseLoad: load}
		defer func() { require.NoError(t, n.figures.PrintJSON(os.Stderr)) }()
		n.startServers()
		measure(n)
	})
}

func (n *denseNode) startServers() {
	n.ledgers = make([]*testbed.Database, n.instances/2)
	n.caches = make([]*testbed.Database, n.instances/2)
	var started sync.WaitGroup
	for i := range n.ledgers {
		started.Go(func() {
			n.ledgers[i] = n.Postgres(fmt.Sprint("ledger-", i), testbed.Spec{Args: "-F -B 4MB -c autovacuum=off"})
			n.caches[i] = n.Redis(fmt.Sprint("cache-", i), testbed.Spec{Args: "--hz 1 --dynamic-hz no"})
		})
	}

	started.Wait()
	require.False(n.T, n.T.Failed())
	n.Policy("ledger", "engine: postgresql")
	n.Policy("cache", "engine: redis")
	n.awaitInstances()
}

// holdConnections uses each of its connections once, and again after every SIGCONT.
const holdConnections = `for _ in $(seq %d); do exec {fd}<>/dev/tcp/%s/6379; all+=($fd); done
while :; do
	for fd in ${all[@]}; do printf '*1\r\n$4\r\nPING\r\n' >&$fd; done
	kill -STOP $$
done`

func (n *denseNode) connect() {
	for i, ledger := range n.ledgers {
		n.holders = append(n.holders, n.Background(fmt.Sprintf(holdConnections, n.idleClients, n.caches[i].IP())))
		cache, err := net.Dial("tcp", n.caches[i].Address())
		require.NoError(n.T, err)
		pool := make([]*pgconn.PgConn, n.backends)
		for j := range pool {
			pool[j], err = pgconn.Connect(n.T.Context(), "user=postgres sslmode=disable host="+ledger.IP())
			require.NoError(n.T, err)
		}
		n.pools = append(n.pools, pool)
		n.cacheClients = append(n.cacheClients, cache)
	}
	n.prime()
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
		for text := range n.texts {
			n.query(pool[text%len(pool)], text)
		}
	}
}

func (n *denseNode) query(c *pgconn.PgConn, text int) {
	columns := strings.Repeat(", a.balance as account_balance", 10)
	require.NoError(n.T, c.Exec(n.T.Context(), fmt.Sprintf("select id as q%d%s from accounts a where id = 1", text, columns)).Close())
}

// observe scrapes and probes the agent for a while, as Prometheus and the kubelet do.
func (n *denseNode) observe(length time.Duration) {
	start := time.Now()
	for at := denseScrapeInterval; at <= length; at += denseScrapeInterval {
		_, err := n.metrics()
		if err != nil {
			n.unhealthy++
		}

		_, err = rig.Get(n.T.Context(), denseAgentURL+"/healthz")
		if err != nil {
			n.unhealthy++
		}

		time.Sleep(time.Until(start.Add(at)))
	}
}

// metrics scrapes with TLS and a token, as the monitor of `install --monitoring` does. Only such a scrape has statement texts.
func (n *denseNode) metrics() (string, error) {
	token, err := n.MetricsToken()
	if err != nil {
		return "", err
	}
	return rig.GetWithToken(n.T.Context(), "https://"+testbed.NodeIP+":9750/metrics", token)
}

// repeat calls send at a rate per second while the agent is observed, and returns the number of calls.
func (n *denseNode) repeat(length time.Duration, rate int, send func()) (calls int) {
	var observer sync.WaitGroup
	defer observer.Wait()
	observer.Go(func() { n.observe(length) })
	for start := time.Now(); time.Since(start) < length; calls++ {
		time.Sleep(time.Until(start.Add(time.Duration(calls) * time.Second / time.Duration(rate))))
		send()
	}
	return calls
}

// work sends statements to all servers, and returns their number.
func (n *denseNode) work(length time.Duration) int {
	return 2 * n.repeat(length, n.rate/2, func() {
		n.query(n.pools[rand.N(len(n.pools))][rand.N(n.backends)], rand.N(n.texts))
		n.getFromAnyCache()
	})
}

func (n *denseNode) getFromAnyCache() {
	cache := n.cacheClients[rand.N(len(n.cacheClients))]
	_, err := fmt.Fprint(cache, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
	require.NoError(n.T, err)
	_, err = io.ReadFull(cache, make([]byte, len("$-1\r\n")))
	require.NoError(n.T, err)
}

// scrape returns metrics that include all statements so far. The latest are kept with the logs.
func (n *denseNode) scrape() string {
	for range 2 { // the first tick may have read the counters already
		now := float64(time.Now().UnixMilli()) / 1000
		n.Until("the agent ticks", func() bool {
			text, _ := rig.Get(n.T.Context(), denseAgentURL+"/metrics/agent")
			return sumOfSeries(text, "mooring_snapshot_timestamp_seconds") > now
		})
	}
	text, err := n.metrics()
	require.NoError(n.T, err)
	require.NoError(n.T, os.WriteFile(n.Dir+"/logs/metrics.txt", []byte(text), 0o644))
	return text
}

func (n *denseNode) label(measure string) string {
	return fmt.Sprintf("%d instances: %s", n.instances, measure)
}

// startMeter returns a function that gives the mean number of cores that a counter of CPU time has used since.
func startMeter(counter func() time.Duration) func() float64 {
	start := time.Now()
	used := counter()
	return func() float64 { return (counter() - used).Seconds() / time.Since(start).Seconds() }
}

// cgroupNumber returns the first number in a control file, given its names on cgroup v1 and v2.
func (n *denseNode) cgroupNumber(p *testbed.Pod, v1, v2 string) (number int64) {
	text, err := os.ReadFile(p.CgroupFile(v1, v2))
	require.NoError(n.T, err)
	_, err = fmt.Sscan(string(text), &number)
	require.NoError(n.T, err)
	return number
}

func (n *denseNode) patchAgent(patch string) {
	n.Kubectl("-n", "mooring-system", "patch", "daemonset", "mooring-agent", "--type=json", "-p", "["+patch+"]")
}

func sumOfSeries(text, metric string) (sum float64) {
	for _, m := range regexp.MustCompile(`\n`+metric+`(?:\{.*\})? (\S+)`).FindAllStringSubmatch(text, -1) {
		v, _ := strconv.ParseFloat(m[1], 64) // the pattern matches only samples
		sum += v
	}
	return sum
}
