// Package autoscale turns the sizes that agents want into InstanceResizes and volume expansions, within a policy's
// bounds and schedule. It owns status.autoscale of DatabasePolicies.
//
// Growth is one resize per pod, so that a member that cannot grow does not roll back the starved one. The size of a
// database cluster is stored in a DatabaseSize and shown in status.sizes, and the other members and recreated pods
// follow it. A decrease is one ordinary resize of the whole cluster.
//
// Unless spec.resize.reapply is false, the same object stores the limits of manual resizes. A recreated pod gets an
// increase back before its server starts, and the size of its cache in a second resize. A decrease is opt-in, and is an
// ordinary resize with the guards and approvals of the original.
//
// The other durable state is the resizes and an annotation on each expanding claim. Each is created by one write, and
// the stored sizes are updated from them, so the controller can be killed at any point.
package autoscale
