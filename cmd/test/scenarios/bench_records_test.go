//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// TestBenchRecords times kubectl mooring records for a day of 16 members. They share one agent and this machine's CPUs.
func TestBenchRecords(t *testing.T) {
	// A full store is a little below its share, so that the agent removes nothing.
	const members, fullMiB = 16, 31.5
	searches := map[string]string{
		"latest": "", "slowest": "--slowest", "user and table": "--db-user user1 --table ledger_7", "groups": "--group-by tag:route,user",
		"absent trace": "--trace-id " + strings.Repeat("1", 32),
	}
	testbed.Run(t, testbed.Options{Alone: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		var figures lab.Figures
		defer func() { require.NoError(t, figures.PrintJSON(os.Stderr)) }()
		var started sync.WaitGroup
		for i := range members {
			started.Go(func() { b.Redis(fmt.Sprint("cache-", i), testbed.Spec{}) })
		}
		started.Wait()
		b.Policy("cache", "engine: redis")
		var keys []string
		b.Until("the agent has all members", func() bool {
			keys = nil
			for _, r := range searchRecords(b, b.Admin(), "--policy", "cache").Members {
				if r.Error == "" {
					keys = append(keys, "default/"+r.Name+"/main")
				}
			}
			return len(keys) == members
		})
		took := map[string]float64{}
		for _, mib := range []float64{fullMiB / 10, fullMiB} {
			dir := b.HostPath("/var/lib/mooring/history/records-v1")
			require.NoError(t, os.RemoveAll(dir))
			fill := exec.CommandContext(t.Context(), b.Bin+"/fill-records")
			fill.Env = []string{fmt.Sprint("MOORING_FILL_RECORDS=", dir, " ", mib, " ", strings.Join(keys, " "))}
			_, err := rig.Run(fill)
			require.NoError(t, err)
			stored := searchRecords(b, b.Admin(), "--since", "1d").Matched
			require.Greater(t, stored, uint64(members*mib*5000))
			figures.Noted(fmt.Sprintf("records in stores of %.1f MiB", mib), "", float64(stored))
			for name, flags := range searches {
				seconds := medianSearch(b, strings.Fields("mooring records --policy cache --since 1d "+flags))
				if mib == fullMiB {
					figures.AtMost("search of full stores, "+name, seconds, "s", 2)
					figures.AtMost("ten times the records, "+name, seconds/took[name], "times as long", 10)
				}
				took[name] = seconds
			}
		}
	})
}

func medianSearch(b *testbed.Bed, args []string) float64 {
	var times []float64
	for range 3 {
		start := time.Now()
		b.Kubectl(args...)
		times = append(times, time.Since(start).Seconds())
	}
	slices.Sort(times)
	return times[1]
}

// TestBenchNodeAgainstRelease runs this agent and then that of the last release beside the same 100 servers.
func TestBenchNodeAgainstRelease(t *testing.T) {
	const allowed = 1.1
	runDenseNode(t, denseLoad{instances: 100, backends: 40, texts: 300, idleClients: 759, rate: 600}, func(n *denseNode) {
		measure := func(name string) (cores, mib float64) {
			n.work(denseScrapeInterval)
			meter := startMeter(n.Agent().CPUTime)
			n.work(3 * denseScrapeInterval)
			cores, mib = meter(), float64(n.cgroupNumber(n.Agent(), "memory.max_usage_in_bytes", "memory.peak")>>20)
			n.figures.Noted(name+": CPU", "cores", cores)
			n.figures.Noted(name+": peak memory, with maps and page cache", "MiB", mib)
			return cores, mib
		}
		args := n.Kubectl("-n", "mooring-system", "get", "daemonset", "mooring-agent", "-o",
			"jsonpath={.spec.template.spec.containers[0].args}")
		start := func(tag string) {
			n.released = tag == releasedTag
			before := n.Agent().Name
			n.patchAgent(`{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": "mooring-agent:` + tag + `"},
				{"op": "replace", "path": "/spec/template/spec/containers/0/args", "value": ` + args + `}`)
			n.Until("the agent is replaced", func() bool { return n.Agent() != nil && n.Agent().Name != before })
			n.awaitInstances()
			for _, holder := range n.holders {
				require.NoError(t, holder.Thaw())
			}
			n.prime()
		}
		n.connect()
		start("current")
		cores, mib := measure("this agent")
		start(releasedTag)
		releasedCores, releasedMiB := measure("released agent")
		n.figures.AtMost("CPU against the release", cores/releasedCores, "times", allowed)
		n.figures.AtMost("memory against the release", mib/releasedMiB, "times", allowed)
	})
}
