package integration

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// podProblems has a way to fail each check of the pods, on the replica with the number i.
var podProblems = map[string]func(w *world, i int){
	"availability": func(w *world, i int) { w.says(i, "") },
	"primary":      func(w *world, i int) { w.probeOf(i).Role = "primary" },
	"shared-node": func(w *world, i int) {
		pod := w.pod(i)
		pod.Spec.NodeName = "n0"
		w.update(pod)
	},
	"shared-zone":     func(w *world, i int) { w.labelNode(i, corev1.LabelTopologyZone, "a") },
	"replication-lag": func(w *world, i int) { w.probeOf(i).Lag = durationpb.New(time.Minute) },
	"disk-space": func(w *world, i int) {
		w.reported(i).Volumes[0].FullIn = durationpb.New(3 * time.Hour)
	},
	"limits":         func(w *world, i int) { w.reported(i).Resources.MemoryLimitBytes = 0 },
	"throttling":     func(w *world, i int) { w.reported(i).Recent.ThrottledShare = new(0.5) },
	"remote-memory":  func(w *world, i int) { w.reported(i).LocalShare = new(0.1) },
	"unread-traffic": func(w *world, i int) { w.reported(i).Recent.Unread.Encrypted = 100 },
	"long-transactions": func(w *world, i int) {
		w.reported(i).Recent.OldestTransaction = durationpb.New(time.Hour)
	},
	"findings": func(w *world, i int) {
		w.reported(i).Diagnosis.Findings = []*agentpb.Finding{{Kind: "blocked", Severity: "critical", Title: "3 statements are blocked"}}
	},
}

func inspectionEvidence() (cases []evidenceCase) {
	for check, breakIt := range podProblems {
		arrange := func(t *testing.T, random *rand.Rand, healthy bool) situation {
			w := newAuditedServers(t, state.PostgreSQL).w
			u := w.user()
			required := fmt.Sprint(u.inspect().Clusters[0].Score)

			member := 1 + random.IntN(2)
			if !healthy {
				breakIt(w, member)
			}

			return situation{
				inputs: u.inspectionInputs(member),
				judges: map[string]func() bool{
					"check " + check:   u.passes(check),
					"inspect":          u.succeeds("inspect", "--fail-below", required),
					"page /inspection": u.sees("/inspection?namespace=db", "assed</span><b>"+check+"</b>"),
				},
			}
		}
		cases = append(cases, evidenceCase{name: "a pod fails " + check, arrange: arrange})
	}
	return cases
}

// inspectedWorld passes every check of the pods, except that of drills.
func inspectedWorld(t *testing.T) *world {
	w := asked(t)
	w.addNodes("n0 a/1", "n1 b/2", "n2 c/3")

	for i := range 3 {
		in := w.reported(i)
		in.Engine = "postgresql"
		in.LocalShare = new(1.0)
		in.Diagnosis = &agentpb.Diagnosis{}
		in.Active.Lag = durationpb.New(0)
		in.Recent = &agentpb.Recent{
			ThrottledShare:    new(0.0),
			Requests:          100,
			Unread:            &agentpb.Unread{},
			OldestTransaction: durationpb.New(0),
		}
		in.Volumes = []*agentpb.Volume{
			{Directory: "data", SizeBytes: 100, UsedBytes: 50, AvailableBytes: 50, Observed: durationpb.New(time.Hour)},
		}
	}
	return w
}

func (w *world) reported(i int) *agentpb.Instance {
	return w.agents.nodes[fmt.Sprint("n", i)].reply.Instances[0]
}

// labelNode removes the label if the value is empty.
func (w *world) labelNode(i int, label, value string) {
	var node corev1.Node
	require.NoError(w, w.kube.Get(w.Context(), client.ObjectKey{Name: fmt.Sprint("n", i)}, &node))

	node.Labels[label] = value
	if value == "" {
		delete(node.Labels, label)
	}
	w.update(&node)
}

// inspectionInputs removes what an inspection knows about a member.
func (u *user) inspectionInputs(member int) map[string]func() {
	w := u.w
	return map[string]func(){
		"the login":      func() { w.reported(member).Active = nil },
		"the permission": func() { u.denied["db"] = true },
		"the agent": func() {
			w.agents.nodes[fmt.Sprint("n", member)].err = &fleet.Error{Node: fmt.Sprint("n", member), Reason: fleet.Unreachable}
		},
		"the policy": func() {
			require.NoError(w, w.kube.Delete(w.Context(), fixture.Policy()))
			for i := range 3 {
				w.reported(i).Policy = ""
			}
		},
		"the history": func() {
			in := w.reported(member)
			in.Recent = nil
			in.Volumes = nil
			in.Diagnosis = nil
			in.LocalShare = nil
		},
		"the node's labels": func() {
			w.labelNode(member, v1alpha1.ZoneLabel, "")
			w.labelNode(member, "topology.kubernetes.io/rack", "")
		},
	}
}

// inspect returns an empty result if the command prints none.
func (u *user) inspect(flags ...string) *query.Inspection {
	output, _ := u.run(append([]string{"inspect", "-o", "json"}, flags...)...)

	result := &query.Inspection{}
	_ = json.NewDecoder(strings.NewReader(output)).Decode(result)
	return result
}

func (u *user) passes(check string, flags ...string) func() bool {
	return func() bool {
		return slices.ContainsFunc(u.inspect(flags...).Clusters, func(x query.InspectedCluster) bool {
			return slices.Contains(strings.Split(x.AllChecksWith(query.CheckPassed), ", "), check)
		})
	}
}
