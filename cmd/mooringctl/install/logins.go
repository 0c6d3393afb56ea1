package install

import (
	"context"
	"fmt"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// leaveLogins lists the logins, whose accounts only a database's administrator can drop. A purge also revokes the
// access to their Secrets, which would pass to any user who creates the namespace again.
func (c *Cluster) leaveLogins(ctx context.Context, r UninstallRequest) error {
	granted, err := c.loginSecrets(ctx, r)
	if err != nil {
		return err
	}
	policies, err := c.list(ctx, mooringAPI, "DatabasePolicy")
	if err != nil {
		return err
	}

	remaining := describeLogins(policies, granted)
	if len(remaining) > 0 {
		c.printf("These logins remain, with their accounts in the databases:")
	}
	for _, login := range remaining {
		c.printf("  %s", login)
	}
	return nil
}

// loginSecrets returns the Secrets that the agents or the canary may read. For a purge, it deletes those bindings.
func (c *Cluster) loginSecrets(ctx context.Context, r UninstallRequest) (granted []types.NamespacedName, _ error) {
	var bindings rbacv1.RoleBindingList
	err := c.client.List(ctx, &bindings)
	if apierrors.IsForbidden(err) {
		c.printf("Warning: you may not list RoleBindings, so the access of the agents and the canary to the Secrets of logins remains.")
		return nil, nil
	}
	if err != nil {
		return nil, c.apiError("list RoleBinding objects", err)
	}

	for _, binding := range bindings.Items {
		if !bindsOnlyLoginReaders(&binding, r.Namespace) {
			continue
		}

		role, err := getTyped[rbacv1.Role](ctx, c, binding.Namespace, binding.RoleRef.Name)
		if err != nil {
			return nil, err
		}
		secrets := grantedSecrets(role)
		for _, name := range secrets {
			granted = append(granted, types.NamespacedName{Namespace: binding.Namespace, Name: name})
		}

		if !r.Purge || len(secrets) == 0 {
			continue
		}

		err = c.remove(ctx, reference(rbacV1, "RoleBinding", binding.Namespace, binding.Name))
		if err != nil {
			return nil, err
		}
	}
	return granted, nil
}

func bindsOnlyLoginReaders(binding *rbacv1.RoleBinding, systemNamespace string) bool {
	isOther := func(s rbacv1.Subject) bool {
		return s.Kind != rbacv1.ServiceAccountKind || s.Namespace != systemNamespace || s.Name != agentName && s.Name != canaryName
	}
	return binding.RoleRef.Kind == "Role" && !belongsToMooring(binding) && len(binding.Subjects) > 0 &&
		!slices.ContainsFunc(binding.Subjects, isOther)
}

func grantedSecrets(role *rbacv1.Role) (names []string) {
	if role == nil {
		return nil
	}

	for _, rule := range role.Rules {
		if slices.Contains(rule.Resources, "secrets") {
			names = append(names, rule.ResourceNames...)
		}
	}
	return names
}

// describeLogins returns a line for each login, with a command that also works after a purge has deleted its policy.
func describeLogins(policies []*object, granted []types.NamespacedName) (lines []string) {
	described := map[types.NamespacedName]bool{}
	for _, policy := range policies {
		if child(policy.Object, "spec")["probe"] == nil {
			continue
		}

		name := policy.GetName()
		namespace := policy.GetNamespace()
		engine, _, _ := unstructured.NestedString(policy.Object, "spec", "engine")
		line := fmt.Sprintf("%s/%s: to remove it, run `kubectl mooring login %[2]s -n %[1]s --remove --engine %[3]s`", namespace,
			name, engine)

		secret, _, _ := unstructured.NestedString(policy.Object, "spec", "probe", "secretRef", "name")
		if secret != "" && secret != name+"-probe" {
			line += ", and delete Secret " + secret
		}

		lines = append(lines, line)
		described[types.NamespacedName{Namespace: namespace, Name: secret}] = true
		described[types.NamespacedName{Namespace: namespace, Name: name + "-canary"}] = true
	}

	for _, secret := range granted {
		if !described[secret] {
			lines = append(lines, fmt.Sprintf("Secret %s, which has no policy: drop its account, and delete it", secret))
			described[secret] = true
		}
	}
	return lines
}
