package install

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apiresource "k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// renderedAnnotation contains the manifest that was last applied, without the user's changes.
	renderedAnnotation = "mooring.dev/rendered"
	podSecurityLabel   = "pod-security.kubernetes.io/enforce"
)

// replacedKinds are generated together with the programs, so their content always follows the new version.
var replacedKinds = []string{kindCRD, "ValidatingAdmissionPolicy", "PrometheusRule", "ConfigMap"}

// change brings one object to its desired state.
type change struct {
	// current is this version's manifest for the installed settings. It is nil if those do not include the object.
	current *object
	// desired is this version's manifest for the requested settings.
	desired *object
	version string
}

// applyTo returns the object to store. live is nil if the object does not exist.
func (ch change) applyTo(live *object) (*object, error) {
	desired := ch.desired.DeepCopy()
	var result *object
	switch {
	case live == nil:
		result = desired
	case live.GetDeletionTimestamp() != nil:
		return nil, fmt.Errorf("%s is being deleted; wait until it is gone, then run the command again", describe(live))
	case desired.GetKind() == kindNamespace:
		return admitPrivilegedPods(live)
	case slices.Contains(replacedKinds, desired.GetKind()):
		result = replaceContent(live, desired)
	default:
		var err error

		result, err = ch.mergeInto(live)
		if err != nil {
			return nil, err
		}
	}
	if desired.GetKind() == kindNamespace || slices.Contains(replacedKinds, desired.GetKind()) {
		return result, nil
	}
	rendered, err := json.Marshal(ch.desired.Object)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", describe(desired), err)
	}
	setAnnotation(result, renderedAnnotation, string(rendered))
	if kind := desired.GetKind(); kind == "DaemonSet" || kind == "Deployment" {
		setAnnotation(result, versionAnnotation, ch.version)
		fitRequests(result)
		// An unfinished uninstall leaves the agents stopped.
		unstructured.RemoveNestedField(result.Object, "spec", "template", "spec", "nodeSelector", stoppedLabel)
	}
	return result, nil
}

// mergeInto applies two differences to live. The first is between two versions of the manifest, and the user's changes
// take precedence over it. The second is what the flags request, and it takes precedence over the user's changes.
func (ch change) mergeInto(live *object) (*object, error) {
	var current map[string]any
	merged := live.Object
	if ch.current != nil {
		current = ch.current.Object
		previous, err := previousManifest(live, ch.current)
		if err != nil {
			return nil, err
		}
		merged = keepLive.mergeMaps(previous, current, merged)
	}
	return &object{Object: runtime.DeepCopyJSON(takeDesired.mergeMaps(current, ch.desired.Object, merged))}, nil
}

// fitRequests lowers a request that exceeds the user's own limit, which the API server would reject.
func fitRequests(workload *object) {
	for _, container := range children(child(workload.Object, "spec", "template", "spec"), "containers") {
		requests := child(container, "resources", "requests")
		limits := child(container, "resources", "limits")
		for _, resource := range []string{"cpu", "memory"} {
			request, requestErr := apiresource.ParseQuantity(fmt.Sprint(requests[resource]))
			limit, limitErr := apiresource.ParseQuantity(fmt.Sprint(limits[resource]))
			if requestErr == nil && limitErr == nil && request.Cmp(limit) > 0 {
				requests[resource] = limits[resource]
			}
		}
	}
}

func replaceContent(live, desired *object) *object {
	result := live.DeepCopy()
	for key, value := range desired.Object {
		if key != "metadata" && key != "status" {
			result.Object[key] = value
		}
	}
	// Keeping this default value avoids sending every CRD, which is expensive to validate, on every run.
	if conversion := child(live.Object, "spec", "conversion"); conversion["strategy"] == "None" {
		if spec := child(result.Object, "spec"); spec["conversion"] == nil {
			spec["conversion"] = conversion
		}
	}

	if labels := desired.GetLabels(); labels != nil {
		maps.Copy(labels, live.GetLabels())
		result.SetLabels(labels)
	}
	return result
}

// admitPrivilegedPods labels an existing namespace. It does not mark the namespace as Mooring's, so that uninstall
// never deletes it, and it does not weaken a Pod Security level that the user chose.
func admitPrivilegedPods(namespace *object) (*object, error) {
	if level := namespace.GetLabels()[podSecurityLabel]; level != "" && level != "privileged" {
		return nil, fmt.Errorf("namespace %s enforces the Pod Security level %s, which rejects the agent pods; choose "+
			"another --system-namespace, or run `kubectl label --overwrite namespace %[1]s %[3]s=privileged`",
			namespace.GetName(), level, podSecurityLabel)
	}
	result := namespace.DeepCopy()
	return result, unstructured.SetNestedField(result.Object, "privileged", "metadata", "labels", podSecurityLabel)
}

// outcome is the result of applying a change.
type outcome struct {
	action string // "created", "configured", or "" if the object did not change
	stored *object
	// previous is nil if the object did not exist.
	previous *object
}

// apply writes a change. With dryRun the API server only authorizes and validates it.
func (c *Cluster) apply(ctx context.Context, ch change, dryRun bool) (outcome, error) {
	// Flux takes over the fields of managers that start with "kubectl". With any other name, an installation that
	// moves to Git would keep the fields that are later removed there.
	writer := client.WithFieldOwner(c.client, "kubectl-mooring")
	if dryRun {
		writer = client.NewDryRunClient(writer)
	}
	var result outcome
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		live, err := c.get(ctx, ch.desired)
		if err != nil {
			return err
		}
		if live != nil && live.GetKind() != kindNamespace {
			if err := checkNotHelm(live, helmUpgrade); err != nil {
				return err
			}
		}
		result.previous = live

		result.stored, err = ch.applyTo(live)
		if err != nil {
			return err
		}

		switch {
		case live == nil:
			result.action = "created"
			err = writer.Create(ctx, result.stored)
			// In a dry run, the namespace or role that the object refers to does not exist yet.
			if dryRun && apierrors.IsNotFound(err) {
				return nil
			}
			return c.apiError("create "+describe(ch.desired), err)
		case !reflect.DeepEqual(live.Object, result.stored.Object):
			// The API server keeps the resource version if the only differences are default values.
			err = writer.Update(ctx, result.stored)
			if err == nil && result.stored.GetResourceVersion() != live.GetResourceVersion() {
				result.action = "configured"
			}
			return c.apiError("update "+describe(ch.desired), err)
		}
		return nil
	})
	return result, err
}
