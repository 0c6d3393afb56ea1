package celrules

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/matchconditions"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/cel/environment"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/deploy"
)

// policy is a compiled ValidatingAdmissionPolicy.
type policy struct {
	rules                   []registrationv1.NamedRuleWithOperations
	conditions, validations matchconditions.Matcher
}

var loadPolicies = sync.OnceValues(func() ([]policy, error) {
	text, err := fs.ReadFile(deploy.Manifests(), "base/guard.yaml")
	if err != nil {
		return nil, err
	}
	compiler := cel.NewConditionCompiler(environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()))
	var policies []policy
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		var p registrationv1.ValidatingAdmissionPolicy
		if err := yaml.Unmarshal([]byte(document), &p); err != nil {
			return nil, err
		}
		if p.Kind != "ValidatingAdmissionPolicy" {
			continue
		}
		compile := func(expressions []cel.ExpressionAccessor) matchconditions.Matcher {
			variables := cel.OptionalVariableDeclarations{HasAuthorizer: true}
			compiled := compiler.CompileCondition(expressions, variables, environment.StoredExpressions)
			return matchconditions.NewMatcher(compiled, nil, "policy", "validate", p.Name)
		}
		// A matcher returns the name of the first expression that is false, so the message serves as the name.
		var conditions, validations []cel.ExpressionAccessor
		for _, c := range p.Spec.MatchConditions {
			conditions = append(conditions, &matchconditions.MatchCondition{Name: c.Name, Expression: c.Expression})
		}
		for _, v := range p.Spec.Validations {
			validations = append(validations, &matchconditions.MatchCondition{Name: v.Message, Expression: v.Expression})
		}
		policies = append(policies, policy{p.Spec.MatchConstraints.ResourceRules, compile(conditions), compile(validations)})
	}
	return policies, nil
})

func (p policy) covers(q *admissionv1.AdmissionRequest) bool {
	return slices.ContainsFunc(p.rules, func(r registrationv1.NamedRuleWithOperations) bool {
		return slices.Contains(r.Resources, q.Resource.Resource) &&
			slices.Contains(r.Operations, registrationv1.OperationType(q.Operation))
	})
}

// denial returns the message of the first policy that denies a request, or "". old is nil for a new object.
func (e *Enforcer) denial(ctx context.Context, q *admissionv1.AdmissionRequest, r, old *resource) (string, error) {
	policies, err := loadPolicies()
	if err != nil {
		return "", fmt.Errorf("load the admission policies: %w", err)
	}

	var objects [2]runtime.Object
	for i, r := range []*resource{r, old} {
		if r != nil {
			o := &unstructured.Unstructured{}
			if err := utiljson.Unmarshal([]byte(encode(r)), &o.Object); err != nil {
				return "", err
			}
			objects[i] = o
		}
	}

	kind := schema.GroupVersionKind(q.Kind)
	attributes, err := admission.NewVersionedAttributes(admission.NewAttributesRecord(
		objects[0], objects[1], kind, q.Namespace, q.Name, schema.GroupVersionResource(q.Resource), "",
		admission.Operation(q.Operation), nil, false, &user.DefaultInfo{Name: q.UserInfo.Username, Groups: q.UserInfo.Groups}), kind, nil)
	if err != nil {
		return "", err
	}

	// CEL reports a failed access review as a missing permission, which would end a workflow instead of retrying it.
	var reviewErr error
	access := authorizer.AuthorizerFunc(func(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		allowed, err := e.kube.Allows(ctx, q.UserInfo, authorizationv1.ResourceAttributes{
			Namespace: a.GetNamespace(), Verb: a.GetVerb(), Group: a.GetAPIGroup(), Resource: a.GetResource(),
			Subresource: a.GetSubresource(), Name: a.GetName(),
		})
		if err != nil {
			reviewErr = err
		}
		if allowed {
			return authorizer.DecisionAllow, "", nil
		}
		return authorizer.DecisionNoOpinion, "", err
	})
	for _, p := range policies {
		if !p.covers(q) {
			continue
		}

		result := p.conditions.Match(ctx, attributes, nil, access)
		if result.Matches {
			result = p.validations.Match(ctx, attributes, nil, access)
			if result.FailedConditionName != "" {
				return result.FailedConditionName, reviewErr
			}
		}
		if result.Error != nil {
			return "", result.Error
		}
	}
	return "", nil
}
