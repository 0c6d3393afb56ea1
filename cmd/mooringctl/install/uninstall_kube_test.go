//go:build kube

package install

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

func (s *APIServer) testUnfinishedUninstall(t *testing.T) {
	s.uninstallAfter(t)
	s.install(t, request(map[string]string{"records": Enabled}))
	before, _ := s.detect(t)

	s.nodes.setUnpullable("registry.example.com/mooring-agent:missing")
	r := uninstallRequest()
	r.Tag = "missing"
	c, _ := s.connect(t)
	_, err := c.Uninstall(t.Context(), r)
	require.ErrorContains(t, err, "cannot pull the image registry.example.com/mooring-agent:missing")
	require.ErrorContains(t, err, "--skip-node-cleanup")

	s.install(t, request(nil))
	after, _ := s.detect(t)
	require.Equal(t, before.agent.Spec, after.agent.Spec)
	require.NotContains(t, s.versions(t), "DaemonSet/"+cleanupName)
}

func (s *APIServer) testNodeDown(t *testing.T) {
	s.install(t, request(nil))
	s.nodes.takeCleanups()
	s.nodes.setDown(t, "node2", true)
	defer s.nodes.setDown(t, "node2", false)

	// With this timeout a run never waits, so it takes several runs to get past the healthy node.
	r := uninstallRequest()
	r.Timeout = 0
	eventually(t, "the healthy node is restored", func() bool {
		c, out := s.connect(t)
		_, err := c.Uninstall(t.Context(), r)
		require.ErrorAs(t, err, &TimeoutError{})
		return strings.Contains(out.String(), "node1: restored") && strings.Contains(err.Error(),
			"(1 of 2 nodes ready; nodes that are not ready: node2); run the command again when all nodes are available")
	})

	r.Timeout = testTimeout
	r.SkipNodeCleanup = true
	c, _ := s.connect(t)
	_, err := c.Uninstall(t.Context(), r)
	require.NoError(t, err)
	require.Len(t, s.nodes.takeCleanups(), 1)
	require.NotContains(t, s.versions(t), "DaemonSet/"+agentName)
}

// createInPhase creates a custom resource and sets the phase that the controller would report.
func (s *APIServer) createInPhase(t *testing.T, manifest, phase string) *object {
	t.Helper()
	o := &object{}
	require.NoError(t, yaml.Unmarshal([]byte("apiVersion: "+mooringAPI+"\n"+manifest), o))
	require.NoError(t, s.client.Create(t.Context(), o))
	patch := client.RawPatch(types.MergePatchType, []byte(`{"status": {"phase": "`+phase+`"}}`))
	require.NoError(t, s.client.Status().Patch(t.Context(), o, patch))
	return o
}

func (s *APIServer) testUninstall(t *testing.T) {
	s.install(t, request(map[string]string{"webhook": Enabled, "dashboards": Enabled}))
	experiment := s.createInPhase(t, `kind: ChaosExperiment
metadata: {name: drill, namespace: default, finalizers: [mooring.dev/fault]}
spec: {duration: 30s, target: {policy: orders, role: replica}, fault: {freeze: {}}}`, "Active")
	report := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: "drill-report", Labels: map[string]string{partOfLabel: partOf},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(experiment, experiment.GroupVersionKind())},
	}}
	require.NoError(t, s.client.Create(t.Context(), report))
	resize := s.createInPhase(t, `kind: InstanceResize
metadata: {name: grow, namespace: default}
spec: {target: {policy: orders, role: replica}, resources: {cpu: "2"}}`, "Running")

	c, _ := s.connect(t)
	_, err := c.Uninstall(t.Context(), uninstallRequest())
	require.ErrorContains(t, err, "InstanceResize default/grow is in progress")
	require.NoError(t, s.client.Delete(t.Context(), resize))

	// Lose the connection after the abort, after stopping the agents, between the workloads and among the rest.
	s.nodes.takeCleanups()
	for _, writes := range []int32{1, 1, 4, 4, 15} {
		c, _ := s.connect(t, disconnectAfter(writes))
		_, err = c.Uninstall(t.Context(), uninstallRequest())
		require.ErrorIs(t, err, errDisconnected)
	}
	_, err = c.Uninstall(t.Context(), uninstallRequest())
	require.NoError(t, err)
	cleanups := s.nodes.takeCleanups()
	require.Len(t, cleanups, len(nodeNames))
	require.NotContains(t, cleanups[0].InitContainers[0].Args, "--purge")
	for name := range s.versions(t) {
		require.True(t, strings.HasPrefix(name, kindCRD) || strings.HasPrefix(name, kindNamespace), "%s remains", name)
	}
	require.NoError(t, s.client.Get(t.Context(), client.ObjectKeyFromObject(report), report))
	require.NoError(t, s.client.Get(t.Context(), client.ObjectKeyFromObject(experiment), experiment))
	require.Equal(t, true, child(experiment.Object, "spec")["abort"])
	require.Empty(t, experiment.GetFinalizers())

	claim := s.write(t, "claim.yaml", `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: mooring-system}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`)
	s.run(t, "kubectl", "create", "-f", claim)
	purge := uninstallRequest()
	purge.Purge = true
	c, out := s.connect(t)
	_, err = c.Uninstall(t.Context(), purge)
	require.NoError(t, err)
	require.Contains(t, out.String(), "Kept namespace mooring-system because it contains PersistentVolumeClaim/data.")
	purges := s.nodes.takeCleanups()
	require.Len(t, purges, len(nodeNames), "the data that has stayed on the nodes is deleted too")
	require.Contains(t, purges[0].InitContainers[0].Args, "--purge")
	require.Equal(t, cleanups[0].InitContainers[0].Image, purges[0].InitContainers[0].Image)
	require.Len(t, s.versions(t), 1)
	require.True(t, absent(s.client.Get(t.Context(), client.ObjectKeyFromObject(report), report)))

	s.run(t, "kubectl", "delete", "-f", claim)
	for _, wantFound := range []bool{true, false} {
		found, err := c.Uninstall(t.Context(), purge)
		require.NoError(t, err)
		require.Equal(t, wantFound, found)
		require.Empty(t, s.versions(t))
	}
}
