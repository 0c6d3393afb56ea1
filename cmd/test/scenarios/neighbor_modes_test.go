//go:build scenario

package scenarios

import (
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// reportThenCap changes a pool from Report to Throttle and back. The victim's own client must notice the cap.
func reportThenCap(n neighborhood, db *testbed.Database) {
	const (
		window   = 5 * time.Second
		uncapped = 8000
	)
	isolate(n.Bed, "noisyNeighbors: Report, throttleNamespaces: [batch]")
	defer throttleBatch(n.Bed)
	teller, err := lab.StartSteadyClient(n.T.Context(), db.IP(), lab.Workload{SQL: slowComputeSQL, PerSecond: 5, Connections: 1})
	require.NoError(n.T, err)
	defer teller.Stop()
	median := func(t require.TestingT) float64 {
		ms, err := teller.Median(time.Now().Add(-window))
		require.NoError(t, err)
		return ms
	}
	time.Sleep(window)
	alone := median(n.T)

	job := n.job("import", "8", burnCPU)
	wholeWindow := time.After(time.Second + window)
	n.awaitEventsOfPoolAndPolicy("NoisyNeighbor", job, db)
	<-wholeWindow
	var exposed float64
	n.Until("the client is slower", func() bool { exposed = median(n.T); return exposed > 2*alone })
	require.EqualValues(n.T, uncapped, job.Millicores(), "Report caps nothing")

	throttleBatch(n.Bed)
	n.awaitEventsOfPoolAndPolicy("NeighborCapped", job, db)
	n.Until("the job is capped", func() bool { return job.Millicores() < uncapped })
	n.Eventually("the client has recovered", func(c *assert.CollectT) { assert.Less(c, median(c), (alone+exposed)/2) })
	n.T.Logf("median: %.1f ms alone, %.1f ms beside the job, %.1f ms with its cap", alone, exposed, median(n.T))

	isolate(n.Bed, "noisyNeighbors: Report, throttleNamespaces: [batch]")
	n.Until("the cap has ended", func() bool { return job.Millicores() == uncapped })
}

// slowComputeSQL runs for long enough to be preempted.
const slowComputeSQL = "SELECT count(*) FROM generate_series(1, 50000)"

// awaitEventsOfPoolAndPolicy requires that only the pool's event names the neighbor, which can be another tenant's.
func (n neighborhood) awaitEventsOfPoolAndPolicy(reason string, neighbor *testbed.Pod, victim *testbed.Database) {
	var pool, policy string
	n.Until(reason+" on the pool and the policy", func() bool {
		var events corev1.EventList
		assert.NoError(n.T, n.Client.List(n.T.Context(), &events, client.MatchingFields{"reason": reason}))
		pool = ""
		policy = ""
		for _, e := range events.Items {
			switch {
			case !strings.Contains(e.Message, "default/"+victim.Name+" for the "+n.resource):
			case e.InvolvedObject.Kind == "NodePool":
				pool += e.Message + "\n"
			case e.InvolvedObject.Kind == "DatabasePolicy":
				policy += e.Message + "\n"
			}
		}
		return policy != "" && strings.Contains(pool, "batch/"+neighbor.Name)
	})
	require.NotContains(n.T, policy, neighbor.Name)
}
