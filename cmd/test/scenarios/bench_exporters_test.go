//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// compareWithExporters watches the servers with Mooring and with an exporter each, and charges both for the CPU that they
// use inside the servers. The exporters measure no statement latency.
func compareWithExporters(n *denseNode) {
	const rounds = 4
	pod, urls := n.startExporters()
	n.connect()
	n.restartWithHistory()
	statistics, err := ebpf.EnableStats(unix.BPF_STATS_RUN_TIME)
	require.NoError(n.T, err)
	defer statistics.Close()

	agentMeter := startMeter(n.Agent().CPUTime)
	probeMeter := startMeter(n.probeTime)
	exportersMeter := startMeter(pod.CPUTime)
	var prometheus sync.WaitGroup
	prometheus.Go(func() {
		for range rounds {
			n.scrapeInTurn(urls)
		}
	})
	n.work(rounds * denseScrapeInterval)
	prometheus.Wait()
	agent := agentMeter()
	probe := probeMeter()
	exporters := exportersMeter()

	servers := startMeter(n.serversTime)
	n.scrapeInTurn(urls)
	queries := servers()
	servers = startMeter(n.serversTime)
	time.Sleep(denseScrapeInterval)
	queries -= servers()

	f := &n.figures
	f.Noted(n.label("agent CPU"), "cores", agent)
	f.Noted(n.label("BPF programs"), "cores", probe)
	f.Noted(n.label("exporters' CPU"), "cores", exporters)
	f.Noted(n.label("exporters' queries"), "cores", queries)
	f.AtMost(n.label("all CPU against exporters"), (agent+probe)/(exporters+queries), "times", 0.7)
	f.Noted(n.label("peak memory of the agent"), "MiB", float64(n.cgroupNumber(n.Agent(), "memory.max_usage_in_bytes", "memory.peak")>>20))
}

// startExporters runs Debian's exporters with their defaults in one pod.
func (n *denseNode) startExporters() (pod *testbed.Pod, urls []string) {
	const (
		name      = "exporters-0"
		firstPort = 9100
	)
	require.NoError(n.T, os.CopyFS(n.Volume(name), os.DirFS(rig.Cached("exporters/usr/bin"))))
	commands := []string{"/data/prometheus-node-exporter --no-collector.systemd --no-collector.textfile"}
	for i, ledger := range n.ledgers {
		commands = append(commands,
			"DATA_SOURCE_NAME='user=postgres sslmode=disable host="+ledger.IP()+"' /data/prometheus-postgres-exporter",
			"/data/prometheus-redis-exporter --redis.addr=redis://"+n.caches[i].Address())
	}

	var script strings.Builder
	for i, command := range commands {
		fmt.Fprintf(&script, "%s --web.listen-address=:%d &\n", command, firstPort+i)
	}

	pod = n.StartPod(name, script.String()+"wait", testbed.Spec{CPU: "2", Memory: "2Gi"})
	for i := range commands {
		urls = append(urls, fmt.Sprintf("http://%s:%d/metrics", pod.IP(), firstPort+i))
	}

	n.Eventually("the exporters reach their servers", func(c *assert.CollectT) {
		for _, url := range urls {
			text, err := rig.Get(n.T.Context(), url)
			require.NoError(c, err)
			require.Regexp(c, `\n(pg_up 1|redis_up 1|node_load1 )`, text)
		}
	})
	return pod, urls
}

// scrapeInTurn spreads one scrape of each URL over a scrape interval.
func (n *denseNode) scrapeInTurn(urls []string) {
	turns := time.Tick(denseScrapeInterval / time.Duration(len(urls)))
	for _, url := range urls {
		_, err := rig.Get(n.T.Context(), url)
		assert.NoError(n.T, err)
		<-turns
	}
}

func (n *denseNode) serversTime() (sum time.Duration) {
	for _, server := range slices.Concat(n.ledgers, n.caches) {
		sum += server.CPUTime()
	}
	return sum
}

var programRunTime = regexp.MustCompile(`prog_id:\s+(\d+)\nrun_time_ns:\s+(\d+)`)

// probeTime returns the run time of the agent's BPF programs in all processes of the machine.
func (n *denseNode) probeTime() (sum time.Duration) {
	pids, err := os.ReadFile(filepath.Join(filepath.Dir(n.Agent().CgroupFile("memory.stat", "memory.stat")), "cgroup.procs"))
	require.NoError(n.T, err)
	files, err := filepath.Glob("/proc/" + strings.Fields(string(pids))[0] + "/fdinfo/*")
	require.NoError(n.T, err)
	programs := map[string]time.Duration{}
	for _, file := range files {
		text, _ := os.ReadFile(file) // other descriptors come and go
		if m := programRunTime.FindStringSubmatch(string(text)); m != nil {
			programs[m[1]], err = time.ParseDuration(m[2] + "ns")
			require.NoError(n.T, err)
		}
	}

	require.NotEmpty(n.T, programs, "the agent has no BPF programs")
	for _, used := range programs {
		sum += used
	}
	return sum
}
