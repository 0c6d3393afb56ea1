// Package celrules enforces the CRDs' CEL rules and the ValidatingAdmissionPolicies on Kubernetes before 1.30. It
// evaluates the embedded manifests, so old and new clusters have the same rules.
//
// The webhook fails closed for new objects, and for updates of policies, templates and node pools. It must fail open
// for updates of experiments, workflows, schedules and resizes: old API servers cannot tell an abort from another
// update, and aborts must work without a controller. The controller therefore does not trust the stored spec:
//
//   - The webhook remembers each spec and user name that it admits, and Reconcile copies them to status.admitted, which
//     users cannot write.
//   - Transport rewrites every object that the controller reads. A spec that was not reviewed is replaced by the
//     admitted one, keeping only abort and suspend. An invalid spec is replaced by one that does nothing. This happens
//     before decoding, because one undecodable object would block the cache of its whole kind.
//   - Reconcile writes the result back, so that users see what is in effect.
package celrules
