package deploy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/strvals"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func chartWith(t *testing.T, kubeVersion, set string) ([]object, error) {
	t.Helper()
	values, err := strvals.Parse("canary.enabled=true," + set)
	require.NoError(t, err)
	return chartFor(t, kubeVersion, "mooring-system", values)
}

func podTemplates(t *testing.T, all []object) map[string]corev1.PodTemplateSpec {
	return map[string]corev1.PodTemplateSpec{
		"agent":      find[*appsv1.DaemonSet](t, all, "DaemonSet mooring-agent").Spec.Template,
		"controller": find[*appsv1.Deployment](t, all, "Deployment mooring-controller").Spec.Template,
		"canary":     find[*appsv1.Deployment](t, all, "Deployment mooring-canary").Spec.Template,
	}
}

func TestTheChartPinsImagesByDigest(t *testing.T) {
	a := "sha256:" + strings.Repeat("a", 64)
	c := "sha256:" + strings.Repeat("c", 64)
	all, err := chartWith(t, "v1.30.0", "registry=r:5000,tag=v1,agent.image=other/agent@"+a+",controller.digest="+c)
	require.NoError(t, err)
	pods := podTemplates(t, all)
	require.Equal(t, "other/agent@"+a, pods["agent"].Spec.Containers[0].Image)
	require.Equal(t, "r:5000/mooring-controller:v1@"+c, pods["controller"].Spec.Containers[0].Image)
	require.Equal(t, "r:5000/mooring-controller:v1@"+c, pods["canary"].Spec.Containers[0].Image)

	_, err = chartWith(t, "v1.30.0", "agent.image=other/agent@"+a+",agent.digest="+c)
	require.ErrorContains(t, err, "already has a digest")
}

func TestTheChartCustomizesEveryPod(t *testing.T) {
	set := "serviceMonitor.enabled=true,serviceMonitor.labels.release=kps," +
		"prometheusRule.enabled=true,prometheusRule.labels.release=kps"
	for _, name := range []string{"agent", "controller", "canary"} {
		set += strings.ReplaceAll(",@.podLabels.team=@,@.podAnnotations.team=@,@.extraArgs[0]=--@,@.extraEnv[0].name=@,"+
			"@.extraVolumes[0].name=@,@.extraVolumeMounts[0].name=@,"+
			"@.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight=1", "@", name)
	}

	for _, version := range []string{"v1.16.0", "v1.30.0"} {
		all, err := chartWith(t, version, set)
		require.NoError(t, err)
		for name, pod := range podTemplates(t, all) {
			require.Subset(t, pod.Labels, map[string]string{"team": name, "app.kubernetes.io/name": "mooring-" + name})
			require.Equal(t, name, pod.Annotations["team"])
			require.Equal(t, version == "v1.16.0", len(pod.Annotations) > 1, "security profiles")
			require.Contains(t, pod.Spec.Containers[0].Args, "--"+name)
			require.Contains(t, pod.Spec.Containers[0].Env, corev1.EnvVar{Name: name})
			require.Contains(t, pod.Spec.Containers[0].VolumeMounts, corev1.VolumeMount{Name: name})
			require.Contains(t, pod.Spec.Volumes, corev1.Volume{Name: name})
			require.NotNil(t, pod.Spec.Affinity.NodeAffinity)
			require.Equal(t, name == "controller", pod.Spec.Affinity.PodAntiAffinity != nil)
		}

		for _, name := range []string{"ServiceMonitor mooring-agent", "ServiceMonitor mooring-controller", "PrometheusRule mooring"} {
			require.Equal(t, "kps", byName(all)[name].text("metadata", "labels", "release"), name)
		}
	}
}
