package plugin

import (
	"context"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// AddSystemNamespaceFlag adds --system-namespace.
func (c *Client) AddSystemNamespaceFlag(to *pflag.FlagSet) {
	to.StringVar(&c.SystemNamespace, "system-namespace", "mooring-system", "namespace in which Mooring runs, if it cannot be detected")
	c.namespaceFlag = to.Lookup("system-namespace")
}

// FindSystemNamespace sets SystemNamespace to the namespace of the installation, unless the user specified one. If it
// finds none, the default stays, and the command's own requests report the cause.
func (c *Client) FindSystemNamespace(ctx context.Context, s *Session) {
	if c.namespaceFlag == nil || c.namespaceFlag.Changed {
		return
	}
	c.namespaceFlag = nil
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if found := installedNamespace(ctx, s, c.SystemNamespace); found != "" {
		c.SystemNamespace = found
	} else {
		c.namespaceAssumed = true
	}
}

func installedNamespace(ctx context.Context, s *Session, usual string) string {
	const agent = "mooring-agent"
	// A tenant can name a DaemonSet like the agents', but cannot write this binding. Every user who can install
	// Mooring can read it, so the installer never follows a tenant's object.
	var binding rbacv1.ClusterRoleBinding
	if err := s.Get(ctx, client.ObjectKey{Name: agent}, &binding); !apierrors.IsForbidden(err) {
		if len(binding.Subjects) == 0 {
			return ""
		}
		return binding.Subjects[0].Namespace
	}

	for _, namespace := range []string{usual, "", s.Namespace} {
		var sets appsv1.DaemonSetList
		err := s.List(ctx, &sets, client.InNamespace(namespace), client.MatchingLabels{"app.kubernetes.io/name": agent})
		if err == nil && len(sets.Items) == 1 {
			return sets.Items[0].Namespace
		}
	}
	return ""
}

// NamespaceHint returns a suffix for errors if FindSystemNamespace has failed, or "".
func (c *Client) NamespaceHint() string {
	if !c.namespaceAssumed {
		return ""
	}
	return "; if Mooring does not run in " + c.SystemNamespace + ", set --system-namespace"
}
