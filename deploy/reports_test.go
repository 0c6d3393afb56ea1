package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

func TestReportArchiveMatchesInHelmAndKustomize(t *testing.T) {
	const deployment = "Deployment mooring-controller"
	require.True(t, flags(t, "../cmd/mooring-controller")["reports"])
	base := byName(kustomize(t, "base"))
	for component, c := range map[string]struct {
		values map[string]any
		flag   string
	}{
		"report-volume": {map[string]any{"reportsClaim": "mooring-reports"}, "--reports=/reports"},
		"report-bucket": {
			map[string]any{"reports": "s3://mooring-reports", "reportsSecret": "mooring-reports"}, "--reports=s3://mooring-reports",
		},
	} {
		t.Run(component, func(t *testing.T) {
			all := overlay(t, "../components/"+component)
			byChart, err := chart(t, "mooring-system", map[string]any{"controller": c.values})
			require.NoError(t, err)
			have := byName(all)
			for name, o := range byName(byChart) {
				require.Equal(t, have[name], o, name)
				if name != deployment {
					require.Equal(t, base[name], o, name)
				}
			}

			pod := find[*appsv1.Deployment](t, all, deployment).Spec.Template.Spec
			args := pod.Containers[0].Args
			require.Equal(t, c.flag, args[len(args)-1])
			if component == "report-bucket" {
				require.Equal(t, "mooring-reports", pod.Containers[0].EnvFrom[0].SecretRef.Name)
				return
			}

			mount := pod.Containers[0].VolumeMounts[1]
			require.Equal(t, "/reports", mount.MountPath)
			require.False(t, mount.ReadOnly)
			require.Equal(t, mount.Name, pod.Volumes[1].Name)
			require.Equal(t, "mooring-reports", pod.Volumes[1].PersistentVolumeClaim.ClaimName)
			require.Equal(t, pod.SecurityContext.RunAsGroup, pod.SecurityContext.FSGroup, "the controller could not write there")
		})
	}
}

func TestABucketElsewhereNeedsItsPort(t *testing.T) {
	const bucket = "s3://drills?endpoint=minio.shop:9000&insecure=true"
	values := map[string]any{"reports": bucket, "reportsPort": 9000}
	all, err := chart(t, "mooring-system", map[string]any{"controller": values})
	require.NoError(t, err)
	args := find[*appsv1.Deployment](t, all, "Deployment mooring-controller").Spec.Template.Spec.Containers[0].Args
	require.Equal(t, "--reports="+bucket, args[len(args)-1])
	ports := find[*networkingv1.NetworkPolicy](t, all, "NetworkPolicy mooring-controller").Spec.Egress[0].Ports
	require.EqualValues(t, 9000, ports[len(ports)-1].Port.IntVal)

	values["reportsClaim"] = "mooring-reports"
	_, err = chart(t, "mooring-system", map[string]any{"controller": values})
	require.ErrorContains(t, err, "one place")
}
