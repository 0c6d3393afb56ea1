package nodepool

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// host is a node with ten CPUs and 100 GiB. An instance is "pod shard role cores GiB".
type host struct {
	node *fit.Node
	pods []*fit.Pod
}

func hostWith(name string, instances ...string) *host {
	node := &corev1.Node{}
	node.Name = name
	node.Status.Allocatable = corev1.ResourceList{
		corev1.ResourceMemory: resource.MustParse("100Gi"),
		corev1.ResourcePods:   resource.MustParse("110"),
	}
	h := &host{node: fit.NewNode(node)}

	pool := &v1alpha1.NodePool{}
	pool.Name = "core"
	h.node.Pool = fit.NewPool(pool, &agentpb.StatusReply{Pool: &agentpb.Pool{NodePool: pool.Name, Places: []*agentpb.PoolPlace{
		{Resource: "cpu", NumaNode: new(int32(0)), Committed: 99000, Capacity: 1},
		{Resource: "cpu", Capacity: 10000, Blue: 0.6, Yellow: 0.75, Red: 0.9},
		{Resource: "memory", Capacity: 100 << 30, Blue: 0.7, Yellow: 0.8, Red: 0.88},
	}}})

	for _, text := range instances {
		pod := fit.NewPod(&corev1.Pod{})
		pod.Namespace = "db"
		pod.Node = name
		pod.Member = &fit.Member{Policy: fixture.Policy()}
		size := &pod.Member.Size
		_, err := fmt.Sscan(text, &pod.Name, &pod.Member.Shard, &pod.Member.Role, &size.CPU, &size.Memory)
		if err != nil {
			panic(err)
		}
		size.CPU *= 1000
		size.Memory <<= 30
		h.node.Pool.Commit(*size)
		h.pods = append(h.pods, pod)
	}
	return h
}

func suggestionsFor(hosts []*host) []string {
	var objects fit.Objects
	var t statusBuilder
	for _, h := range hosts {
		objects.Nodes = append(objects.Nodes, h.node)
		objects.Pods = append(objects.Pods, h.pods...)
		t.addUsage(h.node.Name, h.node.Pool)
	}
	return suggestMoves(fit.NewCluster(objects), t.aboveYellow)
}

func TestFullNodeListsMoveCandidates(t *testing.T) {
	for name, row := range map[string]struct {
		nodes []*host
		says  []string
	}{
		"nobody is above yellow": {[]*host{hostWith("a", "o-0 o primary 7 80"), hostWith("b")}, nil},
		"a replica before a primary, and the smallest that is enough": {
			[]*host{
				hostWith("a", "o-0 o primary 1 10", "p-0 p replica 3 60", "q-0 q replica 2 20"), hostWith("b"),
				hostWith("c", "r-0 r primary 1 5"),
			},
			[]string{`"a": db/q-0 could run on "b"`},
		},
		"not beside another of its cluster": {
			[]*host{
				hostWith("a", "o-0 o replica 4 10", "p-0 p primary 4 10"), hostWith("b", "o-1 o primary 1 10"),
				hostWith("c", "r-0 r primary 1 50"),
			},
			[]string{`"a": db/o-0 could run on "c"`},
		},
		"no node comes above blue for another": {
			[]*host{hostWith("a", "o-0 o replica 8 10"), hostWith("b", "p-0 p replica 8 10"), hostWith("c")},
			[]string{
				`"a": no other node is known to fit more of its instances`, `"b": no other node is known to fit more of its instances`,
			},
		},
		"room is given once": {
			[]*host{
				hostWith("a", "o-0 o replica 4 10", "o-1 o replica 4 10"), hostWith("b", "p-0 p replica 4 10", "p-1 p replica 4 10"),
				hostWith("c"),
			},
			[]string{`"a": db/o-0 could run on "c"`, `"b": no other node is known to fit more of its instances`},
		},
		"several go where one is not enough": {
			[]*host{
				hostWith("a", "o-0 o replica 2 30", "p-0 p replica 3 20", "q-0 q replica 4 10", "r-0 r primary 3 10"), hostWith("b"),
				hostWith("c"),
			},
			[]string{`"a": db/q-0 could run on "b", db/p-0 could run on "c"`},
		},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, row.says, suggestionsFor(row.nodes)) })
	}
}

func TestThePolicySaysWhichContainerCounts(t *testing.T) {
	pod := fixture.Pod(0)
	policy := fixture.Policy()
	pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "backup", Resources: corev1.ResourceRequirements{
		Limits: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("3"), corev1.ResourceMemory: resource.MustParse("64Mi")},
	}})
	require.Equal(t, fit.Amounts{CPU: 3000, Memory: 1 << 30}, fit.SizeOf(pod, policy))
	policy.Spec.Container = "server"
	require.Equal(t, fit.Amounts{CPU: 1000, Memory: 1 << 30}, fit.SizeOf(pod, policy))
}
