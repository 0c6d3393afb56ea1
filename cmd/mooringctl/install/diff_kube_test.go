//go:build kube

package install

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func (s *APIServer) testDiff(t *testing.T) {
	s.uninstallAfter(t)
	first := request(map[string]string{optPodKill: "default", optPrometheus: "http://user:hunter2@prometheus:9090"})
	first.AgentDigest = "sha256:" + strings.Repeat("a", 64)
	first.ControllerDigest = "sha256:" + strings.Repeat("c", 64)
	s.install(t, first)
	s.run(t, "kubectl", "-n", defaultNamespace, "set", "env", "daemonset/"+agentName, "PASSWORD=hunter2")
	s.Apply(t, "apiVersion: mooring.dev/v1alpha1\nkind: ChaosExperiment\nmetadata: {namespace: default, name: drill}\n"+
		"spec: {target: {policy: orders}, duration: 30s, fault: {freeze: {}}}")
	diff := func(r Request) string {
		c, out := s.connect(t)
		require.NoError(t, c.Diff(t.Context(), r))
		return out.String()
	}
	require.Equal(t, "No changes.\n", diff(first))

	upgrade := Request{Namespace: defaultNamespace, Version: "v2", Options: map[string]string{optPodKill: "", optPrometheus: ""}}
	out := diff(upgrade)
	require.Regexp(t, `\n- +image: \S+/mooring-agent:v1.0.0@sha256:a+\n\+ +image: \S+/mooring-agent:v2\n`, out)
	require.Contains(t, out, "\n-kind: RoleBinding\n")
	require.Contains(t, out, "the new ones are not")
	require.Contains(t, out, "running experiments early: default/drill\n")
	require.NotRegexp(t, "hunter2|managedFields|"+renderedAnnotation, out)
	require.Equal(t, "No changes.\n", diff(first), "a diff changes nothing")

	require.Contains(t, s.install(t, upgrade), "running experiments early: default/drill\n")
	s.run(t, "kubectl", "-n", "default", "delete", "chaosexperiment", "drill")
}
