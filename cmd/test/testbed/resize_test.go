package testbed

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func TestAdmitResize(t *testing.T) {
	pod := func(cpu, memory string) []corev1.Container {
		return []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: resources(cpu, memory), Limits: resources("9", "9Gi")}}}
	}
	for name, c := range map[string]struct {
		wanted    []corev1.Container
		exclusive bool
		reason    string
	}{
		"requests fit, limits do not":     {wanted: pod("2", "2Gi")},
		"CPU holds up memory":             {wanted: pod("2001m", "2Gi"), reason: "Deferred"},
		"a sidecar counts":                {wanted: append(pod("2", "2Gi"), pod("0", "1Mi")...), reason: "Deferred"},
		"more than the node has":          {wanted: pod("3", "5Gi"), reason: "Infeasible"},
		"the static manager has the CPUs": {wanted: pod("2", "1Gi"), exclusive: true, reason: "Infeasible"},
	} {
		pending := admitResize(c.wanted, pod("1", "1Gi"), pod("2", "2Gi"), resources("4", "4Gi"), c.exclusive)
		require.Equal(t, c.reason, cmp.Or(pending, &corev1.PodCondition{}).Reason, name)
	}
}
