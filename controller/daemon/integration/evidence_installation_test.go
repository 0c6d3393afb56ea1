package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

func installationEvidence() []evidenceCase {
	return []evidenceCase{
		{name: "an agent is broken", arrange: brokenAgent},
		{name: "a login lacks a grant", arrange: incompleteLogin},
	}
}

// podMetrics has the metrics of Mooring's pods by name.
type podMetrics map[string]string

func (m podMetrics) Read(_ context.Context, _, pod, _, _ string) ([]byte, error) {
	if m[pod] == "" {
		return nil, apierrors.NewServiceUnavailable("no route")
	}
	return []byte(m[pod]), nil
}

func brokenAgent(t *testing.T, random *rand.Rand, healthy bool) situation {
	w := newWorld(t)
	u := w.user()

	node := fmt.Sprint("n", random.IntN(3))
	agent := plugintest.AgentPod(node, true)
	leader := plugintest.AgentPod(node, true)
	leader.Name = "leader"
	leader.Labels[system.NameLabel] = system.ControllerName
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: agent.Namespace, Name: system.ControllerName}}
	lease.Spec.HolderIdentity = &leader.Name
	u.WithWatch = plugintest.NewCluster(t, interceptor.Funcs{}, agent, leader, lease).WithWatch

	const agentMetrics = "# TYPE mooring_capability gauge\nmooring_capability{name=\"pin\"} %d\n" +
		"# TYPE mooring_certificate_expiration_timestamp_seconds gauge\nmooring_certificate_expiration_timestamp_seconds %d\n"
	const leaderMetrics = "# TYPE mooring_controller_crd_outdated gauge\nmooring_controller_crd_outdated{crd=\"nodepools\"} 0\n" +
		"# TYPE mooring_controller_certificate_expiration_timestamp_seconds gauge\n" +
		"mooring_controller_certificate_expiration_timestamp_seconds %d\n"

	nextYear := w.clock.AddDate(1, 0, 0).Unix()
	metrics := podMetrics{agent.Name: fmt.Sprintf(agentMetrics, 1, nextYear), leader.Name: fmt.Sprintf(leaderMetrics, nextYear)}
	if !healthy {
		metrics[agent.Name] = fmt.Sprintf(agentMetrics, 0, w.clock.Unix())
	}
	u.metrics = metrics

	return situation{
		inputs: map[string]func(){
			"the agent's metrics":      func() { delete(metrics, agent.Name) },
			"their content":            func() { metrics[agent.Name] = "# nothing\n" },
			"the controller's metrics": func() { delete(metrics, leader.Name) },
			"the agent":                func() { require.NoError(t, u.Delete(t.Context(), agent)) },
		},
		judges: map[string]func() bool{
			"status": u.succeeds("status", "--fail-on-problems"),
			"doctor": func() bool {
				return u.succeeds("doctor", "--fail-on-problems")() || u.succeeds("doctor", node, "--fail-on-problems")()
			},
		},
	}
}

// loginAgents answers for the members, of which the one on the node lacking misses a grant.
type loginAgents struct {
	w       *world
	lacking string
	// blind is true if that one cannot tell.
	blind bool
}

func (a *loginAgents) CheckLogin(_ context.Context, node string, _ *agentpb.CheckLoginRequest) (*agentpb.CheckLoginReply, error) {
	feature := &agentpb.LoginFeature{Name: "probe", Enabled: true}
	switch {
	case a.w.agents.nodes[node].reply.Instances[0].Active == nil:
		return &agentpb.CheckLoginReply{Error: "the agent has no password"}, nil
	case node == a.lacking && a.blind:
		feature.Unknown = "the check has timed out"
	case node == a.lacking:
		feature.Missing = []*agentpb.MissingGrant{{Statement: "GRANT pg_monitor TO mooring"}}
	}
	return &agentpb.CheckLoginReply{Features: []*agentpb.LoginFeature{feature}}, nil
}

func incompleteLogin(t *testing.T, random *rand.Rand, healthy bool) situation {
	w := inspectedWorld(t)
	u := w.user()

	member := random.IntN(3)
	node := fmt.Sprint("n", member)
	agents := &loginAgents{w: w}
	if !healthy {
		agents.lacking = node
	}
	answers.Bind(w.r.answers.Table, query.KindLogin, diagnosis.LoginChecker{Inventory: w.r.Inventory, Agents: agents}.Check)

	return situation{
		inputs: map[string]func(){
			"the login":      func() { w.reported(member).Active = nil },
			"the answer":     func() { agents.blind = true },
			"the permission": func() { u.denied["db"] = true },
			"the agent":      func() { w.agents.nodes[node].err = &fleet.Error{Node: node, Reason: fleet.Unreachable} },
			"the policy":     func() { require.NoError(t, w.kube.Delete(t.Context(), fixture.Policy())) },
		},
		judges: map[string]func() bool{"login": u.succeeds("login", "pg", "--check")},
	}
}
