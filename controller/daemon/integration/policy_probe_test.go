package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestFailingProbeShowsInThePolicy(t *testing.T) {
	w := asked(t)
	instance := w.agents.nodes["n1"].reply.Instances[0]
	status := func() v1alpha1.DatabasePolicyStatus {
		_, err := w.r.reconcile(t.Context(), key{kindPolicy, "db", "pg"})
		require.NoError(t, err)
		return w.policyObject().Status
	}
	requireCondition(t, status().Conditions, v1alpha1.PolicyProbed, metav1.ConditionTrue, "Probed", "3 of 3")

	instance.Active = &agentpb.Active{}
	requireCondition(t, status().Conditions, v1alpha1.PolicyProbed, metav1.ConditionUnknown, "ProbePending", "2 of 3")

	// The server answers the greeting, so it is up, but it rejects the login.
	instance.Active = &agentpb.Active{
		Up: new(true), Probes: []*agentpb.ActiveProbe{{Kind: "connect"}, {Kind: "read", Error: "auth: SQLSTATE 28P01"}},
	}
	const failure = `the active probe of pod "pg-1" is failing: read: auth: SQLSTATE 28P01`
	p := &v1alpha1.DatabasePolicy{Status: status()}
	requireCondition(t, p.Status.Conditions, v1alpha1.PolicyProbed, metav1.ConditionFalse, "ProbeFailing", failure)
	require.Contains(t, p.Status.Instances[1].Message, failure)

	policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Probe = nil })(w)
	require.Nil(t, meta.FindStatusCondition(status().Conditions, v1alpha1.PolicyProbed), "the policy has no probe")
}
