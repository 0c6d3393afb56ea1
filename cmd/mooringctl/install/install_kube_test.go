//go:build kube

package install

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/mooring-dev/mooring/cmd/mooringctl/install/certs"
)

// The subtests share one server, because it takes several seconds to start.
func TestRealAPIServer(t *testing.T) {
	s := StartAPIServer(t)
	t.Run("rejected requests change nothing", s.testRejections)
	t.Run("reruns complete an interrupted installation", s.testInterruptedInstall)
	t.Run("reruns keep options and user changes", s.testRerun)
	t.Run("shows the diff of an upgrade", s.testDiff)
	t.Run("adopts the release's Kustomize installation", s.testAdoption)
	t.Run("adds the controller to agents", s.testAgentOnly)
	t.Run("reports an image that cannot be pulled", s.testImagePull)
	t.Run("renews certificates without a gap", s.testRenewal)
	t.Run("replaces expired certificates", s.testExpiredCertificates)
	t.Run("Helm", s.testHelm)
	t.Run("install cancels an unfinished uninstall", s.testUnfinishedUninstall)
	t.Run("a node that is down does not block the others", s.testNodeDown)
	t.Run("uninstall keeps user data until purged", s.testUninstall)
}

func (s *APIServer) grant(t *testing.T, user string, rules ...rbacv1.PolicyRule) {
	name := metav1.ObjectMeta{Name: user}
	require.NoError(t, s.client.Create(t.Context(), &rbacv1.ClusterRole{ObjectMeta: name, Rules: rules}))
	require.NoError(t, s.client.Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: name,
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: user},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: user}},
	}))
	c, _ := s.connect(t, asUser(user))
	eventually(t, "the role is active", func() bool {
		allowed, err := c.allowed(t.Context(), authorizationv1.ResourceAttributes{Verb: "get", Resource: "secrets"})
		return err == nil && allowed
	})
}

func (s *APIServer) testRejections(t *testing.T) {
	all := []string{"*"}
	s.grant(t, "reader", rbacv1.PolicyRule{APIGroups: all, Resources: all, Verbs: []string{"get", "list"}})
	s.grant(t, "writer", rbacv1.PolicyRule{
		APIGroups: all, Resources: all, Verbs: []string{"get", "list", "create", "update", "delete"},
	})
	s.run(t, "kubectl", "label", "namespace", "default", podSecurityLabel+"=baseline")
	admin := func(*rest.Config) {}
	for _, test := range []struct {
		user    func(*rest.Config)
		request Request
		want    string
	}{
		{asUser("stranger"), request(nil), "you lack these permissions, so nothing was changed: list daemonsets"},
		{asUser("reader"), request(nil), "create/update namespaces"},
		{asUser("writer"), request(nil), "attempting to grant RBAC permissions not currently held"},
		{func(c *rest.Config) {
			c.BearerToken = "expired"
			c.CertData = nil
			c.KeyData = nil
		}, request(nil), "rejected your credentials"},
		{admin, Request{Namespace: defaultNamespace, Version: "v1.0.0"}, "--registry is required"},
		{admin, request(map[string]string{optMonitoring: Enabled}), "install the Prometheus Operator"},
		{admin, request(map[string]string{optCertManager: Enabled}), "install cert-manager"},
		{admin, request(map[string]string{optExtender: Enabled}), "requires Secret/mooring-extender-tls"},
		{admin, request(map[string]string{optPodKill: "shop"}), "requires Namespace/shop"},
		{admin, Request{Namespace: "default", Registry: "r", Tag: "t"}, "enforces the Pod Security level baseline"},
	} {
		c, out := s.connect(t, test.user)
		_, err := c.Install(t.Context(), test.request)
		require.ErrorContains(t, err, test.want)
		require.Empty(t, out.String())
	}

	c, _ := s.connect(t, asUser("reader"))
	_, err := c.Uninstall(t.Context(), uninstallRequest())
	require.ErrorContains(t, err, "you lack these permissions")
	require.Empty(t, s.versions(t))
}

func (s *APIServer) testInterruptedInstall(t *testing.T) {
	s.uninstallAfter(t)
	// The first runs stop between the writes of the Secrets.
	for _, writes := range []int32{2, 1, 20, 15} {
		c, _ := s.connect(t, disconnectAfter(writes))
		_, err := c.Install(t.Context(), request(nil))
		require.ErrorIs(t, err, errDisconnected)
	}

	s.install(t, request(nil))
	want, err := Render(request(nil))
	require.NoError(t, err)
	names := []string{"Secret/" + agentSecret, "Secret/" + controllerSecret}
	for _, o := range want {
		names = append(names, describe(o))
	}

	require.ElementsMatch(t, names, slices.Collect(maps.Keys(s.versions(t))))
	require.NoError(t, s.identities(t).verify(time.Now()))
}

// requireNoChange runs an installation and requires that it writes nothing.
func (s *APIServer) requireNoChange(t *testing.T, r Request) string {
	t.Helper()
	before := s.versions(t)
	out := s.install(t, r)
	require.Contains(t, out, "No changes.\n")
	require.Equal(t, before, s.versions(t))
	return out
}

func (s *APIServer) testRerun(t *testing.T) {
	s.uninstallAfter(t)
	first := request(map[string]string{
		"webhook": Enabled, "page": Enabled, "dashboards": Enabled, optNodeFaults: "node-isolate",
		optPrometheus: "http://prometheus:8080", optPodKill: "default", optPullSecrets: "pull", optMetricsAuth: Enabled,
	})
	first.Tag = "custom"
	require.NotRegexp(t, "Renewing|keeps your changes", s.install(t, first))
	require.Equal(t, "No changes.\n", s.requireNoChange(t, first))
	noFlags := Request{Namespace: defaultNamespace, Version: first.Version}
	s.requireNoChange(t, noFlags)

	s.run(t, "kubectl", "-n", defaultNamespace, "patch", "daemonset", agentName, "--type=json", "-p",
		`[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--probe=off"}]`)
	s.run(t, "kubectl", "-n", defaultNamespace, "delete", "networkpolicy", controllerName)
	out := s.install(t, Request{
		Namespace: defaultNamespace, Version: "v1.1.0",
		Options: map[string]string{"webhook": "", optPodKill: "", "records": Enabled, optMetricsAuth: ""},
	})
	require.Contains(t, out, "DaemonSet/mooring-agent keeps your changes to: args\n")
	require.Contains(t, out, "RoleBinding/mooring-pod-kill in namespace default deleted\n")
	in, _ := s.detect(t)
	require.Equal(t, "registry.example.com/mooring-controller:v1.1.0", in.controllerImage)
	require.Equal(t, map[string]string{
		"page": Enabled, "dashboards": Enabled, "records": Enabled, optNodeFaults: "node-isolate",
		optPrometheus: "http://prometheus:8080", optPullSecrets: "pull", optUsers: Enabled, optTLSText: Enabled,
		optVerified: Enabled,
	}, enabledOptions(in.settings))
	require.Contains(t, in.agent.Spec.Template.Spec.Containers[0].Args, "--probe=off")
	require.NotContains(t, s.versions(t), "ValidatingWebhookConfiguration/mooring-webhook")
	require.NotContains(t, s.versions(t), "NetworkPolicy/mooring-controller")

	c, _ := s.connect(t)
	_, err := c.Install(t.Context(), Request{Namespace: "other", Registry: "r", Tag: "t"})
	require.ErrorContains(t, err, "--system-namespace mooring-system")
}

const userOverlay = `
namespace: mooring-system
resources: [release.yaml]
images:
- {name: mooring-agent, newName: bank.example.com/db/agent, newTag: old}
- {name: mooring-controller, newName: bank.example.com/db/controller, newTag: old}
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
- {name: mooring-agent-tls, type: kubernetes.io/tls, files: [agent/tls.crt, agent/tls.key, agent/ca.crt]}
- name: mooring-controller-tls
  type: kubernetes.io/tls
  files: [controller/tls.crt, controller/tls.key, controller/ca.crt]
patches:
- target: {kind: DaemonSet}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --probe=off}
    - {op: replace, path: /spec/template/spec/containers/0/resources/limits/memory, value: 1Gi}
    - {op: replace, path: /spec/template/spec/tolerations, value: [{key: db, operator: Exists}]}
    - {op: replace, path: /spec/template/spec/volumes/1/hostPath/path, value: /data/mooring}
- target: {kind: Deployment, name: mooring-controller}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--prometheus=http://thanos:9090"}
`

func (s *APIServer) testAdoption(t *testing.T) {
	s.write(t, "overlay/release.yaml", releaseYAML)
	dir := filepath.Dir(s.write(t, "overlay/kustomization.yaml", userOverlay))
	require.NoError(t, certs.Create(dir, certs.Options{
		AgentName: agentName, ControllerName: controllerName,
		Life: certificateLifetime, CALife: 10 * certificateLifetime, Now: time.Now(),
	}))
	s.run(t, "kubectl", "apply", "-k", dir)
	before, secrets := s.detect(t)

	upgrade := Request{Namespace: defaultNamespace, Version: "v1.0.0+build"}
	out := s.install(t, upgrade)
	require.Contains(t, out, "DaemonSet/mooring-agent keeps your changes to: args, path, resources, tolerations\n")
	after, secretsAfter := s.detect(t)
	require.Equal(t, secrets, secretsAfter)

	agent := &before.agent.Spec.Template.Spec.Containers[0]
	agent.Image = "bank.example.com/db/agent:v1.0.0_build"
	before.controller.Spec.Template.Spec.Containers[0].Image = "bank.example.com/db/controller:v1.0.0_build"
	require.Equal(t, before.agent.Spec, after.agent.Spec)
	require.Equal(t, before.controller.Spec, after.controller.Spec)
	s.requireNoChange(t, upgrade)

	s.nodes.takeCleanups()
	c, _ := s.connect(t)
	_, err := c.Uninstall(t.Context(), uninstallRequest())
	require.NoError(t, err)
	cleanup := s.nodes.takeCleanups()[0]
	require.Equal(t, "bank.example.com/db/agent:v1.0.0_build", cleanup.InitContainers[0].Image)
	require.Equal(t, []string{"uninstall", "--state-dir=/state/mooring"}, cleanup.InitContainers[0].Args)
	require.Equal(t, "/data", cleanup.Volumes[3].HostPath.Path)
	require.Contains(t, cleanup.Tolerations, corev1.Toleration{Key: "db", Operator: corev1.TolerationOpExists})
}

func (s *APIServer) testAgentOnly(t *testing.T) {
	s.uninstallAfter(t)
	s.install(t, request(map[string]string{optAgentOnly: Enabled}))
	s.requireNoChange(t, request(nil))
	require.NotContains(t, s.versions(t), "Deployment/"+controllerName)
	require.NotContains(t, s.versions(t), "Secret/"+agentSecret)

	require.NotContains(t, s.install(t, request(map[string]string{optAgentOnly: ""})), "keeps your changes")
	in, ids := s.detect(t)
	require.NotNil(t, in.controller)
	require.Contains(t, in.agent.Spec.Template.Spec.Containers[0].Args, "--listen=:9751")
	require.NoError(t, ids.verify(time.Now()))

	c, _ := s.connect(t)
	_, err := c.Install(t.Context(), request(map[string]string{optAgentOnly: Enabled}))
	require.ErrorContains(t, err, "--agent-only cannot be changed while the controller is installed")
}

func (s *APIServer) testImagePull(t *testing.T) {
	s.uninstallAfter(t)
	s.nodes.setUnpullable("registry.example.com/mooring-agent:v1.0.0")
	c, _ := s.connect(t)
	_, err := c.Install(t.Context(), request(nil))
	require.NoError(t, err)
	require.EqualError(t, c.WaitReady(t.Context(), defaultNamespace, testTimeout),
		"node node1 cannot pull the image registry.example.com/mooring-agent:v1.0.0 (ErrImagePull: not found); "+
			"check --registry and --tag, push the image, or specify --image-pull-secret, then run the command again")

	c.pullGrace = time.Hour
	err = c.WaitReady(t.Context(), defaultNamespace, 0)
	require.ErrorAs(t, err, &TimeoutError{})
	require.ErrorContains(t, err, "mooring-agent (0 of 2 nodes ready; node node1: ErrImagePull: not found)")

	s.nodes.setUnpullable("")
	require.Contains(t, s.install(t, request(nil)), "deleted to retry its image pull")
}

// issueAt replaces the certificates with ones that were issued at the given time.
func (s *APIServer) issueAt(t *testing.T, at time.Time) {
	c, _ := s.connect(t)
	for _, name := range []string{agentSecret, controllerSecret} {
		require.NoError(t, c.remove(t.Context(), reference("v1", "Secret", defaultNamespace, name)))
	}
	_, err := c.ensureCertificates(t.Context(), defaultNamespace, at)
	require.NoError(t, err)
}

func (s *APIServer) testRenewal(t *testing.T) {
	s.uninstallAfter(t)
	now := time.Now()
	const writes = 6 // the pending Secret twice, and each of the others twice
	for interruptAfter := range int32(writes) {
		s.issueAt(t, now.Add(-350*24*time.Hour))
		old := s.identities(t)
		c, _ := s.connect(t, disconnectAfter(interruptAfter))
		require.ErrorIs(t, c.InstallCertificates(t.Context(), request(nil)), errDisconnected)
		interrupted := s.identities(t)
		require.NoError(t, interrupted.verify(now))

		c, out := s.connect(t)
		require.NoError(t, c.InstallCertificates(t.Context(), request(nil)))
		renewed := s.identities(t)
		require.NoError(t, renewed.verify(now.Add(300*24*time.Hour)))
		require.NoError(t, old[0].verify(renewed[1], now), "an agent that still has its old certificate")
		require.NoError(t, old[1].verify(renewed[0], now), "a controller that still has its old certificate")
		// No certificate changes until both sides have had time to read the new CA.
		replaced := !interrupted[0].chain()[0].Equal(old[0].chain()[0])
		require.Equal(t, !replaced, strings.Contains(out.String(), "to trust the new CA"))
		if replaced {
			require.NoError(t, renewed[0].verify(interrupted[1], now))
			require.NoError(t, renewed[1].verify(interrupted[0], now))
		}
	}
	require.NotContains(t, s.versions(t), "Secret/"+pendingSecret)
}

func (s *APIServer) testExpiredCertificates(t *testing.T) {
	s.uninstallAfter(t)
	s.issueAt(t, time.Now().Add(-400*24*time.Hour))
	c, out := s.connect(t)
	require.NoError(t, c.InstallCertificates(t.Context(), request(nil)))
	require.NoError(t, s.identities(t).verify(time.Now()))
	require.NotContains(t, out.String(), "Waiting")

	s.issueAt(t, time.Now().Add(-400*24*time.Hour))
	annotate := []string{"-n", defaultNamespace, "annotate", "secret", agentSecret}
	s.run(t, "kubectl", append(annotate, "cert-manager.io/certificate-name=theirs")...)
	require.ErrorContains(t, c.InstallCertificates(t.Context(), request(nil)), "certificates from another issuer")
	s.run(t, "kubectl", append(annotate, "cert-manager.io/certificate-name-")...)
}

func (s *APIServer) testHelm(t *testing.T) {
	helm := func(verb string, args ...string) []string {
		return append([]string{verb, "mooring", "../../../deploy/helm/mooring", "-n", defaultNamespace}, args...)
	}
	s.run(t, "helm", helm("install", "--create-namespace", "--set", "registry=registry.example.com")...)
	generated := s.identities(t)
	require.NoError(t, generated.verify(time.Now().Add(9*certificateLifetime)))
	require.Equal(t, []string{agentName, controllerName}, slices.Concat(
		generated[0].chain()[0].DNSNames, generated[1].chain()[0].DNSNames))
	s.run(t, "helm", helm("upgrade", "--reset-then-reuse-values", "--set", "tag=next")...)
	for i, id := range s.identities(t) {
		require.Equal(t, generated[i].secret.Data, id.secret.Data)
	}

	c, out := s.connect(t)
	_, err := c.Install(t.Context(), request(nil))
	require.ErrorContains(t, err, "managed by Helm (release mooring in namespace mooring-system), so nothing was changed; "+
		"use `helm upgrade mooring")
	_, err = c.Uninstall(t.Context(), uninstallRequest())
	require.ErrorContains(t, err, "use `helm uninstall mooring -n mooring-system`")
	require.Empty(t, out.String())

	// This is the next step that the message gives.
	s.run(t, "helm", "uninstall", "mooring", "-n", defaultNamespace)
	s.nodes.takeCleanups()
	r := uninstallRequest()
	r.Registry = "registry.example.com"
	_, err = c.Uninstall(t.Context(), r)
	require.NoError(t, err)
	require.Len(t, s.nodes.takeCleanups(), len(nodeNames))
	require.NotContains(t, s.versions(t), "Secret/"+agentSecret)

	// Users of the release created the Secrets themselves, and did not set tls.mode.
	s.uninstallAfter(t)
	s.issueAt(t, time.Now())
	existing := s.identities(t)
	s.run(t, "helm", helm("install")...)
	s.run(t, "helm", "uninstall", "mooring", "-n", defaultNamespace)
	require.Equal(t, existing, s.identities(t))
}
