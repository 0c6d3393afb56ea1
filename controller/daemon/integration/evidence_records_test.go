package integration

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// recordingAgents have one record at most, on the node that pg-0 has left.
type recordingAgents struct {
	inventory.ServerFacts
	diagnosis.Agents
	fakes   *fakeAgents
	record  *agentpb.Record
	gaps    []*agentpb.RecordGap
	rosters map[string]fleet.Roster
}

const formerNode = "left"

func (a *recordingAgents) Status(node string) (fleet.Status, error) { return a.fakes.Status(node) }

func (a *recordingAgents) Rosters() map[string]fleet.Roster { return a.rosters }

func (a *recordingAgents) SearchRecords(
	_ context.Context, node string, _ *agentpb.SearchRecordsRequest,
) (*agentpb.SearchRecordsReply, error) {
	_, err := a.Status(node)
	if err != nil {
		return nil, err
	}

	if node != formerNode {
		return &agentpb.SearchRecordsReply{}, nil
	}
	if a.record == nil {
		return &agentpb.SearchRecordsReply{Gaps: a.gaps}, nil
	}
	return &agentpb.SearchRecordsReply{Matched: 1, Records: []*agentpb.Record{a.record}}, nil
}

// lose replaces the record with the gap that an agent reports for it.
func (a *recordingAgents) lose(gap *agentpb.RecordGap) {
	a.record = nil
	a.gaps = append(a.gaps, gap)
}

func recordsEvidence() []evidenceCase {
	return []evidenceCase{{name: "a moved pod has had an access to a table", arrange: arrangeAccess}}
}

// arrangeAccess takes "no record matches" for the good verdict.
func arrangeAccess(t *testing.T, random *rand.Rand, healthy bool) situation {
	w := newWorld(t)
	w.clock = time.Now()
	moved := w.clock.Add(-time.Duration(1+random.IntN(10)) * time.Minute)

	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: formerNode}}
	require.NoError(t, w.kube.Create(t.Context(), node))
	require.NoError(t, w.kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}))

	policy := fixture.Policy()
	require.NoError(t, w.kube.Delete(t.Context(), policy))
	policy.Spec.Statements = &v1alpha1.StatementsSpec{AuditRules: []v1alpha1.AuditRule{{Name: "cards"}}}
	require.NoError(t, w.kube.Create(t.Context(), policy))

	former := &agentpb.FormerInstance{
		Id: "db/pg-0/server", Namespace: "db", Pod: "pg-0", Since: timestamppb.New(moved.Add(-time.Hour)), Until: timestamppb.New(moved),
	}
	left := &fakeNode{reply: &agentpb.StatusReply{FormerInstances: []*agentpb.FormerInstance{former}}}
	w.agents.nodes[formerNode] = left
	for _, n := range w.agents.nodes {
		n.reply.Capabilities = append(n.reply.Capabilities, &agentpb.Capability{Name: "record-coverage", Ok: true})
	}

	agents := &recordingAgents{fakes: w.agents, rosters: map[string]fleet.Roster{
		formerNode: {At: w.clock, Pods: []fleet.RosterPod{{Namespace: "db", Name: "pg-0", Until: moved}}},
	}}
	if !healthy {
		agents.record = &agentpb.Record{Time: timestamppb.New(moved), Kind: "read", User: "eve", Rules: []string{"cards"}}
	}

	client := &kube.Client{Client: w.kube, Live: w.kube}
	service := diagnosis.Service{Inventory: inventory.New(client, agents, inventory.AgentLocation{}), Agents: agents}
	answers.Bind(w.r.answers.Table, query.KindRecords, service.RecordsPage)

	u := w.user()
	return situation{
		inputs: map[string]func(){
			"the login":           func() { agents.lose(&agentpb.RecordGap{Kind: agentpb.CategoryRule, Reason: "unresolved"}) },
			"part of the history": func() { agents.lose(&agentpb.RecordGap{Kind: agentpb.CategoryRule, Reason: agentpb.GapSize}) },
			"the permission":      func() { u.denied["db"] = true },
			"the former agent":    func() { left.err = &fleet.Error{Node: formerNode, Reason: fleet.Unreachable} },
			"the former node": func() {
				delete(w.agents.nodes, formerNode)
				require.NoError(t, w.kube.Delete(t.Context(), node))
			},
			"the agent's release": func() {
				agents.record = nil
				left.reply.Capabilities = nil
			},
			"the policy": func() {
				agents.record = nil
				require.NoError(t, w.kube.Delete(t.Context(), policy))
			},
		},
		judges: map[string]func() bool{
			"records": func() bool {
				out, status := u.run("records", "pg-0", "--rule", "cards", "-o", "json")
				isComplete := status == 0 || strings.Contains(out, `"result": "complete"`)
				return isComplete && strings.Contains(out, `"matched": 0`)
			},
			"page /records": func() bool {
				body := u.open("/records?pod=pg-0&rule=cards&since=1h")
				return strings.Contains(body, "The answer is complete") && strings.Contains(body, ">0 records<")
			},
		},
	}
}
