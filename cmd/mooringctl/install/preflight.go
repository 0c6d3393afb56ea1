package install

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilversion "k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/version"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// serverVersion is the first request of every command, so it also finds connection problems.
func (c *Cluster) serverVersion(ctx context.Context) (*utilversion.Version, error) {
	data, err := c.clientset.Discovery().RESTClient().Get().AbsPath("/version").DoRaw(ctx)
	if err != nil {
		return nil, c.apiError("read the Kubernetes version from "+c.host, err)
	}
	var info version.Info
	if err := json.Unmarshal(data, &info); err == nil {
		if v, err := utilversion.ParseGeneric(info.GitVersion); err == nil {
			return v, nil
		}
	}
	return nil, fmt.Errorf("%s is not a Kubernetes API server; check the server address in your kubeconfig", c.host)
}

// access is a set of verbs on the kind and namespace of an object.
type access struct {
	target *object
	verbs  []string
}

func need(target *object, verbs ...string) access { return access{target: target, verbs: verbs} }

// detectionAccess returns the permissions that detect needs.
func detectionAccess(namespace string) []access {
	return []access{
		need(reference("apps/v1", "DaemonSet", "", ""), "list"),
		need(reference("apps/v1", "Deployment", "", ""), "list"),
		need(reference(rbacV1, "Role", "", ""), "list"),
		need(reference("v1", "Secret", namespace, ""), "get"),
	}
}

// checkAccess returns one error that lists the missing permissions.
func (c *Cluster) checkAccess(ctx context.Context, needed []access) error {
	everything := authorizationv1.ResourceAttributes{Verb: "*", Group: "*", Resource: "*"}
	if ok, err := c.allowed(ctx, everything); ok || err != nil {
		return err
	}

	var missing []string
	checked := map[authorizationv1.ResourceAttributes]bool{}
	for _, a := range needed {
		kind := a.target.GroupVersionKind()
		mapping, err := c.client.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if meta.IsNoMatchError(err) {
			continue
		}
		if err != nil {
			return c.apiError("discover "+kind.Kind, err)
		}

		var denied []string
		for _, verb := range a.verbs {
			attributes := authorizationv1.ResourceAttributes{
				Verb: verb, Group: kind.Group, Resource: mapping.Resource.Resource,
				Namespace: a.target.GetNamespace(),
			}
			if checked[attributes] {
				continue
			}

			checked[attributes] = true
			if ok, err := c.allowed(ctx, attributes); err != nil {
				return err
			} else if !ok {
				denied = append(denied, verb)
			}
		}

		if denied != nil {
			resource := mapping.Resource.Resource
			if namespace := a.target.GetNamespace(); namespace != "" {
				resource += " in " + namespace
			}
			missing = append(missing, strings.Join(denied, "/")+" "+resource)
		}
	}

	if missing == nil {
		return nil
	}

	return fmt.Errorf("you lack these permissions, so nothing was changed: %s; run the command again as a user with "+
		"the cluster-admin role", abbreviate(missing))
}

func (c *Cluster) allowed(ctx context.Context, attributes authorizationv1.ResourceAttributes) (bool, error) {
	review := &authorizationv1.SelfSubjectAccessReview{}
	review.Spec.ResourceAttributes = &attributes
	review, err := c.clientset.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	if err != nil {
		return false, c.apiError("check your permissions", err)
	}
	return review.Status.Allowed, nil
}

// abbreviate joins the first items of a list.
func abbreviate(items []string) string {
	const limit = 5
	return units.Abbreviate(items, limit)
}

// checkKinds rejects components whose API the cluster does not serve.
func (c *Cluster) checkKinds(objects []*object) error {
	remedies := map[string]string{
		"monitoring.coreos.com": "install the Prometheus Operator or omit --monitoring",
		"cert-manager.io":       "install cert-manager or omit --cert-manager",
		"policy":                "omit --pod-security-policy",
	}
	for _, o := range objects {
		kind := o.GroupVersionKind()
		_, err := c.client.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if meta.IsNoMatchError(err) {
			remedy, known := remedies[kind.Group]
			if !known {
				remedy = "enable this API in the API server"
			}
			return fmt.Errorf("the cluster does not serve %s (%s), so nothing was changed; %s",
				kind.Kind, kind.GroupVersion(), remedy)
		}

		if err != nil {
			return c.apiError("discover "+kind.Kind, err)
		}
	}
	return nil
}

// checkPrerequisites verifies that the objects that the user must provide for newly requested options exist. Without
// them the new controller pods could not start.
func (c *Cluster) checkPrerequisites(ctx context.Context, installed, wanted settings) error {
	type prerequisite struct {
		option string
		object *object
	}
	prerequisites := []prerequisite{
		{optExtender, reference("v1", "Secret", wanted.namespace, extenderSecret)},
		{optBucket, reference("v1", "Secret", wanted.namespace, bucketSecret)},
		{optVolume, reference("v1", "PersistentVolumeClaim", wanted.namespace, wanted.options[optVolume])},
	}
	for _, namespace := range wanted.list(optPodKill) {
		if namespace != wanted.namespace && !slices.Contains(installed.list(optPodKill), namespace) {
			prerequisites = append(prerequisites, prerequisite{optPodKill, reference("v1", kindNamespace, "", namespace)})
		}
	}

	for _, p := range prerequisites {
		if !wanted.has(p.option) || wanted.options[p.option] == installed.options[p.option] {
			continue
		}

		live, err := c.get(ctx, p.object)
		if err != nil {
			return err
		}
		if live == nil {
			name := describe(p.object)
			if namespace := p.object.GetNamespace(); namespace != "" {
				name += " in namespace " + namespace
			}
			return fmt.Errorf("--%s requires %s, so nothing was changed; create it, then run the command again", p.option, name)
		}
	}
	return nil
}

// checkNodeFaults rejects node faults in a cluster with Talos nodes. Talos grants no container the capability SYS_BOOT,
// so their agents could not start.
func (c *Cluster) checkNodeFaults(ctx context.Context, wanted settings) error {
	if !wanted.has(optNodeFaults) {
		return nil
	}
	nodes, err := c.clientset.CoreV1().Nodes().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return c.apiError("list the nodes", err)
	}
	return checkBootCapability(nodes.Items)
}

func checkBootCapability(nodes []corev1.Node) error {
	for _, node := range nodes {
		if strings.HasPrefix(node.Status.NodeInfo.OSImage, "Talos") {
			return fmt.Errorf(`node %s runs Talos, which forbids the capability SYS_BOOT that --%s needs, so nothing was `+
				`changed; specify --%[2]s=""`, node.Name, optNodeFaults)
		}
	}
	return nil
}
