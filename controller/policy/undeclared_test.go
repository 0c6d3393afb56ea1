package policy

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestPoliciesThatDoNotApplyStillHideTexts(t *testing.T) {
	pod := fixture.Pod(0)
	hiding := fixture.Policy()
	hiding.Spec.Statements = &v1alpha1.StatementsSpec{Text: v1alpha1.TextOff}
	invalid := hiding.DeepCopy()
	invalid.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: "tier", Operator: "Near"}}

	for name, policies := range map[string][]v1alpha1.DatabasePolicy{
		"a conflict":          {*hiding, *fixture.Policy()},
		"an invalid selector": {*invalid},
	} {
		var out agentpb.Policy
		addUndeclared(&out, policies, pod)
		require.Empty(t, out.GetUnmatchedPods(), name)
		require.Len(t, out.GetConflicts()[0].GetStatements(), len(policies), name)
		require.True(t, out.GetConflicts()[0].GetStatements()[0].GetNoText(), name)
	}

	var out agentpb.Policy
	pod.Labels = nil
	addUndeclared(&out, []v1alpha1.DatabasePolicy{*hiding, *invalid}, pod)
	require.Empty(t, out.GetConflicts())
	require.Equal(t, []string{string(pod.UID)}, out.GetUnmatchedPods())
	require.True(t, hasNewPods(&out, []string{"gone"}))
	require.False(t, hasNewPods(&out, []string{"gone", string(pod.UID)}))
}
