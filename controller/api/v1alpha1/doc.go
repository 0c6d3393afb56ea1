// Package v1alpha1 defines the custom resources of the API group mooring.dev.
//
// A DatabasePolicy declares which pods are database instances and which operations are allowed on them.
// An InstanceResize changes their CPU and memory. A ChaosExperiment injects a temporary fault. All three
// select only pods in their own namespace.
//
// The types hold no logic. The field comments are the documentation that
// `kubectl explain` prints; the markers become the schema, its defaults and its
// CEL rules. Every resource has a status subresource with
// conditions in the form of metav1.Condition; lists in a status are bounded, so
// that an object never outgrows etcd.
//
// After you change a type, run make generate to update the deep copy functions and the manifests in
// deploy/crds.
//
// +kubebuilder:object:generate=true
// +groupName=mooring.dev
package v1alpha1
