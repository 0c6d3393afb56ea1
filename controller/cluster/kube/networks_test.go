package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func TestAllPodIPsIncludesSecondaryNetworks(t *testing.T) {
	for status, want := range map[string][]string{
		"":          {"10.0.0.1"},
		"malformed": {"10.0.0.1"},
		`[{"name":"bridge","ips":["10.0.0.1"],"default":true},{"name":"shop/storage","ips":["192.168.1.5","fd00::5","none"]}]`: {
			"10.0.0.1", "192.168.1.5", "fd00::5",
		},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.0.0.1"}}}}
		pod.Annotations = map[string]string{NetworkStatusAnnotation: status}
		require.Equal(t, want, AllPodIPs(pod), status)
	}
}
