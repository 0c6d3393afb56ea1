package nodepool

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
)

// hostWith is a node with ten processors and 100 GiB, of which its instances may use as much as they
// have limits. One is "pod cluster role cores GiB".
func hostWith(node string, instances ...string) *host {
	s := &agentpb.StatusReply{Pool: &agentpb.Pool{}}
	var cores, gib int64
	for _, text := range instances {
		in := &agentpb.Instance{Namespace: "db", Policy: "db/all", Resources: &agentpb.Resources{}}
		var c, m int64
		if _, err := fmt.Sscan(text, &in.Pod, &in.Cluster, &in.Role, &c, &m); err != nil {
			panic(err)
		}
		in.Id, in.Resources.CpuMillicores, in.Resources.MemoryLimitBytes = in.Pod, 1000*c, m<<30
		cores, gib = cores+c, gib+m
		s.Instances = append(s.Instances, in)
	}
	s.Pool.Places = []*agentpb.PoolPlace{
		{Resource: "cpu", NumaNode: new(int32(0)), Committed: 99000, Capacity: 1},
		{Resource: "cpu", Committed: 1000 * cores, Capacity: 10000, Blue: 0.6, Yellow: 0.75, Red: 0.9},
		{Resource: "memory", Committed: gib << 30, Capacity: 100 << 30, Blue: 0.7, Yellow: 0.8, Red: 0.88},
	}
	return hostOf(node, s)
}

func TestFullNodeListsMoveCandidates(t *testing.T) {
	for name, row := range map[string]struct {
		nodes []*host
		says  []string
	}{
		"nobody is above yellow": {[]*host{hostWith("a", "o-0 o primary 7 80"), hostWith("b")}, nil},
		"a replica before a primary, and the smallest that is enough": {
			[]*host{hostWith("a", "o-0 o primary 1 10", "p-0 p replica 3 60", "q-0 q replica 2 20"), hostWith("b"), hostWith("c", "r-0 r primary 1 5")},
			[]string{`"a": db/q-0 could run on "b"`},
		},
		"not beside another of its cluster": {
			[]*host{hostWith("a", "o-0 o replica 4 10", "p-0 p primary 4 10"), hostWith("b", "o-1 o primary 1 10"), hostWith("c", "r-0 r primary 1 50")},
			[]string{`"a": db/o-0 could run on "c"`},
		},
		"no node comes above blue for another": {
			[]*host{hostWith("a", "o-0 o replica 8 10"), hostWith("b", "p-0 p replica 8 10"), hostWith("c")},
			[]string{`"a": no other node has capacity for more of its instances`, `"b": no other node has capacity for more of its instances`},
		},
		"room is given once": {
			[]*host{hostWith("a", "o-0 o replica 4 10", "o-1 o replica 4 10"), hostWith("b", "p-0 p replica 4 10", "p-1 p replica 4 10"), hostWith("c")},
			[]string{`"a": db/o-0 could run on "c"`, `"b": no other node has capacity for more of its instances`},
		},
		"several go where one is not enough": {
			[]*host{hostWith("a", "o-0 o replica 2 30", "p-0 p replica 3 20", "q-0 q replica 4 10", "r-0 r primary 3 10"), hostWith("b"), hostWith("c")},
			[]string{`"a": db/q-0 could run on "b", db/p-0 could run on "c"`},
		},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, row.says, suggestMoves(row.nodes)) })
	}
}

func TestThePolicySaysWhichContainerCounts(t *testing.T) {
	pod, policy := fixture.Pod(0), fixture.Policy()
	pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "backup", Resources: corev1.ResourceRequirements{
		Limits: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("3"), corev1.ResourceMemory: resource.MustParse("64Mi")},
	}})
	require.Equal(t, [2]int64{3000, 1 << 30}, sizeOf(pod, policy))
	policy.Spec.Container = "server"
	require.Equal(t, [2]int64{1000, 1 << 30}, sizeOf(pod, policy))
}
