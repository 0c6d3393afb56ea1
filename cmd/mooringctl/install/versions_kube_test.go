//go:build kube

package install

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// oldCluster is an API server of an earlier release with the real controller.
type oldCluster struct {
	*APIServer
	// version is such as "1.24". All versions have the same length, so they compare as strings.
	version string
	port    int
}

// forEachVersion runs a test against an empty cluster of each version in MOORING_TEST_KUBERNETES.
func forEachVersion(t *testing.T, test func(*testing.T, oldCluster)) {
	for version := range strings.FieldsSeq(cmp.Or(os.Getenv("MOORING_TEST_KUBERNETES"), "1.24")) {
		t.Run(version, func(t *testing.T) {
			flags := []string{"--disable-admission-plugins=ServiceAccount"}
			if version < "1.24" {
				flags = append(flags, "--insecure-port=0")
			}
			if version < "1.25" {
				flags = append(flags, "--enable-admission-plugins=PodSecurityPolicy")
			}
			test(t, oldCluster{startAPIServer(t, version, flags...), version, freePorts(t, 1)[0]})
		})
	}
}

// The same requests must get the same answers from every version. On 1.30, the API server gives them.
func TestOlderAPIServersWithTheCLI(t *testing.T) {
	forEachVersion(t, func(t *testing.T, s oldCluster) {
		stop := s.installWithController(t)
		s.requireNoChange(t, request(nil))
		t.Run("validation", s.testValidation)
		t.Run("status and events", s.testReconciliation)
		t.Run("permissions", s.testPermissions)
		t.Run("diagnostic queries", s.testQueries)
		t.Run("who did what", s.testTrail)
		t.Run("four eyes", s.testFourEyes)
		t.Run("automatic resizes", s.testAutomaticResizes)
		t.Run("secure metrics", s.testSecureMetrics)
		if s.version < "1.30" {
			s.testOutage(t, stop)
		} else {
			stop()
			t.Run("after a cluster upgrade", s.testClusterUpgrade)
		}
		s.purge(t)
	})
}

func TestOlderAPIServersWithHelmAndKustomize(t *testing.T) {
	forEachVersion(t, func(t *testing.T, s oldCluster) {
		t.Run("Helm", s.testOldHelm)
		t.Run("Kustomize", s.testOldKustomize)
	})
}

// ForEachOlderInstallation runs a test against a running installation on each version. It is exported for the CLI
// tests.
func ForEachOlderInstallation(t *testing.T, test func(t *testing.T, s *APIServer, webhook bool, stopController func())) {
	forEachVersion(t, func(t *testing.T, s oldCluster) {
		stop := s.installWithController(t)
		s.create(t, "DatabasePolicy", "orders", ordersPolicy)
		s.create(t, "ChaosExperiment", "waiting", suspended)
		test(t, s.APIServer, s.version < "1.30", stop)
	})
}

func (s oldCluster) installWithController(t *testing.T) (stop func()) {
	options := map[string]string{optDiskDelay: Enabled, optMetricsAuth: Enabled}
	if s.version < "1.25" {
		options["pod-security-policy"] = Enabled
	}

	c, out := s.connect(t)
	_, err := c.Install(t.Context(), request(options))
	require.NoError(t, err)
	require.NotContains(t, out.String(), "keeps your changes")
	if s.version < "1.30" {
		s.routeWebhook(t, s.port)
	}

	s.Apply(t, shopUsers)
	return s.startController(t, s.port)
}

const shopUsers = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: chaos, namespace: shop},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mooring-chaos},
 subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: tester}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: operator, namespace: shop},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mooring-operator},
 subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: operator}]}
`

// Specs that do not run by themselves.
const (
	freeze       = "target: {policy: orders}, duration: 1m, fault: {freeze: {}}"
	suspended    = "suspend: true, " + freeze
	yearly       = "schedule: 0 0 1 1 *, startingDeadline: 10s, experiment: {" + freeze + "}"
	pausedDrill  = "suspend: true, experiments: [{name: a, template: t, policy: orders}], steps: [{name: s, run: [a]}]"
	growth       = "target: {policy: orders}, resources: {memory: 2Gi}"
	ordersPolicy = "engine: postgresql, selector: {matchLabels: {app: orders}}"
)

func resource(t *testing.T, kind, name, spec string) *object {
	t.Helper()
	o := &object{}
	require.NoError(t, yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s}, spec: {%s}}",
		mooringAPI, kind, name, spec), o))
	if kind != "MooringConfig" && kind != "NodePool" {
		o.SetNamespace("shop")
	}
	return o
}

func (s oldCluster) create(t *testing.T, kind, name, spec string) *object {
	t.Helper()
	o := resource(t, kind, name, spec)
	require.NoError(t, s.client.Create(t.Context(), o))
	return o
}

func (s oldCluster) as(t *testing.T, user string) client.Client {
	c, _ := s.connect(t, asUser(user))
	return c.client
}

func mergePatch(t *testing.T, c client.Client, o *object, patch string) error {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(patch))
	require.NoError(t, err)
	return c.Patch(t.Context(), o.DeepCopy(), client.RawPatch(types.MergePatchType, data))
}

// await waits until a field has a value, and updates o.
func (s oldCluster) await(t *testing.T, o *object, path string, want any) {
	t.Helper()
	eventually(t, fmt.Sprint(describe(o), " has ", path, " ", want), func() bool {
		require.NoError(t, s.client.Get(t.Context(), client.ObjectKeyFromObject(o), o))
		return fmt.Sprint(field(o, path)) == fmt.Sprint(want)
	})
}

// field returns the value at a path. The path "reason" is that of the first condition.
func field(o *object, path string) any {
	if conditions := children(child(o.Object, "status"), "conditions"); path == "reason" && conditions != nil {
		return conditions[0]["reason"]
	}
	value, _, _ := unstructured.NestedFieldNoCopy(o.Object, strings.Split(path, ".")...)
	return value
}

func (s oldCluster) awaitEvent(t *testing.T, o *object, reason string) {
	t.Helper()
	eventually(t, describe(o)+" has the event "+reason, func() bool {
		var events corev1.EventList
		require.NoError(t, s.client.List(t.Context(), &events, client.InNamespace("shop")))
		return slices.ContainsFunc(events.Items, func(e corev1.Event) bool {
			return e.InvolvedObject.UID == o.GetUID() && e.Reason == reason
		})
	})
}

func (s oldCluster) testValidation(t *testing.T) {
	for _, dir := range []string{"examples", "scenarios"} {
		files, err := filepath.Glob("../../../deploy/" + dir + "/*.yaml")
		require.NoError(t, err)
		require.NotEmpty(t, files)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			o := &object{}
			require.NoError(t, yaml.Unmarshal(text, &o.Object))
			if o.GetAPIVersion() == mooringAPI {
				o.SetNamespace("shop")
				require.NoError(t, s.client.Create(t.Context(), o, client.DryRunAll), file)
			}
		}
	}

	for _, test := range []struct{ kind, spec, want string }{
		{"ChaosExperiment", strings.Replace(freeze, "1m", "25h", 1), "must be from 1s to 24h"},
		{"ChaosSchedule", yearly + `, windows: [{from: "02:00", to: "02:00"}]`, "spec.windows[0]"},
		{"ChaosWorkflow", strings.Replace(pausedDrill, "run: [a]", "run: [b]", 1), "spec: Invalid value"},
		{"InstanceResize", "target: {policy: orders}, resources: {memory: '1e999999999'}", "spec.resources"},
		{"DatabasePolicy", ordersPolicy + ", cores: Own", "spec: Invalid value"},
		{"NodePool", "nodeSelector: {}, cpu: {blue: 80, yellow: 70, red: 90}", "spec.cpu"},
		{"MooringConfig", "", "the name must be mooring"},
	} {
		err := s.client.Create(t.Context(), resource(t, test.kind, "invalid", test.spec))
		require.ErrorContains(t, err, test.want)
		require.True(t, apierrors.IsInvalid(err), err)
	}

	e := s.create(t, "ChaosExperiment", "immutable", suspended)
	require.ErrorContains(t, mergePatch(t, s.client, e, "spec: {duration: 2m}"), "the spec cannot be changed")
	require.NoError(t, mergePatch(t, s.client, e, "spec: {abort: true}"))
	require.True(t, apierrors.IsInvalid(mergePatch(t, s.client, e, "spec: {abort: false}")))
}

const forgedOwner = "metadata: {ownerReferences: [{apiVersion: " + mooringAPI + ", kind: ChaosWorkflow, name: w, uid: w}]}"

func (s oldCluster) testPermissions(t *testing.T) {
	tester := s.as(t, "tester")
	operator := s.as(t, "operator")
	e := resource(t, "ChaosExperiment", "guarded", suspended)
	// The API server activates role bindings and admission policies asynchronously.
	kill := strings.Replace(freeze, "freeze", "podKill", 1)
	eventually(t, "the permissions are enforced", func() bool {
		err := tester.Create(t.Context(), resource(t, "ChaosExperiment", "kill", kill), client.DryRunAll)
		return err != nil && strings.Contains(err.Error(), "podKill requires permission to delete pods")
	})
	require.NoError(t, tester.Create(t.Context(), e))
	require.ErrorContains(t, tester.Create(t.Context(), resource(t, "ChaosWorkflow", "rights",
		pausedDrill+", rights: {listPodsIn: [default]}")), "rights.listPodsIn requires permission")
	require.ErrorContains(t, mergePatch(t, tester, e, forgedOwner), "only the controller can set")
	require.ErrorContains(t, mergePatch(t, operator, e, "spec: {suspend: false}"), "removing spec.suspend starts")
	require.NoError(t, mergePatch(t, operator, e, "spec: {priority: 5}"))
	require.NoError(t, mergePatch(t, tester, e, "spec: {suspend: false}"))
	s.await(t, e, "status.phase", "Refused") // the policy allows no experiments
	require.EqualValues(t, 3, e.GetGeneration(), "the controller reverted a reviewed change")
}

func (s oldCluster) testReconciliation(t *testing.T) {
	s.await(t, s.create(t, "DatabasePolicy", "orders", ordersPolicy), "status.observedGeneration", 1)
	s.await(t, s.create(t, "NodePool", "core", "nodeSelector: {matchLabels: {a: b}}"), "status.observedGeneration", 1)
	e := s.create(t, "ChaosExperiment", "forbidden", freeze)
	s.await(t, e, "status.phase", "Refused")
	s.awaitEvent(t, e, fmt.Sprint(field(e, "reason")))

	schedule := s.create(t, "ChaosSchedule", "owner", yearly)
	s.await(t, schedule, "reason", "Waiting")
	run := resource(t, "ChaosExperiment", "run", suspended)
	run.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(schedule, schedule.GroupVersionKind())})
	require.NoError(t, s.as(t, "system:serviceaccount:mooring-system:mooring-controller").Create(t.Context(), run))
	s.await(t, run, "status.requestedBy", "ChaosSchedule owner of admin")
	if s.version < "1.30" {
		endpoints := reference("v1", "Endpoints", defaultNamespace, admissionName)
		s.await(t, endpoints, "subsets",
			fmt.Sprintf("[map[addresses:[map[ip:%s]] ports:[map[name:https port:%d protocol:TCP]]]]", controllerIP, s.port))
	}
}

func (s oldCluster) testOutage(t *testing.T, stop func()) {
	admitted := func(kind, name, spec string) *object {
		o := s.create(t, kind, name, spec)
		s.await(t, o, "status.admitted.generation", 1)
		return o
	}
	aborted := admitted("ChaosExperiment", "aborted", suspended)
	deleted := admitted("ChaosExperiment", "deleted", suspended)
	resumed := admitted("ChaosExperiment", "resumed", suspended)
	garbled := admitted("ChaosExperiment", "garbled", suspended)
	workflow := admitted("ChaosWorkflow", "drill", pausedDrill)
	schedule := admitted("ChaosSchedule", "yearly", yearly)
	resize := admitted("InstanceResize", "grow", growth)
	stop()

	for kind, spec := range map[string]string{
		"ChaosExperiment": freeze, "ChaosWorkflow": pausedDrill, "ChaosSchedule": yearly, "InstanceResize": growth,
		"DatabasePolicy": ordersPolicy, "NodePool": "nodeSelector: {}",
	} {
		require.ErrorContains(t, s.client.Create(t.Context(), resource(t, kind, "new", spec)), "failed calling webhook")
	}
	operator := s.as(t, "operator")
	config := s.create(t, "MooringConfig", "mooring", "chaos: {halt: true}")
	require.NoError(t, mergePatch(t, s.client, config, "spec: {chaos: {halt: false}}"))
	silent, err := net.Listen("tcp", s.usersAddress) // like a firewall, it never answers
	require.NoError(t, err)
	require.NoError(t, mergePatch(t, operator, aborted, "spec: {abort: true}"))
	require.NoError(t, silent.Close())
	require.NoError(t, mergePatch(t, s.client, workflow, "spec: {abort: true}"))
	require.NoError(t, operator.Delete(t.Context(), deleted))

	// The API server stores these changes, but they must have no effect.
	require.NoError(t, mergePatch(t, operator, resumed, "{spec: {suspend: false}, "+forgedOwner+"}"))
	require.NoError(t, mergePatch(t, operator, garbled, "spec: {duration: 9999999h}"))
	require.NoError(t, mergePatch(t, operator, resize, "spec: {abort: true, resources: {memory: '1e999999999'}}"))
	require.NoError(t, mergePatch(t, s.as(t, "tester"), schedule,
		"spec: {suspend: true, experiment: {fault: {freeze: null, podKill: {}}}}"))

	// Without the webhook, as during an installation, the API server also stores new invalid objects.
	c, _ := s.connect(t)
	configuration, err := c.get(t.Context(), admissionConfiguration())
	require.NoError(t, err)
	require.NoError(t, s.client.Delete(t.Context(), configuration))
	invalid := []*object{
		resource(t, "ChaosExperiment", "invalid", strings.Replace(freeze, "1m", "9999999h", 1)),
		resource(t, "ChaosWorkflow", "invalid", strings.Replace(pausedDrill, "run: [a]", "run: [b]", 1)),
		resource(t, "ChaosSchedule", "invalid", "schedule: '* * * * *'"),
		resource(t, "InstanceResize", "invalid", "target: {policy: orders}, resources: {memory: '1e999999999'}"),
		resource(t, "DatabasePolicy", "invalid", ordersPolicy+", cores: Own"),
		resource(t, "NodePool", "invalid", "nodeSelector: {}, cpu: {blue: 80, yellow: 70, red: 90}"),
	}
	for _, o := range invalid {
		eventually(t, describe(o)+" is stored", func() bool { return s.client.Create(t.Context(), o) == nil })
	}
	configuration.SetResourceVersion("")
	require.NoError(t, s.client.Create(t.Context(), configuration))

	defer s.startController(t, s.port)()
	s.await(t, aborted, "status.phase", "Aborted")
	require.Equal(t, "unknown user", field(aborted, "status.abortedBy"))
	s.requireTrail(t, "aborted", "AbortRequested unknown user")
	s.await(t, workflow, "status.phase", "Aborted")
	s.await(t, resumed, "status.admitted.generation", 3)
	require.Equal(t, true, field(resumed, "spec.suspend"))
	require.Equal(t, "Pending", phase(resumed))
	require.Empty(t, resumed.GetOwnerReferences())
	s.awaitEvent(t, resumed, "ChangeReverted")
	s.await(t, garbled, "spec.duration", "1m")
	s.await(t, resize, "spec.resources.memory", "2Gi")
	require.Equal(t, true, field(resize, "spec.abort"))
	s.await(t, schedule, "spec.experiment.fault", "map[freeze:map[]]")
	require.Equal(t, true, field(schedule, "spec.suspend"))
	for _, o := range invalid {
		s.await(t, o, "reason", "Invalid")
	}
}

func (s oldCluster) testClusterUpgrade(t *testing.T) {
	c, _ := s.connect(t)
	_, err := c.Install(t.Context(), request(map[string]string{optBefore130: Enabled}))
	require.NoError(t, err)
	require.Contains(t, s.versions(t), describe(admissionConfiguration()))
	out := s.install(t, request(nil))
	require.Regexp(t, `(?s)ValidatingAdmissionPolicyBinding/mooring-drills created.*/mooring-admission deleted`, out)
	require.NotContains(t, out, "keeps your changes")
	require.NotContains(t, s.versions(t), describe(admissionConfiguration()))
	eventually(t, "the API server enforces the rules", func() bool {
		return apierrors.IsInvalid(s.client.Create(t.Context(), resource(t, "MooringConfig", "x", ""), client.DryRunAll))
	})
}

// purge uninstalls Mooring while its controller is down.
func (s oldCluster) purge(t *testing.T) {
	r := uninstallRequest()
	r.Purge = true
	c, out := s.connect(t)
	_, err := c.Uninstall(t.Context(), r)
	require.NoError(t, err, out)
	require.Len(t, s.nodes.takeCleanups(), len(nodeNames))
	require.Empty(t, s.versions(t))
}

func (s oldCluster) testOldHelm(t *testing.T) {
	skipCRDs := s.version >= "1.25" && s.version <= "1.28"
	if skipCRDs {
		crds, err := renderCRDs()
		require.NoError(t, err)
		require.True(t, apierrors.IsInvalid(s.client.Create(t.Context(), crds[0].DeepCopy(), client.DryRunAll)))
		s.run(t, "kubectl", "apply", "-k", "../../../deploy/overlays/crds-before-1.30")
	}

	s.run(t, "helm", "install", "mooring", "../../../deploy/helm/mooring", "-n", defaultNamespace, "--create-namespace",
		"--set", fmt.Sprint("podSecurityPolicy=", s.version < "1.25"), fmt.Sprint("--skip-crds=", skipCRDs))
	if s.version < "1.30" {
		s.routeWebhook(t, s.port)
	}

	stop := s.startController(t, s.port)
	err := s.client.Create(t.Context(), resource(t, "MooringConfig", "invalid", ""))
	require.ErrorContains(t, err, "the name must be mooring")
	stop()
	s.run(t, "helm", "uninstall", "mooring", "-n", defaultNamespace)
}

// The kubectl of each version rejects the fields that its API server does not know.
func (s oldCluster) testOldKustomize(t *testing.T) {
	var components []string
	for _, c := range []string{"1.30", "1.30/controller", "1.21", "1.19"} {
		if s.version < c[:4] {
			components = append(components, "deploy/components/before-"+c)
		}
	}

	require.NoError(t, os.CopyFS(filepath.Join(s.Dir, "overlay/deploy"), os.DirFS("../../../deploy")))
	overlay := s.write(t, "overlay/kustomization.yaml",
		"resources: [deploy/base]\ncomponents: ["+strings.Join(components, ", ")+"]")
	manifests := filepath.Join(s.Dir, "overlay.yaml")
	s.run(t, "kubectl", "kustomize", filepath.Dir(overlay), "-o", manifests)
	out, err := exec.CommandContext(t.Context(), rig.Kubernetes(s.version, "kubectl"), "apply",
		"--kubeconfig", s.Kubeconfig, "--cache-dir", s.Dir, "-f", manifests).CombinedOutput()
	require.NoError(t, err, string(out))
}
