//go:build scenario

package scenarios

import (
	"time"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// expectShown records that a view of a pod must have matched a pattern by now.
func expectShown(b *testbed.Bed, pod string, view expect.View, pattern string) {
	b.Expect(expect.Result{Pod: pod, View: view, Shows: pattern})
}

// awaitDemand waits until the policy's status has the agent's reason or evidence for a resource.
func awaitDemand(b *testbed.Bed, pod, resource, pattern string) {
	b.T.Helper()
	defer expectShown(b, pod, expect.Sizes, resource+" .*"+pattern)
	awaitGrowthStatus(b, pod, pattern)
}

// neverResized is Bed.Never for a size. demand is the pattern for expect.Sizes that would cause the change.
func neverResized(b *testbed.Bed, pod, demand string, duration time.Duration, changed func() bool) {
	b.T.Helper()
	defer b.Expect(expect.Result{Pod: pod, View: expect.Sizes, Never: demand, From: time.Now()})
	b.Never(pod+" is resized: "+demand, duration, changed)
}
