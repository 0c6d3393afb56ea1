package testbed

import (
	"fmt"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// User runs kubectl with one person's credentials, by default in the namespace "default".
type User struct {
	bed        *Bed
	Kubeconfig string
}

// Admin returns the cluster's administrator.
func (b *Bed) Admin() User { return User{b, b.API.Kubeconfig} }

// User returns a user who has only some ClusterRoles, in the namespace "default".
func (b *Bed) User(name string, roles ...string) User {
	for _, role := range roles {
		b.Kubectl("create", "rolebinding", name+"-"+role, "--clusterrole", role, "--user", name)
	}
	kubeconfig, err := b.API.Login(name)
	b.check(err)
	return User{b, kubeconfig}
}

// Try runs kubectl, or the plugin if the first argument is "mooring". It returns the combined output.
func (u User) Try(args ...string) (string, error) { return u.Pipe("", args...) }

// Pipe is Try with standard input.
func (u User) Pipe(input string, args ...string) (string, error) {
	program := rig.Kubernetes(u.bed.options.Kubernetes, "kubectl")
	if args[0] == "mooring" {
		program = u.bed.Bin + "/kubectl-mooring"
		args = args[1:]
	}
	cmd := u.bed.API.Command(u.bed.T.Context(), program, args...)
	cmd.Env = append(cmd.Env, "KUBECONFIG="+u.Kubeconfig)
	cmd.Stdin = strings.NewReader(input)
	return rig.Run(cmd)
}

// Kubectl is Try for a command that must succeed.
func (u User) Kubectl(args ...string) string {
	u.bed.T.Helper()
	out, err := u.Try(args...)
	u.bed.check(err)
	return out
}

// Await repeats a command until it succeeds and its output matches a regular expression.
func (u User) Await(pattern string, args ...string) (out string) {
	u.bed.T.Helper()
	u.bed.Eventually(fmt.Sprintf("kubectl %s shows %s", strings.Join(args, " "), pattern), func(c *assert.CollectT) {
		var err error
		out, err = u.Try(args...)
		require.NoError(c, err)
		assert.Regexp(c, pattern, out)
	})
	return out
}

// Kubectl runs kubectl as the administrator.
func (b *Bed) Kubectl(args ...string) string {
	b.T.Helper()
	return b.Admin().Kubectl(args...)
}

// Apply applies manifests. Tabs count as spaces, so that YAML in flow style can be indented like Go.
func (b *Bed) Apply(manifests string) {
	b.T.Helper()
	_, err := b.Admin().Pipe("---\n"+strings.ReplaceAll(manifests, "\t", " "), "apply", "--server-side", "-f", "-")
	b.check(err)
}

// Declare applies one of Mooring's resources. spec is the content of a YAML mapping in flow style.
func (b *Bed) Declare(kind, name, spec string) {
	b.T.Helper()
	b.Apply(fmt.Sprintf("{apiVersion: mooring.dev/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}}", kind, name, spec))
}

// Policy applies a DatabasePolicy for the pods NAME-0, NAME-1 and so on, and waits until they are ready.
func (b *Bed) Policy(name, spec string) {
	b.T.Helper()
	b.Declare("DatabasePolicy", name, "selector: {matchLabels: {app: "+name+"}}, "+spec)
	b.Eventually("policy "+name+" is ready", func(c *assert.CollectT) {
		policy := Get[v1alpha1.DatabasePolicy](b, name)
		assert.Equal(c, policy.Generation, policy.Status.ObservedGeneration)
		assert.Len(c, b.Pods("default", "app", name), int(policy.Status.Ready), "%+v", policy.Status)
	})
}

// Probe lets the agent log in as a database user, and returns the field for Policy that enables the login.
func (b *Bed) Probe(user string) string {
	b.T.Helper()
	b.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: {username: %s, password: any}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: %[1]s},
	rules: [{apiGroups: [""], resources: [secrets], resourceNames: [%[1]s], verbs: [get]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: %[1]s}, roleRef: {kind: Role, name: %[1]s},
	subjects: [{kind: ServiceAccount, namespace: mooring-system, name: mooring-agent}]}`, "probe-"+user, user))
	return "probe: {secretRef: {name: probe-" + user + "}}"
}

// Get returns an object of the cluster or the namespace "default", or an empty one if it does not exist.
// It is much cheaper than kubectl.
func Get[T any, P interface {
	*T
	client.Object
}](b *Bed, name string) P {
	object := P(new(T))
	assert.NoError(b.T, client.IgnoreNotFound(b.Client.Get(b.T.Context(), client.ObjectKey{Namespace: "default", Name: name}, object)))
	return object
}

// Events returns the messages of all events with a reason, one per line.
func (b *Bed) Events(reason string) (messages string) {
	var list corev1.EventList
	assert.NoError(b.T, b.Client.List(b.T.Context(), &list, client.MatchingFields{"reason": reason}))
	for _, event := range list.Items {
		messages += event.Message + "\n"
	}
	return messages
}
