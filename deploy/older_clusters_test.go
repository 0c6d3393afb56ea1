package deploy

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestOlderClustersAreToldTheSameByAnnotations(t *testing.T) {
	for dir, name := range map[string]string{"overlays/agent-only": "DaemonSet mooring-agent", "uninstall": "DaemonSet mooring-uninstall"} {
		with := func(components string) corev1.PodTemplateSpec {
			return find[*appsv1.DaemonSet](t, own(t, "resources: [../"+dir+"]\ncomponents: ["+components+"]\n"), name).Spec.Template
		}
		want := find[*appsv1.DaemonSet](t, kustomize(t, dir), name).Spec.Template
		want.Annotations = map[string]string{}
		for _, list := range [][]corev1.Container{want.Spec.InitContainers, want.Spec.Containers} {
			for _, c := range list {
				want.Annotations["container.apparmor.security.beta.kubernetes.io/"+c.Name] = "unconfined"
				c.SecurityContext.AppArmorProfile = nil
			}
		}
		require.Equal(t, want, with("../components/before-1.30"))

		want.Annotations["seccomp.security.alpha.kubernetes.io/pod"] = "unconfined"
		want.Spec.PriorityClassName = ""
		for _, list := range [][]corev1.Container{want.Spec.InitContainers, want.Spec.Containers} {
			for _, c := range list {
				c.SecurityContext.SeccompProfile = nil
				if start := c.StartupProbe; start != nil {
					c.LivenessProbe.InitialDelaySeconds = start.PeriodSeconds * start.FailureThreshold
				}
			}
		}
		require.Equal(t, want, with("../components/before-1.30, ../components/before-1.19"))
	}
}

func TestAgentsOnOlderClustersMaySeeWhereTheAPIServerIs(t *testing.T) {
	role := find[*rbacv1.ClusterRole](t, own(t, "resources: [../overlays/agent-only]\ncomponents: [../components/before-1.30]\n"),
		"ClusterRole mooring-agent")
	require.Contains(t, role.Rules, rbacv1.PolicyRule{
		APIGroups:     []string{""},
		Resources:     []string{"endpoints"},
		ResourceNames: []string{"kubernetes"},
		Verbs:         []string{"get"},
	})
	require.Greater(t, len(role.Rules), 1)
}

// accounts are the service accounts that a component's bindings are for.
func accounts(t *testing.T, all []object) (names []string) {
	t.Helper()
	for _, o := range all {
		if o.text("kind") == "RoleBinding" {
			for _, s := range find[*rbacv1.RoleBinding](t, all, o.name()).Subjects {
				names = append(names, s.Name)
			}
		}
	}
	return names
}

func TestPodSecurityPoliciesAdmitAgentsAndTheirRemoval(t *testing.T) {
	// With all components, since some give the agent more than it has without them.
	dirs, err := filepath.Glob("components/*")
	require.NoError(t, err)
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == "components/canary" }) // needs the controller
	all := own(t, "resources: [../overlays/agent-only, ../uninstall]\ncomponents: [../"+strings.Join(dirs, ", ../")+"]\n")
	policy := byName(all)["PodSecurityPolicy mooring-agent"]
	list := func(field string) []any {
		l, ok := policy.at("spec", field).([]any)
		require.True(t, ok, field)
		return l
	}
	specs := pods(t, all)
	require.Len(t, specs, 2)
	for name, spec := range specs {
		require.Contains(t, accounts(t, all), cmp.Or(spec.ServiceAccountName, "default"), name)
		for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
			for _, k := range c.SecurityContext.Capabilities.Add {
				require.Contains(t, list("allowedCapabilities"), string(k), name)
			}
		}

		for _, v := range spec.Volumes {
			require.True(t, slices.ContainsFunc(list("allowedHostPaths"), func(allowed any) bool {
				prefix, _ := allowed.(map[string]any)["pathPrefix"].(string)
				return prefix == v.HostPath.Path || strings.HasPrefix(v.HostPath.Path, prefix+"/")
			}), "%s: %s", name, v.HostPath.Path)
		}
	}
}

func TestOpenShiftAdmitsAllPods(t *testing.T) {
	bound := accounts(t, own(t, "resources: [../uninstall]\ncomponents: [../components/openshift]\n"))
	for _, dir := range []string{"base", "uninstall"} {
		for name, spec := range pods(t, kustomize(t, dir)) {
			require.Contains(t, bound, cmp.Or(spec.ServiceAccountName, "default"), name)
		}
	}
}
