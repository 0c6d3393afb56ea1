package deploy

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"helm.sh/helm/v4/pkg/strvals"
	appsv1 "k8s.io/api/apps/v1"
)

// chart renders the chart as `helm template` does.
func chart(t *testing.T, namespace string, values map[string]any) ([]object, error) {
	t.Helper()
	return chartFor(t, "v1.30.0", namespace, values)
}

func chartFor(t *testing.T, kubeVersion, namespace string, values map[string]any) ([]object, error) {
	t.Helper()
	capabilities := common.DefaultCapabilities.Copy()
	capabilities.KubeVersion.Version = kubeVersion
	c, err := loader.Load("helm/mooring")
	require.NoError(t, err)
	v, err := util.ToRenderValues(c, values, common.ReleaseOptions{Name: "mooring", Namespace: namespace, IsInstall: true}, capabilities)
	require.NoError(t, err)
	rendered, err := engine.Render(c, v)
	if err != nil {
		return nil, err
	}

	var all []object
	for name, text := range rendered {
		if strings.TrimSpace(text) != "" && filepath.Ext(name) == ".yaml" {
			all = append(all, split(t, []byte(text))...)
		}
	}
	return all, nil
}

// Who mistypes a value would have an installation without what it is for, and not be told.
func TestTheChartRefusesValuesThatItDoesNotKnow(t *testing.T) {
	c, err := loader.Load("helm/mooring")
	require.NoError(t, err)
	for _, x := range []struct {
		set, says string
	}{
		{"agent.record=stdout", "record"},
		{"agents.records=stdout", "agents"},
		{"dashboard.enabled=true", "dashboard"},
		{"serviceMonitor.enable=true", "enable"},
		{"agent.digest=abc", "digest"},
		{`agent.podLabels.app\.kubernetes\.io/name=x`, "podLabels"},
		{"tag=20261224", "tag"},
		{"agent.nodeFaults={node-reboot}", "nodeFaults"},
	} {
		values, err := strvals.Parse(x.set)
		require.NoError(t, err)
		_, err = util.ToRenderValues(c, values, common.ReleaseOptions{Name: "mooring"}, nil)
		require.ErrorContains(t, err, x.says, x.set)
	}

	// Every value can be given: it is asked for here as it is by default.
	_, err = chart(t, "mooring-system", c.Values)
	require.NoError(t, err)
}

func byName(all []object) map[string]object {
	m := map[string]object{}
	for _, o := range all {
		m[o.name()] = o
	}
	return m
}

func TestTheChartRendersTheBase(t *testing.T) {
	got, err := chart(t, "mooring-system", nil)
	require.NoError(t, err)
	want := byName(slices.DeleteFunc(kustomize(t, "base"), func(o object) bool {
		// Helm makes the namespace itself and installs crds/ on its own.
		return o.text("kind") == "Namespace" || o.text("kind") == "CustomResourceDefinition"
	}))
	have := byName(got)
	require.Len(t, got, len(want))
	for name, o := range want {
		require.Equal(t, o, have[name], name)
	}
}

func TestTheChartHasTheSameResources(t *testing.T) {
	want := files(t, "crds", "mooring.dev_*.yaml")
	have := files(t, "helm/mooring/crds", "*.yaml")
	require.Len(t, have, len(want))
	for _, path := range want {
		require.Equal(t, read(t, path), read(t, filepath.Join("helm/mooring/crds", filepath.Base(path))), "run make generate")
		require.Contains(t, read(t, "crds/kustomization.yaml"), "- "+filepath.Base(path)+"\n")
	}
}

func TestTheChartsValuesDoWhatTheySay(t *testing.T) {
	all, err := chart(t, "db", map[string]any{
		"tag": "v9.9.9", "imagePullPolicy": "Never", "priorityClasses": false,
		"imagePullSecrets": []any{map[string]any{"name": "pull"}},
		"tls":              map[string]any{"mode": "certManager", "agentSecret": "a", "controllerSecret": "c"},
		"agent": map[string]any{
			"image":         "r/a",
			"nodeSelector":  map[string]any{"disk": "ssd"},
			"tolerations":   []any{},
			"runtimeSocket": "/run/k0s/containerd.sock",
		},
		"controller":     map[string]any{"replicas": 1, "tolerations": []any{map[string]any{"operator": "Exists"}}},
		"networkPolicy":  map[string]any{"enabled": false},
		"serviceMonitor": map[string]any{"enabled": true},
	})
	require.NoError(t, err)
	have := byName(all)
	require.NotContains(t, have, "NetworkPolicy mooring-controller")
	for name := range have {
		require.NotContains(t, name, "PriorityClass")
	}
	require.Contains(t, have, "ServiceMonitor mooring-agent")
	require.Equal(t, "a", have["Certificate mooring-agent"].text("spec", "secretName"))
	for _, o := range all {
		if ns := o.at("metadata", "namespace"); ns != nil {
			require.Equal(t, "db", ns, o.name())
		}
	}
	agent := find[*appsv1.DaemonSet](t, all, "DaemonSet mooring-agent").Spec.Template.Spec
	require.Equal(t, "r/a:v9.9.9", agent.Containers[0].Image)
	require.EqualValues(t, "Never", agent.Containers[0].ImagePullPolicy)
	require.Contains(t, agent.Containers[0].Args, "--runtime-socket=/run/k0s/containerd.sock")
	require.Equal(t, "ssd", agent.NodeSelector["disk"])
	require.Empty(t, agent.Tolerations)
	require.Empty(t, agent.PriorityClassName)
	require.Equal(t, "pull", agent.ImagePullSecrets[0].Name)
	controller := find[*appsv1.Deployment](t, all, "Deployment mooring-controller").Spec
	require.EqualValues(t, 1, *controller.Replicas)
	require.Len(t, controller.Template.Spec.Tolerations, 1)
	require.Equal(t, "c", controller.Template.Spec.Volumes[0].Secret.SecretName)

	_, err = chart(t, "db", map[string]any{"tls": map[string]any{"mode": "magic"}})
	require.ErrorContains(t, err, `"magic"`)
}

func TestTheChartPrefixesImagesWithTheRegistry(t *testing.T) {
	all, err := chart(t, "mooring-system", map[string]any{
		"registry": "registry.example.com/mooring/", "tag": "v1.2.3+dirty",
		"controller": map[string]any{"image": "other.example.com/controller"},
	})
	require.NoError(t, err)
	agent := find[*appsv1.DaemonSet](t, all, "DaemonSet mooring-agent").Spec.Template.Spec
	require.Equal(t, "registry.example.com/mooring/mooring-agent:v1.2.3_dirty", agent.Containers[0].Image)
	controller := find[*appsv1.Deployment](t, all, "Deployment mooring-controller").Spec.Template.Spec
	require.Equal(t, "other.example.com/controller:v1.2.3_dirty", controller.Containers[0].Image)
}
