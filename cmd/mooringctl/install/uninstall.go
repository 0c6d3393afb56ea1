package install

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const helmUninstall = "`helm uninstall %s -n %s`, then run this command again with --registry to restore the nodes"

// UninstallRequest is what the user specified on the command line of uninstall.
type UninstallRequest struct {
	// Request selects the namespace and, optionally, another image for the node cleanup. Its options are not used.
	Request
	// Purge also deletes the CRDs, all custom resources and reports, the namespace, and the data on the nodes.
	Purge           bool
	SkipNodeCleanup bool
	Timeout         time.Duration
	// AcceptTemplateSizes continues although pods need, or may need, more memory than their templates allow.
	AcceptTemplateSizes bool
	// MeasureMemory asks all agents, and returns their answers by node. If it is nil, none has answered.
	MeasureMemory func(context.Context) map[string]NodeMemory
}

// Uninstall restores the nodes and then deletes Mooring. It reports whether it found anything to remove.
func (c *Cluster) Uninstall(ctx context.Context, r UninstallRequest) (found bool, err error) {
	deadline := time.Now().Add(r.Timeout)
	in, objects, err := c.planUninstall(ctx, r)
	if err != nil {
		return false, err
	}
	if in.has(optExtender) {
		c.printf("Warning: remove the Mooring extender from the configuration of kube-scheduler.")
	}
	if err := c.abortExperiments(ctx, in.controlsAgents()); err != nil {
		return false, err
	}
	restore := in.agentImage != "" && !r.SkipNodeCleanup
	if restore {
		if err := c.restoreNodes(ctx, in, r.Purge, deadline); err != nil {
			return false, withNextStep(err, "run the command again when all nodes are available, "+
				"or specify --skip-node-cleanup to leave the remaining nodes as they are")
		}
	}
	if err := c.removeWorkloads(ctx, r, deadline); err != nil {
		return false, withNextStep(err, "run the command again to continue")
	}
	if err := c.releaseExperiments(ctx); err != nil {
		return false, err
	}
	found = in.agentImage != ""
	for _, o := range slices.Backward(objects) {
		if kind := o.GetKind(); kind == kindNamespace || kind == kindCRD {
			continue
		}
		found = true
		if err := c.remove(ctx, o); err != nil {
			return false, err
		}
	}
	if found && !restore {
		c.printf("This run did not restore the nodes. On nodes that no previous run restored, CPU pinning remains until " +
			"the database containers restart. To restore them, run uninstall with --registry.")
	}

	err = c.leaveLogins(ctx, r)
	if err != nil {
		return false, err
	}
	if r.Purge && restore {
		if err := c.saveCleanup(ctx, r.Namespace, nil); err != nil {
			return false, err
		}
	}
	if r.Purge {
		purged, err := c.purge(ctx, objects, deadline)
		return found || purged, withNextStep(err, "check its finalizers, then run the command again")
	}
	if slices.ContainsFunc(objects, func(o *object) bool { return o.GetKind() == kindCRD }) {
		c.printf("Kept the CRDs, your custom resources and reports, and namespace %s. Policies and schedules become "+
			"active again if you reinstall. To delete all of these, run uninstall with --purge.", r.Namespace)
	}
	if restore {
		c.printf("Kept the history and the records on the nodes. To delete them, run uninstall with --purge.")
	}
	return found, nil
}

// controlsAgents reports whether a controller is running and an earlier uninstall has not stopped the agents.
func (in installation) controlsAgents() bool {
	return in.controller != nil && in.controller.Status.AvailableReplicas > 0 &&
		in.agent != nil && in.agent.Spec.Template.Spec.NodeSelector[stoppedLabel] == ""
}

// planUninstall runs all checks, and returns the installation and the live objects other than the workloads.
func (c *Cluster) planUninstall(ctx context.Context, r UninstallRequest) (in installation, objects []*object, err error) {
	if err := r.validate(); err != nil {
		return in, nil, err
	}
	server, err := c.serverVersion(ctx)
	if err != nil {
		return in, nil, err
	}
	adapted, err := adaptTo(server, nil)
	if err != nil {
		return in, nil, err
	}
	if err := c.checkAccess(ctx, detectionAccess(r.Namespace)); err != nil {
		return in, nil, err
	}

	in, err = c.detect(ctx, r.Namespace, helmUninstall)
	if err != nil {
		return in, nil, err
	}

	maps.Copy(in.options, adapted)
	candidates, err := uninstallCandidates(in)
	if err != nil {
		return in, nil, err
	}
	if err := c.checkAccess(ctx, uninstallAccess(r, candidates)); err != nil {
		return in, nil, err
	}
	if err := c.selectCleanupImage(ctx, r, &in); err != nil {
		return in, nil, err
	}
	if in.controlsAgents() {
		if err := c.checkNoResize(ctx); err != nil {
			return in, nil, err
		}
	}

	err = c.checkTemplateSizes(ctx, r, in)
	if err != nil {
		return in, nil, err
	}
	objects, err = c.installedObjects(ctx, r.Namespace, candidates)
	return in, objects, err
}

// selectCleanupImage leaves in.agentImage empty if there is no way to restore the nodes.
func (c *Cluster) selectCleanupImage(ctx context.Context, r UninstallRequest, in *installation) error {
	cleanup, err := getTyped[appsv1.DaemonSet](ctx, c, r.Namespace, cleanupName)
	if err != nil {
		return err
	}
	if cleanup != nil {
		in.agentImage = cleanup.Spec.Template.Spec.Containers[0].Image
		if !in.exists() {
			// A previous run has deleted the agents. Its cleanup pods have their node selector and pull secrets.
			in.cleanup = &cleanup.Spec.Template.Spec
		}
	}
	if in.agentImage == "" && r.Purge {
		in.cleanup, err = c.savedCleanup(ctx, r.Namespace)
		if err != nil {
			return err
		}
		if in.cleanup != nil {
			in.agentImage = in.cleanup.Containers[0].Image
		}
	}

	if r.Registry == "" && r.Tag == "" {
		return nil
	}
	selected, err := r.resolve(settings{agentImage: in.agentImage})
	if err != nil {
		return err
	}
	in.agentImage = selected.agentImage
	namespace, err := c.get(ctx, reference("v1", kindNamespace, "", r.Namespace))
	if err == nil && namespace == nil {
		return fmt.Errorf("namespace %s does not exist, so the node cleanup cannot run in it; create it or choose "+
			"another --system-namespace", r.Namespace)
	}
	return err
}

// uninstallCandidates returns every object that an installation can contain, except the workloads. It does not rely
// on the detected options, because an interrupted run has deleted the workloads that show them.
func uninstallCandidates(in installation) ([]*object, error) {
	all := settings{namespace: in.namespace, options: map[string]string{optPodKill: in.options[optPodKill]}}
	for _, o := range Options() {
		if o.Boolean && o.Name != optAgentOnly {
			all.options[o.Name] = Enabled
		}
	}

	old, err := render(all)
	if err != nil {
		return nil, err
	}

	// The cluster can have been upgraded since the installation.
	for _, o := range versionOptions {
		delete(all.options, o.name)
	}

	objects, err := render(all)
	for _, o := range old {
		if same := find(objects, o); same == nil {
			objects = append(objects, o)
		} else if in.has(optBefore121) {
			same.SetAPIVersion(o.GetAPIVersion())
		}
	}

	objects = slices.DeleteFunc(objects, func(o *object) bool {
		return o.GetKind() == "DaemonSet" || o.GetKind() == "Deployment"
	})
	return objects, err
}

// runtimeObjects are created by the controller.
func runtimeObjects(namespace string) []*object {
	return []*object{
		reference("coordination.k8s.io/v1", "Lease", namespace, controllerName),
		reference("discovery.k8s.io/v1", "EndpointSlice", namespace, "mooring-webhook"),
		reference("discovery.k8s.io/v1", "EndpointSlice", namespace, "mooring-users"),
		reference("discovery.k8s.io/v1", "EndpointSlice", namespace, "mooring-extender"),
	}
}

func topologyReference() *object {
	return reference("topology.node.k8s.io/v1alpha2", "NodeResourceTopology", "", "")
}

func uninstallAccess(r UninstallRequest, candidates []*object) []access {
	needed := []access{
		need(cleanupReference(r.Namespace), "get", "create", "update", "patch", "delete"),
		need(reference("apps/v1", "Deployment", r.Namespace, ""), "delete"),
		need(reference("v1", "Pod", r.Namespace, ""), "list", "delete"),
		need(reference("v1", "Secret", r.Namespace, ""), "delete"),
		need(reference(mooringAPI, "ChaosExperiment", "", ""), "list", "patch"),
		need(reference(mooringAPI, "ChaosWorkflow", "", ""), "list", "patch"),
		need(reference(mooringAPI, "InstanceResize", "", ""), "list"),
		need(reference(mooringAPI, "DatabasePolicy", "", ""), "list"),
		need(topologyReference(), "list", "delete"),
		need(reference("v1", kindNamespace, "", r.Namespace), "patch"),
	}
	if r.Purge {
		needed = append(needed, need(reference("v1", "ConfigMap", "", ""), "list", "delete"),
			need(reference("v1", "PersistentVolumeClaim", r.Namespace, ""), "list"))
	}

	for _, o := range slices.Concat(candidates, runtimeObjects(r.Namespace)) {
		if kind := o.GetKind(); r.Purge || kind != kindCRD && kind != kindNamespace {
			needed = append(needed, need(o, "delete"))
		}
		needed = append(needed, need(o, "get"))
	}
	return needed
}

// installedObjects returns the live objects that belong to Mooring, in the reverse order of deletion.
func (c *Cluster) installedObjects(ctx context.Context, namespace string, candidates []*object) ([]*object, error) {
	// The Secrets come first, so that they are deleted after the cert-manager objects that would recreate them.
	unlabeled, err := c.certificateSecrets(ctx, namespace)
	if err != nil {
		return nil, err
	}

	unlabeled = append(unlabeled, runtimeObjects(namespace)...)
	var objects []*object
	for i, o := range slices.Concat(unlabeled, candidates) {
		live, err := c.get(ctx, o)
		if err != nil {
			return nil, err
		}
		if live != nil && (i < len(unlabeled) || belongsToMooring(live) || live.GetKind() == kindCRD) {
			objects = append(objects, live)
		}
	}

	topology := topologyReference()
	topologies, err := c.list(ctx, topology.GetAPIVersion(), topology.GetKind(), client.MatchingLabels{partOfLabel: partOf})
	return append(objects, topologies...), err
}

// certificateSecrets omits certificates from the user's own issuer, which Mooring could not create again.
func (c *Cluster) certificateSecrets(ctx context.Context, namespace string) ([]*object, error) {
	ids, err := c.identities(ctx, namespace)
	if err != nil {
		return nil, err
	}

	secrets := []*object{reference("v1", "Secret", namespace, pendingSecret)}
	ca, err := c.get(ctx, reference("v1", "Secret", namespace, "mooring-ca"))
	if ca != nil && ca.GetAnnotations()["cert-manager.io/issuer-name"] == "mooring-self-signed" {
		secrets = append(secrets, ca)
	}

	for _, id := range ids {
		if !id.external() || id.secret.Annotations["cert-manager.io/issuer-name"] == "mooring-ca" {
			secrets = append(secrets, reference("v1", "Secret", namespace, id.secret.Name))
		}
	}
	return secrets, err
}

// removeWorkloads deletes the cleanup DaemonSet last: while it exists, a rerun checks that the nodes are restored.
func (c *Cluster) removeWorkloads(ctx context.Context, r UninstallRequest, deadline time.Time) error {
	workloads := []*object{
		reference("apps/v1", "Deployment", r.Namespace, canaryName),
		reference("apps/v1", "Deployment", r.Namespace, controllerName),
		reference("apps/v1", "DaemonSet", r.Namespace, agentName),
		cleanupReference(r.Namespace),
	}
	for _, o := range workloads {
		if err := c.remove(ctx, o); err != nil {
			return err
		}
	}

	down := c.unreadyNodes(ctx) // their pods never terminate
	for _, o := range workloads {
		if err := c.waitForNoPods(ctx, r.Namespace, o.GetName(), deadline, down...); err != nil {
			return err
		}
	}
	return nil
}

// purge deletes the user's data: reports, custom resources with their CRDs, and the namespace.
func (c *Cluster) purge(ctx context.Context, objects []*object, deadline time.Time) (found bool, err error) {
	// The garbage collector cannot be relied on for reports, because the kind of their owners is about to disappear.
	doomed, err := c.list(ctx, "v1", "ConfigMap", client.MatchingLabels{partOfLabel: partOf})
	if err != nil {
		return false, err
	}

	doomed = slices.DeleteFunc(doomed, func(o *object) bool {
		owner := metav1.GetControllerOf(o)
		return owner == nil || owner.APIVersion != mooringAPI
	})
	for _, o := range slices.Backward(objects) {
		if o.GetKind() == kindNamespace {
			if shared, err := c.namespaceIsShared(ctx, o.GetName()); err != nil {
				return false, err
			} else if shared {
				continue
			}
		}
		if o.GetKind() == kindCRD || o.GetKind() == kindNamespace {
			doomed = append(doomed, o)
		}
	}

	for _, o := range doomed {
		if o.GetDeletionTimestamp() == nil {
			if err := c.remove(ctx, o); err != nil {
				return false, err
			}
		}
	}

	remaining := doomed
	return len(doomed) > 0, c.waitFor(ctx, deadline, func() (string, error) {
		for ; len(remaining) > 0; remaining = remaining[1:] {
			if live, err := c.get(ctx, remaining[0]); live != nil || err != nil {
				return "the deletion of " + describe(remaining[0]), err
			}
		}
		return "", nil
	})
}

// namespaceIsShared protects a namespace that an overlay labeled as Mooring's but that contains other things.
func (c *Cluster) namespaceIsShared(ctx context.Context, namespace string) (bool, error) {
	for _, kind := range []string{"Pod", "PersistentVolumeClaim"} {
		objects, err := c.list(ctx, "v1", kind, client.InNamespace(namespace))
		if err != nil {
			return false, err
		}
		for _, o := range objects {
			if kind != "Pod" || !belongsToMooring(o) {
				c.printf("Kept namespace %s because it contains %s.", namespace, describe(o))
				return true, nil
			}
		}
	}
	return false, nil
}
