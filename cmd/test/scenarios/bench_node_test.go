//go:build scenario

package scenarios

import (
	"context"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// TestBenchNode measures the agent beside many databases, with 400 connections per instance on average.
func TestBenchNode(t *testing.T) {
	for _, instances := range []int{10, 100} {
		t.Run(strconv.Itoa(instances), func(t *testing.T) {
			load := denseLoad{instances: instances, backends: 40, texts: 300, idleClients: 759, rate: 600}
			runDenseNode(t, load, func(n *denseNode) {
				n.measureIdle()
				n.connect()
				n.restartWithHistory()
				n.measureCost()
				n.measureAudit()
				n.measureCompactSet()
			})
		})
	}

	t.Run("exporters", func(t *testing.T) {
		runDenseNode(t, denseLoad{instances: 40, backends: 20, texts: 50, idleClients: 19, rate: 240}, compareWithExporters)
	})
}

func (n *denseNode) measureIdle() {
	n.observe(denseScrapeInterval)
	cores := startMeter(n.Agent().CPUTime)
	n.observe(2 * denseScrapeInterval)
	n.figures.AtMost(n.label("agent CPU without clients"), cores(), "cores", 0.02)
}

// restartWithHistory stops the agent, repeats its steps until the history is full, and times its start.
func (n *denseNode) restartWithHistory() {
	n.work(time.Minute)
	n.patchAgent(`{"op": "add", "path": "/spec/template/spec/nodeSelector/stopped", "value": "true"}`)
	n.Until("the agent has stopped", func() bool { return n.Agent() == nil })
	n.fillHistory()
	n.patchAgent(`{"op": "remove", "path": "/spec/template/spec/nodeSelector/stopped"}`)
	started := n.momentOf(func() bool { return n.Agent() != nil })
	ready := n.momentOf(func() bool {
		_, err := rig.Get(n.T.Context(), denseAgentURL+"/readyz")
		return err == nil
	})
	n.figures.AtMost(n.label("ready after a restart"), ready.Sub(started).Seconds(), "s", 3)
	n.awaitInstances()
	for _, holder := range n.holders {
		require.NoError(n.T, holder.Thaw())
	}

	n.prime()
	n.work(2 * denseScrapeInterval)
}

func (n *denseNode) fillHistory() {
	fill := exec.CommandContext(n.T.Context(), n.Bin+"/fill-history", "-test.run=^$")
	fill.Env = []string{"MOORING_FILL_STATE_DIR=" + n.HostPath("/var/lib/mooring")}
	_, err := rig.Run(fill)
	require.NoError(n.T, err)
}

// momentOf is like Until, but precise.
func (n *denseNode) momentOf(condition func() bool) time.Time {
	const (
		precision = 20 * time.Millisecond
		timeout   = 5 * time.Minute
	)
	check := func(context.Context) (bool, error) { return condition(), nil }
	require.NoError(n.T, wait.PollUntilContextTimeout(n.T.Context(), precision, timeout, true, check))
	return time.Now()
}

func (n *denseNode) measureCost() {
	agent := n.Agent()
	before := n.scrape()
	start := time.Now()
	used := agent.CPUTime()
	sent := float64(n.work(4 * denseScrapeInterval))
	seconds := time.Since(start).Seconds()
	f := &n.figures
	f.AtMost(n.label("agent CPU"), (agent.CPUTime()-used).Seconds()/seconds, "cores", 0.1)
	after := n.scrape()
	increase := func(metric string) float64 { return sumOfSeries(after, metric) - sumOfSeries(before, metric) }
	peak := n.cgroupNumber(agent, "memory.max_usage_in_bytes", "memory.peak")
	f.AtMost(n.label("peak memory, with maps and page cache"), float64(peak>>20), "MiB", 256)
	f.Noted(n.label("resident memory"), "MiB", sumOfSeries(after, "process_resident_memory_bytes")/(1<<20))
	f.Equal(n.label("restarts and failed requests"), float64(int(agent.Status().RestartCount)+n.unhealthy), "", 0)
	f.Noted(n.label("garbage collections"), "/s", increase("go_gc_duration_seconds_count")/seconds)
	f.Noted(n.label("statement rate"), "/s", sent/seconds)
	f.Equal(n.label("statements counted"), increase("db_server_statements_total"), "", sent)
	f.Equal(n.label("connections tracked"), sumOfSeries(after, "db_server_connections"), "",
		float64(len(n.pools)*(n.backends+n.idleClients+1)))
	classic, native := n.seriesPerInstance(after)
	f.Noted(n.label("full set, classic histograms"), "series per instance", classic)
	f.Noted(n.label("full set, native histograms"), "series per instance", native)
}

// measureAudit reports the CPU of the whole agent while it writes a record for every command.
func (n *denseNode) measureAudit() {
	const (
		rate    = 5000
		records = `mooring_records_total\{kind="read"\}`
	)
	n.Policy("cache", "engine: redis, statements: {audit: [all]}")
	n.Until("commands are audited", func() bool {
		n.getFromAnyCache()
		return sumOfSeries(n.scrape(), records) > 0
	})
	before := sumOfSeries(n.scrape(), records)
	cores := startMeter(n.Agent().CPUTime)
	sent := float64(n.repeat(denseScrapeInterval, rate, n.getFromAnyCache))
	n.figures.AtMost(n.label("agent CPU with an audit"), cores(), "cores", 0.08)
	n.figures.Noted(n.label("audited commands"), "/s", sent/denseScrapeInterval.Seconds())
	n.figures.Equal(n.label("audit records"), sumOfSeries(n.scrape(), records)-before, "", sent)
}

func (n *denseNode) measureCompactSet() {
	n.patchAgent(`{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--compact-metrics"}`)
	n.Until("the agent serves the compact set", func() bool { return strings.Contains(n.Metrics(), "node_cpu_seconds_total{mode=") })
	n.awaitInstances()
	n.prime()
	n.work(3 * denseScrapeInterval) // new digests are served as zeros at first, and the set omits some zeros
	classic, native := n.seriesPerInstance(n.scrape())
	n.figures.AtMost(n.label("compact set, classic histograms"), classic, "series per instance", 100)
	n.figures.AtMost(n.label("compact set, native histograms"), native, "series per instance", 100)
}

// seriesPerInstance counts what Prometheus stores of a text scrape. A native histogram is one series.
func (n *denseNode) seriesPerInstance(text string) (classic, native float64) {
	for _, m := range regexp.MustCompile(`(?m)^(\w+)\{.*\binstance="`).FindAllStringSubmatch(text, -1) {
		classic++
		if !strings.HasSuffix(m[1], "_bucket") && !strings.HasSuffix(m[1], "_sum") {
			native++
		}
	}
	return classic / float64(n.instances), native / float64(n.instances)
}
