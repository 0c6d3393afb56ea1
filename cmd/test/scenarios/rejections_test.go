//go:build scenario

package scenarios

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const shortFreeze = "fault: {freeze: {}}, duration: 5s"

// What cannot work is rejected with a reason, before anything is done.
func TestRejectionsGiveAReason(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]string{"1.24": "1.24", "1.34": ""} {
		t.Run(name, func(t *testing.T) {
			options := testbed.Options{Kubernetes: release, NoInstall: true, AgentFlags: []string{"--probe=off"}}
			testbed.Run(t, options, func(b *testbed.Bed) {
				controllerNamesWhatIsMissing(b)
				b.Install()
				controllerRejectsTargets(b)
				serverRejectsRequests(b)
				serverRejectsBadSpecs(b, release == "1.24")
			})
		})
	}
}

// A controller waits for an API server that does not answer, and then for its custom resources.
func controllerNamesWhatIsMissing(b *testbed.Bed) {
	const address = "127.0.0.1:19752"
	certs := filepath.Join(b.Dir, "certs")
	_, err := rig.Run(exec.Command(b.Bin+"/mooringctl", "certs", "--out", certs))
	require.NoError(b.T, err)
	require.NoError(b.T, b.API.Process.Freeze(b.T.Context()))
	defer b.API.Process.Thaw()
	cmd := exec.Command(b.Bin+"/mooring-controller", "--kubeconfig", b.API.Kubeconfig, "--tls-dir", certs+"/controller",
		"--metrics", address, "--namespace", "default", "--identity", "outside")
	controller, err := rig.Start("controller", filepath.Join(b.Dir, "logs", "outside.log"), cmd, nil)
	require.NoError(b.T, err)
	defer controller.Kill()
	awaitNotReady := func(reason string) {
		b.Eventually("/readyz names "+reason, func(c *assert.CollectT) {
			_, err := rig.Get(b.T.Context(), "http://"+address+"/readyz")
			assert.ErrorContains(c, err, reason)
		})
	}
	awaitNotReady("API server")
	require.NoError(b.T, b.API.Process.Thaw())
	awaitNotReady("ChaosExperiment")
}

// startOrders starts a primary with two replicas, whose policy allows faults.
func startOrders(b *testbed.Bed) []*testbed.Database {
	replica := testbed.Spec{Labels: map[string]string{"role": "replica"}}
	primary := b.Postgres("orders-0", testbed.Spec{Labels: map[string]string{"role": "primary"}})
	members := []*testbed.Database{
		primary, b.PostgresReplica("orders-1", primary, replica), b.PostgresReplica("orders-2", primary, replica),
	}
	b.Policy("orders", "engine: postgresql, role: {label: role}, chaos: {allow: true}")
	return members
}

func controllerRejectsTargets(b *testbed.Bed) {
	servers := append(startOrders(b), b.Redis("ledger-0", testbed.Spec{}))
	b.Policy("ledger", "engine: redis")
	b.StartPod("neighbor", "sleep infinity", testbed.Spec{})
	for reason, target := range map[string]string{
		"TooManyAffected": "policy: orders, role: replica, count: 2",
		"NoMatch":         "policy: orders, selector: {matchLabels: {app: nothing}}",
		"PodMissing":      "policy: orders, pods: [neighbor]",
		"NotAllowed":      "policy: ledger",
	} {
		name := strings.ToLower(reason)
		b.Declare("ChaosExperiment", name, "target: {"+target+"}, "+shortFreeze)
		b.Eventually("the experiment is rejected: "+reason, func(c *assert.CollectT) {
			status := testbed.Get[v1alpha1.ChaosExperiment](b, name).Status
			require.Equal(c, v1alpha1.ExperimentRefused, status.Phase)
			resolved := meta.FindStatusCondition(status.Conditions, v1alpha1.TargetsResolved)
			require.NotNil(c, resolved)
			assert.Equal(c, metav1.ConditionFalse, resolved.Status)
			assert.Equal(c, reason, resolved.Reason, resolved.Message)
		})
		for _, db := range servers {
			state, err := os.ReadFile(db.CgroupFile("freezer.state", "cgroup.events"))
			require.NoError(b.T, err)
			require.Regexp(b.T, "THAWED|frozen 0", string(state), db.Name)
		}
	}
}

// serverRejectsRequests checks the schema and the permissions. It changes an experiment of controllerRejectsTargets.
func serverRejectsRequests(b *testbed.Bed) {
	rejects := func(user testbed.User, message, kind, name, spec string) {
		out, err := user.Pipe(fmt.Sprintf("---\n{apiVersion: mooring.dev/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}}",
			kind, name, spec), "apply", "--validate=false", "-f", "-")
		assert.Error(b.T, err, spec)
		assert.Contains(b.T, out, message, spec)
	}
	const (
		kind   = "ChaosExperiment"
		orders = "target: {policy: orders}, "
	)
	admin := b.Admin()
	rejects(admin, "spec.duration: Required", kind, "x", orders+"fault: {freeze: {}}")
	rejects(admin, "spec.fault", kind, "x", orders+"fault: {freeze: {}, networkDelay: {delay: 1s}}, duration: 5s")
	rejects(admin, "spec.target.pods", kind, "x", "target: {policy: orders, pods: [other/orders-0]}, "+shortFreeze)
	rejects(admin, "cannot be changed", kind, "notallowed", "target: {policy: ledger}, fault: {freeze: {}}, duration: 30s")
	rejects(admin, `Unsupported value: "oracle"`, "DatabasePolicy", "x", "selector: {matchLabels: {a: b}}, engine: oracle")
	rejects(b.User("jane"), "forbidden", kind, "x", orders+shortFreeze)
}

// serverRejectsBadSpecs gives a real API server all that its libraries reject in the tests of deploy.
// Before Kubernetes 1.25, it drops unknown fields, and only kubectl rejects them.
func serverRejectsBadSpecs(b *testbed.Bed, dropsUnknownFields bool) {
	text, err := os.ReadFile("../../../deploy/testdata/refused.yaml")
	require.NoError(b.T, err)
	var all map[string][]struct {
		Is, Says, Name string
		Spec           map[string]any
	}
	require.NoError(b.T, yaml.UnmarshalStrict(text, &all))
	var judged int
	for kind, specs := range all {
		for _, bad := range specs {
			object := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": v1alpha1.GroupVersion().String(), "kind": kind,
				"metadata": map[string]any{"name": cmp.Or(bad.Name, "x"), "namespace": "default"}, "spec": bad.Spec,
			}}
			strict := client.FieldValidation(metav1.FieldValidationStrict)
			err := b.Client.Create(b.T.Context(), object.DeepCopy(), client.DryRunAll, strict)
			if dropsUnknownFields && (err == nil || !strings.Contains(err.Error(), bad.Says)) {
				err = validateWithKubectl(b, object)
			}
			assert.ErrorContains(b.T, err, bad.Says, "%s (%s)", bad.Is, kind)
			judged++
		}
	}
	require.GreaterOrEqual(b.T, judged, 100)
}

func validateWithKubectl(b *testbed.Bed, object *unstructured.Unstructured) error {
	text, err := yaml.Marshal(object)
	require.NoError(b.T, err)
	out, err := b.Admin().Pipe(string(text), "apply", "--dry-run=server", "-f", "-")
	if err != nil {
		// kubectl prints `(PARENT): unknown field "NAME"`, where the API server prints PARENT.NAME.
		return fmt.Errorf("%s\n%s", out, strings.ReplaceAll(out, `): unknown field "`, "."))
	}
	return nil
}
