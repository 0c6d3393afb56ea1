package install

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Names that the manifests use.
const (
	defaultNamespace = "mooring-system"
	agentName        = "mooring-agent"
	controllerName   = "mooring-controller"
	canaryName       = "mooring-canary"
	cleanupName      = "mooring-uninstall"
	podKillName      = "mooring-pod-kill"
	extenderSecret   = "mooring-extender-tls"
	bucketSecret     = "mooring-reports"
	nameLabel        = "app.kubernetes.io/name"
	partOfLabel      = "app.kubernetes.io/part-of"
	partOf           = "mooring"

	kindCRD       = "CustomResourceDefinition"
	kindNamespace = "Namespace"
	rbacV1        = "rbac.authorization.k8s.io/v1"
)

type object = unstructured.Unstructured

// reference returns an object that only identifies another one.
func reference(apiVersion, kind, namespace, name string) *object {
	o := &object{}
	o.SetAPIVersion(apiVersion)
	o.SetKind(kind)
	o.SetNamespace(namespace)
	o.SetName(name)
	return o
}

// describe names an object in messages.
func describe(o *object) string {
	if o.GetName() == podKillName {
		return o.GetKind() + "/" + o.GetName() + " in namespace " + o.GetNamespace()
	}
	return o.GetKind() + "/" + o.GetName()
}

// find returns the object in objects that has the identity of o, or nil.
func find(objects []*object, o *object) *object {
	for _, candidate := range objects {
		if candidate.GetKind() == o.GetKind() && candidate.GetNamespace() == o.GetNamespace() &&
			candidate.GetName() == o.GetName() {
			return candidate
		}
	}
	return nil
}

func belongsToMooring(o metav1.Object) bool { return o.GetLabels()[partOfLabel] == partOf }

func setAnnotation(o *object, key, value string) {
	annotations := o.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[key] = value
	o.SetAnnotations(annotations)
}
