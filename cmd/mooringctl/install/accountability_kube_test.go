//go:build kube

package install

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// trail returns the action and the user of each line that the controller has logged for an object.
func (s *APIServer) trail(t *testing.T, name string) (actions []string) {
	log, err := os.ReadFile(s.controllerLog)
	require.NoError(t, err)
	for line := range strings.Lines(string(log)) {
		var entry struct{ Component, Name, Action, User string }
		if json.Unmarshal([]byte(line), &entry) == nil && entry.Component == "trail" && entry.Name == name {
			actions = append(actions, entry.Action+" "+entry.User)
		}
	}
	return actions
}

func (s *APIServer) requireTrail(t *testing.T, name string, want ...string) {
	t.Helper()
	eventually(t, "the actions on "+name+" are logged", func() bool { return len(s.trail(t, name)) >= len(want) })
	require.Equal(t, want, s.trail(t, name))
}

func (s oldCluster) testTrail(t *testing.T) {
	tester := s.as(t, "tester")
	operator := s.as(t, "operator")
	e := resource(t, "ChaosExperiment", "traced", suspended)
	require.NoError(t, tester.Create(t.Context(), e))
	require.Error(t, mergePatch(t, operator, e, "spec: {suspend: false}"))
	require.NoError(t, mergePatch(t, client.NewDryRunClient(tester), e, "spec: {abort: true}"))
	require.NoError(t, mergePatch(t, operator, e, "spec: {abort: true}"))
	s.await(t, e, "status.abortedBy", "operator")
	require.Equal(t, "tester", field(e, "status.requestedBy"))
	require.NoError(t, s.client.Delete(t.Context(), e))
	s.requireTrail(t, "traced", "Created tester", "SuspendRequested tester", "AbortRequested operator", "Deleted admin")
	s.awaitEvent(t, e, "AbortRequested")

	policy := s.create(t, "DatabasePolicy", "ledger", "engine: mysql, selector: {matchLabels: {app: ledger}}")
	require.NoError(t, mergePatch(t, operator, policy, "spec: {chaos: {allow: true, fourEyes: true, maxDuration: 5m}}"))
	s.requireTrail(t, "ledger", "Created admin", "Changed operator")

	e = s.create(t, "ChaosExperiment", "halted", suspended)
	config := s.create(t, "MooringConfig", "mooring", "chaos: {halt: true}")
	s.await(t, config, "status.haltedBy", "admin")
	s.await(t, e, "status.abortedBy", "automatic")
	require.NoError(t, s.client.Delete(t.Context(), config))
	s.requireTrail(t, "mooring", "Created admin", "HaltRequested admin", "Deleted admin")
}

func (s oldCluster) testFourEyes(t *testing.T) {
	s.create(t, "ChaosTemplate", "frozen",
		"proves: x, expect: x, emergency: [x], experiment: {target: {role: replica}, duration: 1m, fault: {freeze: {}}}")
	w := resource(t, "ChaosWorkflow", "reviewed", "experiments: [{name: a, template: frozen, policy: ledger}], "+
		"steps: [{name: look, approval: {question: OK}}, {name: rest, pause: 1h}, {name: go, run: [a]}]")
	tester := s.as(t, "tester")
	require.NoError(t, tester.Create(t.Context(), w))
	require.NoError(t, mergePatch(t, tester, w, "spec: {approved: [look]}"))
	s.await(t, w, "status.approvals.look", "tester")
	eventually(t, "the step waits for another user", func() bool {
		require.NoError(t, s.client.Get(t.Context(), client.ObjectKeyFromObject(w), w))
		require.NotEqual(t, "Failed", phase(w), field(w, "status"))
		return strings.Contains(fmt.Sprint(field(w, "status.conditions")), `"tester" is the requester`)
	})
	require.NoError(t, mergePatch(t, s.client, w, "spec: {reapproved: [look]}"))
	s.await(t, w, "status.progress", "1/3")
	require.NoError(t, tester.Delete(t.Context(), w))
	s.requireTrail(t, "reviewed", "Created tester", "Approved tester", "Approved admin", "Deleted tester")
}

func (s oldCluster) testAutomaticResizes(t *testing.T) {
	const denied = "only the controller can mark a resize as automatic"
	operator := s.as(t, "operator")
	z := resource(t, "InstanceResize", "automatic", growth)
	z.SetLabels(map[string]string{"mooring.dev/autoscale": "grow"})
	z.SetOwnerReferences([]metav1.OwnerReference{
		{APIVersion: mooringAPI, Kind: "DatabasePolicy", Name: "orders", UID: "p", Controller: new(true)},
	})
	require.ErrorContains(t, operator.Create(t.Context(), z), denied)
	owners, err := json.Marshal(z.GetOwnerReferences())
	require.NoError(t, err)
	manual := s.create(t, "InstanceResize", "manual", growth)
	require.ErrorContains(t, mergePatch(t, operator, manual, fmt.Sprintf("metadata: {ownerReferences: %s}", owners)), denied)

	require.NoError(t, s.as(t, "system:serviceaccount:mooring-system:mooring-controller").Create(t.Context(), z))
	s.await(t, z, "status.requestedBy", "automatic")
	require.Len(t, z.GetOwnerReferences(), 1)
	require.NoError(t, mergePatch(t, operator, z, "spec: {abort: true}"))
	require.NoError(t, operator.Delete(t.Context(), z))
	require.NoError(t, operator.Delete(t.Context(), manual))
}
