package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/matchconditions"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/cel/environment"
	"sigs.k8s.io/yaml"
)

// allows says what a policy of base/guard.yaml says to somebody with these rights who creates an
// object, or changes old to it.
func allows(t *testing.T, policy, right, old, now string) bool {
	t.Helper()
	read := func(metadata string) runtime.Object {
		if metadata == "" {
			return nil
		}
		o := map[string]any{}
		require.NoError(t, yaml.Unmarshal([]byte("{apiVersion: mooring.dev/v1alpha1, kind: ChaosExperiment, "+metadata+"}"), &o))
		return &unstructured.Unstructured{Object: o}
	}
	var conditions, rules []cel.ExpressionAccessor
	spec := find[*admissionregistrationv1.ValidatingAdmissionPolicy](t, kustomize(t, "base"), "ValidatingAdmissionPolicy "+policy).Spec
	for _, c := range spec.MatchConditions {
		conditions = append(conditions, &matchconditions.MatchCondition{Name: c.Name, Expression: c.Expression})
	}

	for _, v := range spec.Validations {
		rules = append(rules, &matchconditions.MatchCondition{Name: v.Message, Expression: v.Expression})
	}

	operation := admission.Create
	if old != "" {
		operation = admission.Update
	}

	kind := schema.GroupVersionKind{Group: "mooring.dev", Version: "v1alpha1", Kind: "ChaosExperiment"}
	request, err := admission.NewVersionedAttributes(admission.NewAttributesRecord(read(now), read(old), kind, "shop", "x",
		kind.GroupVersion().WithResource("chaosexperiments"), "", operation, nil, false,
		&user.DefaultInfo{Name: "mallory", Groups: []string{"dev", "all"}}), kind, nil)
	require.NoError(t, err)
	may := authorizer.AuthorizerFunc(func(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		asked := a.GetVerb() + " " + a.GetResource() + "/" + a.GetSubresource()
		if a.GetNamespace() != "shop" {
			asked += " in " + a.GetNamespace()
		}
		if slices.Contains(strings.Split(right, ", "), asked) {
			return authorizer.DecisionAllow, "", nil
		}
		return authorizer.DecisionDeny, "", nil
	})
	holds := func(all []cel.ExpressionAccessor) bool {
		result := matchconditions.NewMatcher(
			cel.NewConditionCompiler(environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())).CompileCondition(all,
				cel.OptionalVariableDeclarations{HasAuthorizer: true}, environment.NewExpressions),
			nil, "policy", "validate", policy).Match(t.Context(), request, nil, may)
		require.NoError(t, result.Error)
		return result.Matches
	}
	return !holds(conditions) || holds(rules)
}

func TestOnlyTheControllerMakesAnExperimentBelongToAWorkflow(t *testing.T) {
	const (
		creator    = "create chaosexperiments/"
		controller = "patch chaosexperiments/status"
	)
	const (
		free  = "metadata: {namespace: shop}"
		owned = "metadata: {namespace: shop, ownerReferences: [{kind: ChaosWorkflow, uid: w}]}"
	)
	const disguised = "metadata: {namespace: shop, ownerReferences: [{kind: ConfigMap, uid: w}]}"
	for name, c := range map[string]struct {
		right, old, now string
		want            bool
	}{
		"somebody creates one":                             {creator, "", free, true},
		"somebody creates one that belongs to a workflow":  {creator, "", owned, false},
		"somebody gives one to a workflow":                 {creator, free, owned, false},
		"somebody does so in two steps":                    {creator, disguised, owned, false},
		"somebody aborts one of a workflow":                {creator, owned, owned, true},
		"an operator of yours creates one that belongs it": {creator, "", disguised, true},
		"the controller creates one for a workflow":        {controller, "", owned, true},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, allows(t, "mooring-owners", c.right, c.old, c.now)) })
	}
}

func TestResumeRequiresCreatePermission(t *testing.T) {
	const (
		suspended = "metadata: {namespace: shop}, spec: {suspend: true}"
		released  = "metadata: {namespace: shop}, spec: {}"
	)
	require.True(t, allows(t, "mooring-experiments", "create chaosexperiments/", suspended, released))
	require.False(t, allows(t, "mooring-experiments", "", suspended, released))
	require.True(t, allows(t, "mooring-experiments", "", suspended, suspended))
}

func TestPodKillRequiresDeletePermission(t *testing.T) {
	const (
		kill   = "metadata: {namespace: shop}, spec: {fault: {podKill: {}}}"
		freeze = "metadata: {namespace: shop}, spec: {fault: {freeze: {}}}"
	)
	require.False(t, allows(t, "mooring-faults", "create chaosexperiments/", "", kill))
	require.True(t, allows(t, "mooring-faults", "create chaosexperiments/", "", freeze))
	require.True(t, allows(t, "mooring-faults", "delete pods/", "", kill))
	require.True(t, allows(t, "mooring-faults", "patch chaosexperiments/status", "", kill), "the controller creates what was asked for")
}

func TestPeerSelectionRequiresListPermission(t *testing.T) {
	const (
		breaks = "create chaosexperiments/"
		lists  = "create chaosexperiments/, list pods/ in web"
	)
	for _, c := range []struct{ policy, spec string }{{"mooring-faults", "%s"}, {"mooring-drills", "{experiment: %s}"}} {
		from := func(namespace string) string {
			return "metadata: {namespace: shop}, spec: " +
				fmt.Sprintf(c.spec, "{fault: {networkDelay: {delay: 1s, peerNamespace: "+namespace+"}}}")
		}
		require.False(t, allows(t, c.policy, breaks, "", from("web")))
		require.True(t, allows(t, c.policy, lists, "", from("web")))
		require.True(t, allows(t, c.policy, breaks, "", from("shop")))
	}
}

func TestADrillTakesTheRightsOfItsExperiments(t *testing.T) {
	const meta = "metadata: {namespace: shop}, "
	const (
		nightly = meta + "spec: {experiment: {fault: {freeze: {}}}}"
		kills   = meta + "spec: {experiment: {fault: {podKill: {}}}}"
	)
	const (
		waits    = meta + "spec: {steps: [{name: look}]}"
		approved = meta + "spec: {steps: [{name: look}], approved: [look]}"
	)
	const (
		breaks  = "create chaosexperiments/"
		deletes = "create chaosexperiments/, delete pods/"
	)
	for name, c := range map[string]struct {
		rights, old, now string
		want             bool
	}{
		"a schedule":                        {breaks, "", nightly, true},
		"a schedule without the right":      {"", "", nightly, false},
		"pods are deleted":                  {deletes, "", kills, true},
		"pods are deleted by a stranger":    {breaks, "", kills, false},
		"a schedule comes to delete pods":   {breaks, nightly, kills, false},
		"a step is approved":                {breaks, waits, approved, true},
		"a step is approved by a stranger":  {"", waits, approved, false},
		"a label is changed":                {"", kills, kills, true},
		"a schedule is suspended":           {"", kills, meta + "spec: {suspend: true, experiment: {fault: {podKill: {}}}}", true},
		"a workflow is aborted":             {"", waits, meta + "spec: {steps: [{name: look}], abort: true}", true},
		"a suspended schedule is let go on": {"", meta + "spec: {suspend: true}", meta + "spec: {}", false},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, allows(t, "mooring-drills", c.rights, c.old, c.now)) })
	}
}

func TestWorkflowRequiresItsDeclaredRights(t *testing.T) {
	const breaks = "create chaosexperiments/"
	for _, spec := range []string{"{rights: %s}", "{workflow: {rights: %s}}"} {
		may := func(has, rights string) bool {
			return allows(t, "mooring-drills", breaks+has, "", "metadata: {namespace: shop}, spec: "+fmt.Sprintf(spec, rights))
		}
		require.True(t, may("", "{deletePods: false}"))
		require.False(t, may("", "{deletePods: true}"))
		require.True(t, may(", delete pods/", "{deletePods: true}"))
		require.False(t, may(", list pods/ in web", "{listPodsIn: [web, app]}"))
		require.True(t, may(", list pods/ in web, list pods/ in app", "{listPodsIn: [web, app]}"))
	}
}

func TestCanaryRequiresPermissionToGetItsSecret(t *testing.T) {
	const (
		create     = "create chaosexperiments/"
		experiment = "{fault: {freeze: {}}, canary: {secretRef: {name: login}}}"
	)
	const prefix = "metadata: {namespace: shop}, spec: "
	for spec, policy := range map[string]string{
		experiment:                                "mooring-faults",
		"{experiment: " + experiment + "}":        "mooring-drills",
		"{rights: {getSecrets: [a, b]}}":          "mooring-drills",
		"{workflow: {rights: {getSecrets: [a]}}}": "mooring-drills",
	} {
		require.False(t, allows(t, policy, create, "", prefix+spec), spec)
		require.True(t, allows(t, policy, create+", get secrets/", "", prefix+spec), spec)
	}
	require.True(t, allows(t, "mooring-faults", "patch chaosexperiments/status", "", prefix+experiment), "the controller")
}
