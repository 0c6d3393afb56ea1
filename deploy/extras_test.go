package deploy

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"
)

func TestTheChartMountsCommandsAsItsValuesShow(t *testing.T) {
	const agent = "DaemonSet mooring-agent"
	example := regexp.MustCompile(`(?m)^  #   (extra\w+: .*)$`).FindAllStringSubmatch(read(t, "helm/mooring/values.yaml"), -1)
	require.Len(t, example, 3)
	values := map[string]any{}
	for _, line := range example {
		require.NoError(t, yaml.Unmarshal([]byte(line[1]), &values))
	}

	all, err := chart(t, "mooring-system", map[string]any{"agent": values})
	require.NoError(t, err)
	before := find[*appsv1.DaemonSet](t, kustomize(t, "base"), agent).Spec.Template.Spec
	after := find[*appsv1.DaemonSet](t, all, agent).Spec.Template.Spec
	args := after.Containers[0].Args
	mounts := after.Containers[0].VolumeMounts
	require.Len(t, args, len(before.Containers[0].Args)+1)
	require.Len(t, mounts, len(before.Containers[0].VolumeMounts)+1)
	require.Len(t, after.Volumes, len(before.Volumes)+1)
	flag, list, _ := strings.Cut(args[len(args)-1], "=")
	require.True(t, flags(t, "../cmd/mooring-agent")[strings.TrimPrefix(flag, "--")], flag)
	mount := mounts[len(mounts)-1]
	volume := after.Volumes[len(after.Volumes)-1]
	require.True(t, strings.HasPrefix(list, mount.MountPath+"/"), "%s is not mounted", list)
	require.Equal(t, volume.Name, mount.Name)
	require.NotNil(t, volume.HostPath, "programs are needed after the container is gone")
}

func TestExtraFlagsInHelmAndKustomize(t *testing.T) {
	const agent = "DaemonSet mooring-agent"
	_, text, ok := strings.Cut(read(t, "../docs/installation.md"), "```yaml\n# in kustomization.yaml\n")
	patches, _, end := strings.Cut(text, "```")
	require.True(t, ok && end, "docs/installation.md has no patch")
	byChart, err := chart(t, "mooring-system", map[string]any{"agent": map[string]any{"extraArgs": []any{"--probe=off"}}})
	require.NoError(t, err)
	require.Equal(t, byName(own(t, "resources: [../base]\n"+patches))[agent], byName(byChart)[agent])
}
