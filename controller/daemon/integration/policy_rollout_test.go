package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// placing has agents on machines of two NUMA nodes keep what they are told of placements, and
// returns what that is, by node.
func (w *world) placing() map[string]string {
	w.r.StartTerm()
	w.after(2 * listening)
	told := map[string]string{}
	for i := range 3 {
		w.agents.nodes[fmt.Sprintf("n%d", i)].reply.Nodes = []*agentpb.NumaNode{{Id: 0}, {Id: 1}}
		w.agents.nodes[fmt.Sprintf("n%d", i)].reply.Instances[0].Numa = inventory.PlacementNone
	}

	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if p := r.GetPolicy(); p != nil {
			told[node] = p.GetInstances()[0].GetNuma()
			w.agents.nodes[node].reply.Instances[0].Numa = told[node]
		}
		return nil
	}
	return told
}

// turns gives each node one.
func (w *world) turns() {
	w.Helper()
	w.tellNodes()
}

func (w *world) pinned(numa v1alpha1.NUMAPolicy) {
	w.Helper()
	var p v1alpha1.DatabasePolicy
	require.NoError(w, w.kube.Get(w.Context(), client.ObjectKeyFromObject(fixture.Policy()), &p))
	p.Spec.NUMA = numa
	w.update(&p)
}

func TestOneNodeIsFirstToMoveMemory(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour) // the pods are old
	told := w.placing()
	w.turns()
	require.Equal(t, map[string]string{"n0": "none", "n1": "none", "n2": "none"}, told)

	w.pinned(v1alpha1.NUMASingleNode)
	for range 3 {
		w.turns()
		w.after(placeLater)
	}
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "none", "n2": "none"}, told)
	_, err := w.r.reconcile(t.Context(), key{kindPolicy, "db", "pg"})
	require.NoError(t, err)
	var p v1alpha1.DatabasePolicy
	require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(fixture.Policy()), &p))
	require.Contains(t, p.Status.Instances[1].Message, "one node goes first")

	// Whoever comes next hears of it and has nobody else begin, however long it takes.
	w.r.StartTerm()
	w.agents.nodes["n0"].reply.Instances[0].Moving = true
	for range 50 {
		w.turns()
		w.after(placeLater)
	}
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "none", "n2": "none"}, told)

	// The first one is in its place: the others follow, two a second.
	zone := int32(1)
	w.agents.nodes["n0"].reply.Instances[0].NumaNode = &zone
	w.turns()
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "single-node", "n2": "single-node"}, told)

	// Taken back and wanted again, it begins with one node again.
	w.pinned(v1alpha1.NUMANone)
	w.turns()
	w.agents.nodes["n0"].reply.Instances[0].NumaNode = nil
	w.pinned(v1alpha1.NUMASingleNode)
	w.turns()
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "none", "n2": "none"}, told)
}

func TestAnInstanceOnSeveralNodesIsInItsPlace(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour)
	told := w.placing()
	w.pinned(v1alpha1.NUMAMinimalNodes)
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "none", "n2": "none"}, told)
	first := w.agents.nodes["n0"].reply
	first.Instances[0].NumaNodes = "0-1"
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "minimal-nodes", "n2": "none"}, told,
		"it may use all that there are, as before, which proves nothing")
	first.Nodes = append(first.Nodes, &agentpb.NumaNode{Id: 2})
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "minimal-nodes", "n2": "minimal-nodes"}, told)
}

func TestNobodyWaitsForAnInstanceThatNeedsAllNodes(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour)
	told := w.placing()
	w.pinned(v1alpha1.NUMAMinimalNodes)
	w.turns()
	first := w.agents.nodes["n0"].reply.Instances[0]
	first.NumaNodes = "0-1"
	first.PlacementError = "its memory is on its way"
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "none", "n2": "none"}, told)
	first.PlacementError = ""
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "minimal-nodes", "n2": "none"}, told, "still one at a time")
	w.agents.nodes["n1"].reply.Instances[0].NumaNodes = "0-1"
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "minimal-nodes", "n2": "minimal-nodes"}, told)
}

func TestOneNodeIsFirstToMoveMemoryFromSeveralNodesToOne(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour)
	told := w.placing()
	w.machines(func(s *agentpb.StatusReply) { s.Instances[0].NumaNodes = "0-1" })
	w.pinned(v1alpha1.NUMAMinimalNodes)
	w.turns()
	require.Equal(t, map[string]string{"n0": "minimal-nodes", "n1": "minimal-nodes", "n2": "minimal-nodes"}, told, "nothing moves")
	w.pinned(v1alpha1.NUMASingleNode)
	w.turns()
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "minimal-nodes", "n2": "minimal-nodes"}, told)
}

func TestAnInstanceThatWaitsIsDeclaredAllTheSame(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour)
	told := w.placing()
	w.machines(func(s *agentpb.StatusReply) { s.Instances[0].Numa = "" }) // found without a declaration
	w.pinned(v1alpha1.NUMASingleNode)
	w.turns()
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "none", "n2": "none"}, told)
}

// TestPendingPlacementHasNoExclusiveCores is about agents that leave out a declaration which
// contradicts itself, and all that the policy says with it.
func TestPendingPlacementHasNoExclusiveCores(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour)
	w.placing()
	cores := map[string]string{}
	hook := w.agents.hook
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if p := r.GetPolicy(); p != nil {
			cores[node] = p.GetInstances()[0].GetCores()
		}
		return hook(node, r)
	}
	var p v1alpha1.DatabasePolicy
	require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(fixture.Policy()), &p))
	p.Spec.NUMA = v1alpha1.NUMASingleNode
	p.Spec.Cores = v1alpha1.CoresOwn
	w.update(&p)
	w.turns()
	require.Equal(t, map[string]string{"n0": "own", "n1": "", "n2": ""}, cores)
}

func TestAnotherNodeTriesWhereTheFirstHasNoRoom(t *testing.T) {
	w := newWorld(t)
	w.after(time.Hour)
	told := w.placing()
	w.pinned(v1alpha1.NUMASingleNode)
	w.turns()
	w.agents.nodes["n0"].reply.Instances[0].PlacementError = "no NUMA node has room"
	w.after(firstFor / 2)
	w.turns()
	require.Equal(t, "none", told["n1"])
	w.after(firstFor)
	w.turns()
	require.Equal(t, map[string]string{"n0": "single-node", "n1": "single-node", "n2": "none"}, told)
}

func TestPlacedInstanceSkipsTheRolloutQueue(t *testing.T) {
	for name, change := range map[string]func(*world){
		"new pods":          func(w *world) { w.clock = w.clock.Add(-time.Hour + time.Minute) },
		"one NUMA node":     func(w *world) { w.machines(func(s *agentpb.StatusReply) { s.Nodes = s.Nodes[:1] }) },
		"in place as it is": func(w *world) { w.machines(func(s *agentpb.StatusReply) { s.Instances[0].NumaNode = new(int32) }) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			for i := range 3 {
				pod := w.pod(i)
				pod.CreationTimestamp = metav1.NewTime(w.clock)
				w.update(pod)
			}

			w.after(time.Hour)
			told := w.placing()
			change(w)
			w.pinned(v1alpha1.NUMASingleNode)
			w.turns()
			require.Equal(t, map[string]string{"n0": "single-node", "n1": "single-node", "n2": "single-node"}, told)
		})
	}
}

func (w *world) machines(change func(*agentpb.StatusReply)) {
	for _, n := range w.agents.nodes {
		change(n.reply)
	}
}

func TestProbesBeginOnOneNode(t *testing.T) {
	login := func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "login"}}
	}
	logsIn := func(d *agentpb.Declared) bool { return d.GetProbe() != nil }
	for name, c := range map[string]struct {
		want  func(*v1alpha1.DatabasePolicy)
		has   func(*agentpb.Declared) bool
		works func(*agentpb.Instance)
	}{
		"active probe": {login, logsIn, func(in *agentpb.Instance) {
			in.Active = &agentpb.Active{Up: new(true), Probes: []*agentpb.ActiveProbe{{Kind: "read"}}}
		}},
		"active probe without a right": {login, logsIn, func(in *agentpb.Instance) {
			in.Active = &agentpb.Active{
				Up:       new(true),
				ReadOnly: new(true),
				Probes:   []*agentpb.ActiveProbe{{Kind: "read", Error: "denied: error 1227"}},
			}
		}},
		"texts inside TLS": {
			func(p *v1alpha1.DatabasePolicy) { p.Spec.Statements = &v1alpha1.StatementsSpec{TLSText: new(true)} },
			func(d *agentpb.Declared) bool { return d.GetStatements().GetTlsText() },
			func(in *agentpb.Instance) { in.TlsText = &agentpb.TLSText{State: "on"} },
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.r.StartTerm()
			w.after(time.Hour)
			probed := map[string]bool{}
			w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
				if p := r.GetPolicy(); p != nil {
					probed[node] = c.has(p.GetInstances()[0])
				}
				return nil
			}
			w.turns()
			require.Equal(t, map[string]bool{"n0": false, "n1": false, "n2": false}, probed)
			policyWith(c.want)(w)
			for range 3 {
				w.turns()
				w.after(placeLater)
			}
			one := map[string]bool{"n0": true, "n1": false, "n2": false}
			require.Equal(t, one, probed)
			_, err := w.r.reconcile(t.Context(), key{kindPolicy, "db", "pg"})
			require.NoError(t, err)
			require.Contains(t, w.policyObject().Status.Instances[1].Message, "one node goes first")

			// It works there, and whoever takes over waits for a minute of it all the same.
			c.works(w.agents.nodes["n0"].reply.Instances[0])
			w.r.StartTerm()
			w.turns()
			w.after(provenAfter - time.Second)
			w.turns()
			require.Equal(t, one, probed)
			again, err := w.r.reconcile(t.Context(), key{kind: kindNode, name: "n0"})
			require.NoError(t, err)
			require.Equal(t, placeLater, again, "the others wait for what is seen there")
			w.after(time.Second)
			w.turns()
			require.Equal(t, map[string]bool{"n0": true, "n1": true, "n2": true}, probed)
		})
	}
}

func TestAnotherNodeIsProbedWhereThatDoesNotWorkOnTheFirst(t *testing.T) {
	for name, found := range map[string]*agentpb.Active{
		"refused for good": {Up: new(false), Stopped: "wrong password"},
		"refused by a server that answers a greeting": {
			Up:     new(true),
			Probes: []*agentpb.ActiveProbe{{Kind: "connect"}, {Kind: "read", Error: "auth: SQLSTATE 28P01"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.r.StartTerm()
			w.after(time.Hour)
			var probed []string
			w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
				if r.GetPolicy().GetInstances()[0].GetProbe() != nil {
					probed = append(probed, node)
					w.agents.nodes[node].reply.Instances[0].Active = found
				}
				return nil
			}
			policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Probe = &v1alpha1.ActiveProbe{} })(w)
			w.turns()
			w.after(firstFor)
			w.turns()
			require.Equal(t, []string{"n0"}, probed)
			w.after(time.Second)
			w.turns()
			require.Equal(t, []string{"n0", "n1"}, probed, "a password that is wrong everywhere is not tried everywhere at once")
		})
	}
}
