//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// A bank separates requesters from approvers. On 1.34 the API server verifies their names, and on 1.24 the controller.
func TestAccountability(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]string{"1.24": "1.24", "1.34": ""} {
		t.Run(name, func(t *testing.T) {
			testbed.Run(t, testbed.Options{Kubernetes: release}, func(b *testbed.Bed) {
				s := &bank{Bed: b, db: b.Redis("orders-0", testbed.Spec{Labels: map[string]string{"role": "primary"}})}
				s.maker = b.User("maker", "mooring-requester", "mooring-chaos")
				s.checker = b.User("checker", "mooring-approver")
				s.awaitWebhooks()
				b.Declare("ChaosTemplate", "frozen", `proves: x, expect: x, emergency: [x],
					experiment: {target: {role: primary}, duration: 1s, fault: {freeze: {}}}`)
				s.approvalCoversWhatWasApproved()
				s.restoredWorkDoesNotRun()
				s.blockedWebhookIsReported()
				s.namesSurviveARollingRestart()
			})
		})
	}
}

type bank struct {
	*testbed.Bed
	db             *testbed.Database
	maker, checker testbed.User
}

const (
	bankPolicy = "engine: redis, role: {label: role}, "
	bankFreeze = "target: {policy: orders, role: primary}, duration: 1s, fault: {freeze: {}}"
)

// awaitWebhooks also lifts the webhooks' timeouts, which a slow machine would exceed.
func (s *bank) awaitWebhooks() {
	for name := range strings.FieldsSeq(s.Kubectl("get", "mutatingwebhookconfigurations,validatingwebhookconfigurations", "-o", "name")) {
		s.Kubectl("patch", name, "--type=json", "-p", `[{"op": "add", "path": "/webhooks/-1/timeoutSeconds", "value": 20}]`)
	}
	s.Until("users are recorded", func() bool { return strings.Contains(s.Metrics(), "\nmooring_controller_users_recorded 1") })
}

func (s *bank) request(kind, name, spec string) {
	_, err := s.maker.Pipe(fmt.Sprintf("---\n{apiVersion: mooring.dev/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}}",
		kind, name, spec), "apply", "--validate=false", "-f", "-")
	require.NoError(s.T, err)
}

func (s *bank) denied(u testbed.User, object, patch, want string) {
	out, err := u.Try("patch", object, "--type=merge", "-p", patch)
	require.Error(s.T, err)
	require.Contains(s.T, out+err.Error(), want)
}

func (s *bank) awaitResize(name, condition string) {
	s.Eventually("resize "+name+": "+condition, func(c *assert.CollectT) {
		z := testbed.Get[v1alpha1.InstanceResize](s.Bed, name)
		assert.Equal(c, z.Generation, z.Status.ObservedGeneration)
		assert.Contains(c, fmt.Sprint(z.Status.Conditions), condition)
	})
}

func (s *bank) approvalCoversWhatWasApproved() {
	s.Policy("orders", bankPolicy+fmt.Sprintf(`chaos: {allow: true, maxAffected: 1, fourEyes: true}, resize: {fourEyes: true,
		changeWindows: {weekly: [{days: [%s], from: "01:00", to: "02:00"}]}}`, time.Now().UTC().AddDate(0, 0, 3).Weekday()))
	for _, u := range []testbed.User{s.maker, s.checker} {
		s.denied(u, "databasepolicy/orders", `{"spec": {"resize": null}}`, "forbidden")
	}
	s.maker.Kubectl("mooring", "resize", "--name=planned", "--policy=orders", "--cpu=1200m")
	s.awaitResize("planned", "window")
	s.checker.Kubectl("mooring", "resize", "approve", "planned", "orders-0")
	require.Equal(s.T, "checker", testbed.Get[v1alpha1.InstanceResize](s.Bed, "planned").Status.Targets[0].ApprovedBy)

	const now = `{"spec": {"ignoreWindows": true}}`
	s.denied(s.checker, "instanceresize/planned", now, "widens the request")
	s.maker.Kubectl("patch", "instanceresize/planned", "--type=merge", "-p", now)
	s.awaitResize("planned", "no known user has approved the current spec")
	s.maker.Kubectl("mooring", "resize", "approve", "planned")
	s.maker.Kubectl("patch", "instanceresize/planned", "--type=merge", "-p", s.falseApproval("planned"))
	s.awaitResize("planned", `"maker" is the requester`)
	s.Never("the maker alone starts the resize", 2*time.Second, func() bool { return s.db.Millicores() != 1000 })
	s.checker.Kubectl("mooring", "resize", "approve", "planned")
	s.awaitResize("planned", "Verified")
	require.EqualValues(s.T, 1200, s.db.Millicores())

	s.request("ChaosWorkflow", "reviewed", "experiments: [{name: a, template: frozen, policy: orders}], "+
		"steps: [{name: look, approval: {question: OK}}, {name: rest, pause: 1h}, {name: go, run: [a]}]")
	s.checker.Await("approv", "mooring", "chaos", "workflow", "approve", "reviewed")
	s.Until("the workflow continues", func() bool {
		return testbed.Get[v1alpha1.ChaosWorkflow](s.Bed, "reviewed").Status.Progress == "1/3"
	})
}

// falseApproval returns a patch that attributes the approvals of a resize to the checker.
func (s *bank) falseApproval(name string) string {
	for key := range testbed.Get[v1alpha1.InstanceResize](s.Bed, name).Annotations {
		if strings.HasPrefix(key, "users.mooring.dev/approved") {
			return fmt.Sprintf(`{"metadata": {"annotations": {%q: "checker"}}}`, key)
		}
	}
	require.FailNow(s.T, "the approval has no name")
	return ""
}

// restore recreates an object as backup tools do, without its status and UID.
func (s *bank) restore(object string) {
	var backup unstructured.Unstructured
	require.NoError(s.T, json.Unmarshal([]byte(s.Kubectl("get", object, "-o", "json")), &backup))
	s.Kubectl("delete", object)
	delete(backup.Object, "status")
	backup.SetUID("")
	backup.SetResourceVersion("")
	require.NoError(s.T, s.Client.Create(s.T.Context(), &backup))
	s.Admin().Await("Restored", "get", object, "-o", "jsonpath={.status.conditions[*].reason}")
}

func (s *bank) restoredWorkDoesNotRun() {
	s.Policy("orders", bankPolicy+"chaos: {allow: true, maxAffected: 1}")
	s.restore("chaosworkflow/reviewed")
	s.request("InstanceResize", "later", "target: {policy: orders}, resources: {cpu: 1500m}")
	s.awaitResize("later", "Verified")
	s.restore("instanceresize/planned")
	require.EqualValues(s.T, 1500, s.db.Millicores())

	runs := func(name string) {
		s.Until(name+" has run", func() bool {
			return testbed.Get[v1alpha1.ChaosExperiment](s.Bed, name).Status.Phase == v1alpha1.ExperimentRecovered
		})
	}
	s.request("ChaosExperiment", "drill", bankFreeze)
	runs("drill")
	s.restore("chaosexperiment/drill")
	require.Empty(s.T, testbed.Get[v1alpha1.ChaosExperiment](s.Bed, "drill").Status.Targets)
	s.maker.Kubectl("mooring", "chaos", "rerun", "drill", "--name=again")
	runs("again")
	s.maker.Kubectl("delete", "chaosexperiment/drill")
	s.request("ChaosExperiment", "drill", bankFreeze)
	runs("drill")
}

func (s *bank) blockedWebhookIsReported() {
	s.Policy("orders", bankPolicy+"resize: {fourEyes: true}")
	s.request("InstanceResize", "alone", "target: {policy: orders}, resources: {cpu: 2}, approved: [orders-0]")
	s.awaitResize("alone", `"maker" is the requester`)
	s.Admin().Await("orders", "mooring", "status", "--fail-on-problems")

	unblock := s.BlockPort(9757)
	defer unblock()

	s.denied(s.maker, "instanceresize/alone", s.falseApproval("alone"), "cannot name another user")
	s.checker.Kubectl("mooring", "resize", "approve", "alone")
	s.awaitResize("alone", "no known user has approved")
	s.checker.Kubectl("mooring", "resize", "abort", "alone")
	s.awaitResize("alone", "aborted")
	require.EqualValues(s.T, 1500, s.db.Millicores())
	s.Until("the controller notices", func() bool { return strings.Contains(s.Metrics(), "\nmooring_controller_users_recorded 0") })
	out, err := s.Admin().Try("mooring", "status", "--fail-on-problems")
	require.Error(s.T, err)
	require.Contains(s.T, out, "users are not recorded")
}
