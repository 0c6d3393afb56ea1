package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

var simulationSeeds = flag.Uint64("seeds", 2, "number of seeds for TestAutoscaleSimulation")

// Load, OOM kills, recreated pods, deferred resizes and controller restarts occur at random. Then the load stays constant.
func TestAutoscaleSimulation(t *testing.T) {
	for seed := range *simulationSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := newModeledCluster(t, "autoscale: {mode: Auto, cpu: {max: 3}, memory: {min: 1Gi}}")
			random := rand.New(rand.NewPCG(seed, 0))
			for range 60 {
				c.disturb(random)
				c.runWithinBounds()
			}
			for _, n := range c.nodes {
				n.others = 0
			}
			c.settle()

			c.requireServing()
			for i, n := range c.nodes {
				require.GreaterOrEqual(t, n.instance.Resources.CpuMillicores, min(n.cpu, 3000))
				spec := c.pod(i).Spec.Containers[0].Resources
				granted := *c.pod(i).Status.ContainerStatuses[0].Resources
				require.True(t, equality.Semantic.DeepEqual(spec, granted), "pod %d has a pending request", i)
				require.Equal(t, c.memory(0), c.memory(i))
			}
		})
	}
}

func (c *modeledCluster) disturb(random *rand.Rand) {
	i := random.IntN(len(c.nodes))
	switch n := c.nodes[i]; random.IntN(10) {
	case 0, 1:
		n.cpu = 100 + random.Int64N(3500)
	case 2:
		n.memory = gi/4 + random.Int64N(3*gi)
	case 3:
		c.recreate(i)
	case 4:
		n.others = random.Int64N(3000)
	case 5:
		c.fresh()
	}
}

func (c *modeledCluster) runWithinBounds() {
	c.run(1)
	c.takeEvents()
	for i := range c.nodes {
		limits := c.pod(i).Spec.Containers[0].Resources.Limits
		cpu := limits.Cpu().MilliValue()
		memory := limits.Memory().Value()
		require.True(c, cpu >= 500 && cpu <= 3000 && memory >= gi && memory <= 4*gi, "pod %d has %dm and %d bytes",
			i, cpu, memory)
	}
}

// settle runs until no resize has started for longer than any back-off.
func (c *modeledCluster) settle() {
	unfinished := func(z v1alpha1.InstanceResize) bool { return !lifecycle.ResizeFinished(z.Status.Phase) }
	for round, quiet := 0, 0; quiet < 4; round++ {
		require.Less(c, round, 600, "the sizes do not settle: %v", c.takeEvents())

		c.runWithinBounds()
		if slices.ContainsFunc(c.allResizes(), unfinished) {
			quiet = 0
		} else {
			quiet++
			if quiet > 1 {
				c.after(20 * 24 * time.Hour)
			}
		}
	}
}
