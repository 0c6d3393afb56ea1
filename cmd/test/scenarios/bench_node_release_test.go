//go:build scenario

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestBenchNodeAgainstRelease runs this agent and then that of the last release beside the same 100 servers.
func TestBenchNodeAgainstRelease(t *testing.T) {
	const allowed = 1.1
	runDenseNode(t, denseLoad{instances: 100, backends: 40, texts: 300, idleClients: 759, rate: 600}, func(n *denseNode) {
		measure := func(name string) (cores, mib float64) {
			n.work(denseScrapeInterval)
			meter := startMeter(n.Agent().CPUTime)
			n.work(3 * denseScrapeInterval)
			cores = meter()
			mib = float64(n.cgroupNumber(n.Agent(), "memory.max_usage_in_bytes", "memory.peak") >> 20)
			n.figures.Noted(name+": CPU", "cores", cores)
			n.figures.Noted(name+": peak memory, with maps and page cache", "MiB", mib)
			return cores, mib
		}
		args := n.Kubectl("-n", "mooring-system", "get", "daemonset", "mooring-agent", "-o",
			"jsonpath={.spec.template.spec.containers[0].args}")
		start := func(tag string) {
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
