//go:build scenario

package scenarios

import (
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const capHelped = "capped, and the database became faster"

// neighborhood is one situation in which pods of the namespace "batch" may compete for a resource.
type neighborhood struct {
	*testbed.Bed
	resource string
}

func isolate(b *testbed.Bed, settings string) {
	b.Declare("NodePool", "shared", "nodeSelector: {matchLabels: {kubernetes.io/os: linux}}, isolation: {"+settings+"}")
}

func throttleBatch(b *testbed.Bed) {
	isolate(b, "noisyNeighbors: Throttle, throttleNamespaces: [batch]")
}

func logNeighborEvents(b *testbed.Bed) {
	for _, reason := range []string{"NeighborSuspected", "NoisyNeighbor", "NeighborReleased"} {
		b.T.Log(reason, regexp.MustCompile(`(?m)^pod .*\n`).FindAllString(b.Events(reason), -1))
	}
}

func isSelectedCase(name string) bool {
	return regexp.MustCompile(os.Getenv("MOORING_TEST_CASES")).MatchString(name)
}

// situation runs a subtest, unless MOORING_TEST_CASES excludes it. It stops the pods in "batch" afterwards.
func (n neighborhood) situation(name string, run func(neighborhood)) {
	if isSelectedCase(name) {
		n.Together(map[string]func(*testbed.Bed){name: func(b *testbed.Bed) { run(neighborhood{b, n.resource}) }})
		n.Kubectl("delete", "pods", "--namespace=batch", "--all", "--force")
	}
}

func (n neighborhood) hasEvent(reason, pod string) bool {
	return regexp.MustCompile("batch/" + pod + " [^:]* for the " + n.resource).MatchString(n.Events(reason))
}

// neighborStates has the word in expect.Neighbors for each event.
var neighborStates = map[string]string{
	"NeighborSuspected": "suspected", "NoisyNeighbor": "named", "NeighborCapped": "capped", "NeighborResolved": "resolved",
}

// causeOf returns the line in expect.Neighbors that causes an event.
func (n neighborhood) causeOf(reason, pod string) string {
	return neighborStates[reason] + " batch/" + pod + " for the " + n.resource
}

func (n neighborhood) requireNoEvent(reason, pod string) {
	n.T.Helper()
	n.Expect(expect.Result{View: expect.Neighbors, Never: n.causeOf(reason, pod)})
	require.False(n.T, n.hasEvent(reason, pod), "%s for %s", reason, pod)
}

func (n neighborhood) awaitEvent(reason string, pods ...string) {
	for _, pod := range pods {
		defer expectShown(n.Bed, "", expect.Neighbors, n.causeOf(reason, pod))
		n.Until(reason+" for "+pod, func() bool { return n.hasEvent(reason, pod) })
	}
}

// awaitExplanation matches the output of explain, as one line.
func (n neighborhood) awaitExplanation(instance, pattern string) {
	defer n.Expect(expect.Result{Pod: instance, View: expect.Explanation, Shows: pattern, From: time.Now()})
	n.Eventually("explain shows "+pattern, func(c *assert.CollectT) {
		time.Sleep(time.Second) // the command competes for the CPU
		out, err := n.Ctl("explain", instance, "--long")
		require.NoError(c, err)
		assert.Regexp(c, pattern, strings.Join(strings.Fields(out), " "))
	})
}

func (n neighborhood) requireInnocent(pod string) {
	defer n.Expect(expect.Result{View: expect.Neighbors, Never: "batch/" + pod + " for the " + n.resource})
	n.Never(pod+" is blamed", 5*time.Second, func() bool {
		return n.hasEvent("NoisyNeighbor", pod) || n.hasEvent("NeighborSuspected", pod)
	})
}

// requireNoSuspect also gives the agent time to learn what is normal.
func (n neighborhood) requireNoSuspect(duration time.Duration) {
	defer n.Expect(expect.Result{View: expect.Neighbors, Never: "suspected .* for the " + n.resource})
	n.Never("a pod is suspected without cause", duration, func() bool {
		return strings.Contains(n.Events("NeighborSuspected"), "for the "+n.resource)
	})
}

// concurrently runs steps that share the test, so that their clients outlive them.
func concurrently(b *testbed.Bed, steps ...func(*testbed.Bed)) {
	var running sync.WaitGroup
	for _, step := range steps {
		running.Go(func() { step(b) })
	}

	running.Wait()
	if b.T.Failed() {
		b.T.FailNow()
	}
}
