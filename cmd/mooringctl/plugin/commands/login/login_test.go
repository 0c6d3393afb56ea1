package login_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// cluster has the policy orders, and a controller that answers a check with checked.
type cluster struct {
	*plugintest.Cluster
	t       *testing.T
	checked query.Login
}

func newCluster(t *testing.T, engine v1alpha1.Engine, objects ...client.Object) *cluster {
	c := &cluster{t: t, checked: query.Login{Members: 2}}
	for _, name := range []string{"probe", "heartbeat", "plans", "audit"} {
		c.checked.Features = append(c.checked.Features, query.LoginFeature{Name: name})
	}

	answer := func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		err := w.Create(ctx, o, opts...)
		if q, ok := o.(*v1alpha1.DiagnosticQuery); ok && err == nil {
			q.Status.Reply, err = query.Seal(q.Spec.PublicKey, c.checked)
		}
		return err
	}

	policy := plugintest.Policy()
	policy.Spec.Engine = engine
	c.Cluster = plugintest.NewCluster(t, interceptor.Funcs{Create: answer}, append(objects, policy)...)
	return c
}

func (c *cluster) login(flags string) (script, messages string) {
	c.t.Helper()
	script, messages, err := c.Run(c.t.Context(), strings.Fields("login orders "+flags)...)
	require.NoError(c.t, err)
	return script, messages
}

func (c *cluster) secret(key string) string { return c.value("orders-probe", key) }

func (c *cluster) canary(key string) string { return c.value("orders-canary", key) }

func (c *cluster) value(name, key string) string {
	var secret corev1.Secret
	require.NoError(c.t, c.Get(c.t.Context(), client.ObjectKey{Namespace: "shop", Name: name}, &secret))
	return string(secret.Data[key])
}

func ownSecret(user string) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders-probe"},
		Data:       map[string][]byte{"username": []byte(user), "password": []byte("it's mine")},
	}
}

func TestEachEngineGetsOnlyTheNamedFeatures(t *testing.T) {
	for _, engine := range []v1alpha1.Engine{"postgresql", "mysql", "percona", "mariadb", "tidb", "mongodb", "redis", "valkey"} {
		c := newCluster(t, engine)
		script, _ := c.login("")
		require.NotRegexp(t, `choose.one\b[^,]|mooring\.(heartbeat|accounts|explain)|canary|\+acl|-- (check|feature|missing):`,
			script, engine)
		require.NotContains(t, script, "your password", engine)
		masks := engine == "tidb" || engine == "mongodb"
		require.Equal(t, masks, strings.Contains(script, c.secret("password")), engine)

		script, _ = c.login("--features Audit,canary")
		require.Contains(t, script, "mooring_canary", engine)
		require.NotContains(t, script, c.secret("password"), "a password that works is not printed again")
		require.Equal(t, masks, strings.Contains(script, c.canary("password")), engine)
	}
}

func TestALaterScriptKeepsToTheNamedDatabases(t *testing.T) {
	c := newCluster(t, "mysql")
	c.login("--features plans --databases shop")

	c.checked.Features[2].Missing = []query.MissingGrant{{Database: "payroll", Statement: "GRANT payroll"}}
	script, _ := c.login("")
	require.Empty(t, script)

	c.checked.Features[2].Missing[0].Database = "shop"
	script, _ = c.login("")
	require.Contains(t, script, "CURSOR FOR SELECT 'shop';")
	require.Contains(t, script, "SHOW TABLES FROM `shop`", "a misspelled name stops the script")

	script, _ = c.login("--databases *")
	require.Contains(t, script, "information_schema.SCHEMATA")
}

func TestAnUnfinishedRotationKeepsThePasswordThatWorks(t *testing.T) {
	c := newCluster(t, "tidb")
	c.login("")
	first := c.secret("password")
	c.login("--rotate")
	second := c.secret("password")

	c.checked.OnPreviousPassword = []string{"orders-1"}
	script, _ := c.login("--rotate")
	require.Contains(t, script, second)
	require.Equal(t, first, c.secret("previous-password"))

	c.checked.OnPreviousPassword = nil
	c.login("--rotate")
	require.Equal(t, second, c.secret("previous-password"))
}

func TestAUsersPasswordIsNeverPrinted(t *testing.T) {
	c := newCluster(t, "mysql", ownSecret("mooring"))
	script, messages := c.login("--features audit")
	require.NotContains(t, script+messages, "mine")
	require.NotContains(t, script, "IDENTIFIED")
	require.Equal(t, "it's mine", c.secret("password"))

	_, _, err := newCluster(t, "mysql", ownSecret("root")).Run(t.Context(), "login", "orders")
	require.ErrorContains(t, err, `is the account "root"`)
}

func TestRotatingAStoredPasswordKeepsItForOtherPolicies(t *testing.T) {
	c := newCluster(t, "tidb", ownSecret("mooring"))
	script, _ := c.login("--rotate")
	require.Contains(t, script, c.secret("password"))
	require.Equal(t, "it's mine", c.secret("previous-password"))
}

func TestInvalidRequestsChangeNothing(t *testing.T) {
	for _, c := range []struct {
		engine  v1alpha1.Engine
		flags   string
		message string
	}{
		{"mysql", "--features plan", `unknown feature "plan"`},
		{"redis", "--features plans", "does not support the feature plans"},
		{"oceanbase", "", "no script for oceanbase"},
		{"mysql", "--features plans --databases a';DROP", "invalid name"},
		{"mysql", "--features plans --databases mysql", "system database"},
		{"mysql", "--databases shop", "requires the feature plans"},
		{"mysql", "--features plans --trust owner", "--trust requires"},
		{"mysql", "--ca-file login_test.go", "no certificate"},
		{"mysql", "--check --rotate", "cannot be combined"},
		{"mysql", "--remove --dry-run", "cannot be combined"},
		{"mysql", "--engine mysql", "requires --remove"},
		{"mysql", "--check", "has no login"},
		{"mysql", "-o json", "requires --check or --dry-run"},
	} {
		cluster := newCluster(t, c.engine)
		out, _, err := cluster.Run(t.Context(), strings.Fields("login orders "+c.flags)...)
		require.ErrorContains(t, err, c.message, c.flags)
		require.Empty(t, out)

		var secrets corev1.SecretList
		require.NoError(t, cluster.List(t.Context(), &secrets))
		require.Empty(t, secrets.Items, c.flags)
	}
}

func TestAMissingGrantKeepsTheSpacesOfItsNames(t *testing.T) {
	const grant = `GRANT USAGE ON SCHEMA "two  spaces" TO mooring_planner;`
	c := newCluster(t, "postgresql")
	c.login("--features plans")

	c.checked.Features[2].Missing = []query.MissingGrant{{Statement: grant}}
	_, messages := c.login("")
	require.Contains(t, messages, grant)
}

func TestABusyAgentIsNoReasonToPrintThePassword(t *testing.T) {
	c := newCluster(t, "mysql")
	c.login("--features audit")
	c.checked.Failures = []query.LoginFailure{{Reason: "try again in a minute", Members: []string{"orders-0"}, Busy: true}}

	script, messages := c.login("")
	require.Empty(t, script)
	require.Contains(t, messages, "Not checked on orders-0: try again")

	_, _, err := c.Run(t.Context(), "login", "orders", "--check")
	require.ErrorContains(t, err, "check again in a minute")

	script, _ = c.login("--features plans")
	require.NotEmpty(t, script)
}

func TestALaterCanaryGetsTheCAOfTheProbe(t *testing.T) {
	ca, _, err := certutil.GenerateSelfSignedCertKey("orders", nil, nil)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(file, ca, 0o600))

	c := newCluster(t, "postgresql")
	c.login("--ca-file " + file)
	c.login("--features canary")
	require.Equal(t, string(ca), c.canary("ca.crt"))
}

func TestTheCanaryGetsTheCAOfAKnownOperator(t *testing.T) {
	ca, key, err := certutil.GenerateSelfSignedCertKey("orders", nil, nil)
	require.NoError(t, err)
	renewed, _, err := certutil.GenerateSelfSignedCertKey("orders", nil, nil)
	require.NoError(t, err)

	labels := map[string]string{"cnpg.io/cluster": "main", "cnpg.io/podRole": "instance"}
	c := newCluster(t, "postgresql", &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main-1", Labels: labels}})
	_, messages := c.login("--features canary")
	require.Contains(t, messages, "accepts any certificate")

	source := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main-ca"},
		Data:       map[string][]byte{"ca.crt": slices.Concat(ca, key), "ca.key": key},
	}
	require.NoError(t, c.Create(t.Context(), source))
	c.login("--features canary")
	require.Equal(t, string(ca), c.canary("ca.crt"))

	source.Data["ca.crt"] = renewed
	require.NoError(t, c.Update(t.Context(), source))
	c.login("--features canary")
	require.Equal(t, string(renewed), c.canary("ca.crt"))

	file := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(file, ca, 0o600))
	c.login("--ca-file " + file)
	c.login("--features canary")
	require.Equal(t, string(ca), c.canary("ca.crt"), "the user's choice wins")
}

func TestARotationCoversTheCanary(t *testing.T) {
	c := newCluster(t, "tidb")
	c.login("--features canary")
	first := c.canary("password")

	script, _ := c.login("--rotate")
	second := c.canary("password")
	require.NotEqual(t, first, second)
	require.Contains(t, script, second)

	c.checked.OnPreviousPassword = []string{"orders-0"}
	for _, flags := range []string{"", "--rotate"} {
		script, _ = c.login(flags)
		require.Contains(t, script, second, "the first script has not run")
	}

	c.checked.OnPreviousPassword = nil
	script, _ = c.login("")
	require.Empty(t, script)
}

// remaining returns the names of all Secrets, Roles and RoleBindings.
func (c *cluster) remaining() (names []string) {
	for _, list := range []client.ObjectList{&corev1.SecretList{}, &rbacv1.RoleList{}, &rbacv1.RoleBindingList{}} {
		require.NoError(c.t, c.List(c.t.Context(), list))
		items, err := meta.ExtractList(list)
		require.NoError(c.t, err)

		for _, item := range items {
			names = append(names, item.(client.Object).GetName())
		}
	}
	return names
}

func TestRemoveUndoesALogin(t *testing.T) {
	c := newCluster(t, "mysql")
	c.login("--features plans,canary --databases shop")

	script, _ := c.login("--remove")
	require.Contains(t, script, "DROP USER IF EXISTS")
	require.Empty(t, c.remaining())

	policy := plugintest.Policy()
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(policy), policy))
	require.Nil(t, policy.Spec.Probe)
	require.Empty(t, policy.Annotations)

	again, _ := c.login("--remove")
	require.Equal(t, script, again, "the first script can have gone to a replica")
}

func TestRemoveWorksAfterThePolicyIsDeleted(t *testing.T) {
	c := newCluster(t, "redis")
	c.login("--features canary")
	require.NoError(t, c.Delete(t.Context(), plugintest.Policy()))

	_, _, err := c.Run(t.Context(), "login", "orders", "--remove")
	require.ErrorContains(t, err, "add --engine")

	script, _ := c.login("--remove --engine redis")
	require.Contains(t, script, "ACL DELUSER")
	require.Empty(t, c.remaining())
}

func TestRemoveKeepsWhatOthersNeed(t *testing.T) {
	c := newCluster(t, "mysql", ownSecret("mooring"))
	c.login("")
	c.login("--remove")
	require.Equal(t, []string{"orders-probe"}, c.remaining(), "a Secret with the user's password")

	other := plugintest.Policy()
	other.Name = "cards"
	other.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "orders-probe"}}
	c = newCluster(t, "mysql", other)
	c.login("")
	c.login("--remove")
	require.Len(t, c.remaining(), 3, "the Secret of another policy, and its access")
}
