package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
)

func TestRecordFilesAreOptIn(t *testing.T) {
	const agent = "DaemonSet mooring-agent"
	args := func(all []object) []string {
		return find[*appsv1.DaemonSet](t, all, agent).Spec.Template.Spec.Containers[0].Args
	}
	byChart := func(records string) []object {
		all, err := chart(t, "mooring-system", map[string]any{"agent": map[string]any{"records": records}})
		require.NoError(t, err)
		return all
	}
	before := kustomize(t, "base")
	all := overlay(t, "../components/records")
	want := byName(before)
	have := byName(all)
	for name, o := range byName(byChart("stdout")) {
		require.Equal(t, have[name], o, name)
		if name != agent {
			require.Equal(t, want[name], o, name)
		}
	}
	require.Equal(t, append(args(before), "--records=stdout"), args(all))
	require.True(t, flags(t, "../cmd/mooring-agent")["records"])

	const file = "/var/lib/mooring/records.jsonl"
	require.Equal(t, append(args(before), "--records="+file), args(byChart(file)))
	require.Contains(t, read(t, "../docs/reference/installation.md"), "agent.records="+file+"`")
	require.Contains(t, read(t, "helm/mooring/values.yaml"), file)
}
