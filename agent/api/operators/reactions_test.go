package operators

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOnDelete(t *testing.T) {
	const oceanBase = "oceanbase.oceanbase.com/v1alpha1"
	for name, c := range map[string]struct {
		version, kind, annotation, variable string
		want                                DeleteEffect
	}{
		"a StatefulSet":         {"apps/v1", "StatefulSet", "", "", DeleteRecreates},
		"CloudNativePG":         {"postgresql.cnpg.io/v1", "Cluster", "", "", DeleteRecreates},
		"an unknown operator":   {"example.com/v1", "Database", "cni.projectcalico.org/podIP", "", DeleteUnverified},
		"ob-operator":           {oceanBase, "OBServer", "", "ZONE_NAME", DeleteLosesData},
		"ob-operator, Calico":   {oceanBase, "OBServer", "cni.projectcalico.org/podIP", "", DeleteRecreates},
		"ob-operator, Kube-OVN": {oceanBase, "OBServer", "ovn.kubernetes.io/ip_address", "", DeleteRecreates},
		"ob-operator, service":  {oceanBase, "OBServer", "", "SVC_IP", DeleteRecreates},
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Env: []corev1.EnvVar{{Name: c.variable}}}}}}
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: c.version, Kind: c.kind}}
		pod.Annotations = map[string]string{c.annotation: "10.0.0.1"}
		got, _, _ := OnDelete(pod)
		require.Equal(t, c.want, got, name)
	}
}
