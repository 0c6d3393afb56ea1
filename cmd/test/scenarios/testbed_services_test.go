//go:build scenario

package scenarios

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// Each agent sees only the servers of its node, and a Service leads to its ready pods from anywhere.
func TestBedSeparatesNodesAndRoutesServices(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 2, AgentFlags: []string{"--probe=off"}}, func(b *testbed.Bed) {
		first := b.Redis("store-0", testbed.Spec{Args: "--dbfilename store-0"})
		second := b.Redis("store-1", testbed.Spec{Args: "--dbfilename store-1", Node: testbed.Node2})
		for _, db := range []*testbed.Database{first, second} {
			b.Until("the agent sees only "+db.Name, func() bool {
				out, _ := b.CtlOn(db.Node(), "instances", "-o", "json")
				return strings.Contains(out, db.Name) && strings.Count(out, `"engine"`) == 1
			})
		}

		application := b.StartPod("application", "sleep infinity", testbed.Spec{Node: testbed.Node2})
		address := b.Service("store", 6379, map[string]string{"app": "store"})
		askTwice := "for i in 1 2; do redis-cli -h " + address + " CONFIG GET dbfilename 2>&1 | tail -1; done | sort"
		expect := func(answers string, clients ...*testbed.Pod) {
			b.Eventually("the Service leads to "+answers, func(c *assert.CollectT) {
				out, _ := b.Command(askTwice).Output()
				assert.Regexp(c, answers, string(out))
				for _, pod := range clients {
					client := pod.Exec(askTwice)
					require.NoError(c, client.Wait(t.Context()))
					assert.Regexp(c, answers, client.Tail(), pod.Name)
				}
			})
		}
		expect(`store-0\sstore-1`, application, first.Pod)
		b.LoseNode(testbed.Node2)
		b.RestoreNode(testbed.Node2)
		b.Until("the application has restarted", func() bool { return application.Status().Ready })
		first.Crash()
		expect(`store-1\sstore-1`, application)
		second.Crash()
		expect(`refused\s.*refused`, application)
	})
}
