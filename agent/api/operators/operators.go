// Package operators describes the database operators and Helm charts that Mooring recognizes.
//
// Discovery, role detection, the disruption budget, resize admission and the support table in
// docs/operators.md all read the one table in table.go. To support another operator, add a row there.
package operators

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Operator describes the pods of one operator or chart. The zero value describes an unrecognized pod.
type Operator struct {
	Name string
	// Servers recognizes the pods that run a database server.
	Servers []Server
	// Auxiliary recognizes pods that run no server although their labels suggest one, such as poolers.
	Auxiliary []Labels
	// Owners are the operator's own resources that own pods. It is empty if the operator uses StatefulSets.
	Owners []Owner
	// Containers are the names that the database container can have.
	Containers []string

	// ClusterLabels together identify the pods that replicate one another.
	ClusterLabels []string
	// DatabaseLabels together identify a database that can have several shards or tiers.
	DatabaseLabels []string
	// ShardLabel identifies a shard in that database.
	ShardLabel string
	// ConfigServers recognizes the pods that store the map of the shards instead of a part of the data.
	ConfigServers Labels
	// ZoneLabel identifies the failure domain that holds one copy of the data. Empty means that each pod is one.
	ZoneLabel string
	// Arbiters recognizes the pods that vote but store no data.
	Arbiters Labels
	// NonVoters recognizes the pods that do not count towards the quorum.
	NonVoters Labels
	Topology  Topology

	// RoleLabel is the label that the operator updates after a failover.
	RoleLabel string
	// PrimaryValue is set if only the primary has RoleLabel, with this value.
	PrimaryValue string
	// StaticRoleLabel looks like a role label, but does not change after a failover.
	StaticRoleLabel string
	// FixedRoles applies to charts without failover. It is only proposed for new policies, because other charts may
	// use the same labels.
	FixedRoles FixedRoles
	Failover   Failover

	// TLS is how the operator configures client connections by default.
	TLS TLSDefault
	// CA is empty if the operator has no CA, or clients cannot get it.
	CA Authority

	// OnResize is what the operator does after one of its pods is resized in place.
	OnResize ResizeEffect
	// ResizeExceptions describes the settings under which the operator reacts differently, in sentences.
	ResizeExceptions string
	// ResizeThrough says how to resize through the operator. It completes the sentence "To resize it, ...".
	ResizeThrough string
	// Template is used instead of ResizeThrough if a single patch can change the resources.
	Template Template
	// ExpandThrough is set if the operator can stop reconciling when a claim is larger than it specified. It completes
	// the sentence "To expand it, ...".
	ExpandThrough string

	// OnDelete is what the operator does after a pod that it owns directly is deleted. Pods that RecreatesWith matches
	// are recreated in any case, and DeleteExceptions says when, in a sentence.
	OnDelete         DeleteEffect
	RecreatesWith    PodSigns
	DeleteExceptions string

	// OnSetting is what the operator does after a server's cache size is changed. SettingSource names the place in
	// its resource from which it takes the value.
	OnSetting     SettingEffect
	SettingSource string

	Rollout Rollout

	// Administration is what an inspection needs to know.
	Administration Administration
}

// Server recognizes the pods of one engine.
type Server struct {
	// Engine is empty if the labels do not identify it.
	Engine state.Engine
	Labels Labels
}

// Labels matches pods that have all of these labels. An empty value matches any value. An empty set matches no pod.
type Labels map[string]string

// Match reports whether a pod's labels match.
func (l Labels) Match(labels map[string]string) bool {
	for key, want := range l {
		if got, ok := labels[key]; !ok || want != "" && got != want {
			return false
		}
	}
	return len(l) > 0
}

// Owner matches an owner reference. An empty Kind matches every kind of the API group.
type Owner struct{ Group, Kind string }

func (o Owner) match(ref metav1.OwnerReference) bool {
	return groupOf(ref) == o.Group && (o.Kind == "" || o.Kind == ref.Kind)
}

func groupOf(ref metav1.OwnerReference) string {
	if group, _, ok := strings.Cut(ref.APIVersion, "/"); ok {
		return group
	}
	return ""
}

// Topology is how a database cluster distributes its data.
type Topology string

// Topologies. The zero value is one primary whose replicas each hold all data.
const (
	// Sharded clusters keep each piece of data on a few instances, however many instances there are.
	Sharded Topology = "sharded"
	// MultiPrimary clusters accept writes on every instance.
	MultiPrimary Topology = "multi-primary"
)

// TopologyOf returns the topology that an engine has under any operator.
func TopologyOf(engine state.Engine) Topology {
	switch t := engine.Traits(); {
	case t.Sharded:
		return Sharded
	case t.MultiPrimary:
		return MultiPrimary
	}
	return ""
}

// TLSDefault is an operator's default for client connections.
type TLSDefault int

const (
	// TLSUnknown means that TLS is off or depends on the user's configuration.
	TLSUnknown TLSDefault = iota
	// TLSOffered means that servers have a certificate, so clients can use TLS.
	TLSOffered
	// TLSRequired means that servers also reject password logins without TLS, even from their own pod.
	TLSRequired
)

// ResizeEffect is an owner's reaction to an in-place resize of its pod.
type ResizeEffect int

const (
	// ResizeIgnored means that the pod keeps its new size until it is recreated.
	ResizeIgnored ResizeEffect = iota
	// ResizeRestarts means that the owner deletes the pod.
	ResizeRestarts
	// ResizeStalls means that the owner stops reconciling the instance.
	ResizeStalls
	// ResizeRestartsLater means that the owner restarts the pod during its next rolling update.
	ResizeRestartsLater
	// ResizeUnknown means that the owner is neither in the table nor a built-in workload.
	ResizeUnknown
	// ResizeReverts means that the owner resizes the pod back to its template.
	ResizeReverts
)

// All returns the table. Callers must not modify it.
func All() []Operator { return table }

// Of returns the operator of a pod, by any of its owner references or else by its labels.
func Of(pod metav1.Object) Operator {
	if op, ref := ByOwner(pod); ref != nil {
		return op
	}
	op, _ := ByLabels(pod.GetLabels())
	return op
}

// ByLabels returns the operator and the engine that a pod's labels identify. The first matching row wins. If
// it does not identify the engine, a later row may.
func ByLabels(labels map[string]string) (Operator, state.Engine) {
	var op Operator
	for i := range table {
		for _, s := range table[i].Servers {
			if !s.Labels.Match(labels) || Auxiliary(labels) {
				continue
			}
			if op.Name == "" {
				op = table[i]
			}
			if s.Engine != "" {
				return op, s.Engine
			}
		}
	}
	return op, ""
}

// Auxiliary reports whether a pod is known to run no database server.
func Auxiliary(labels map[string]string) bool {
	for i := range table {
		if slices.ContainsFunc(table[i].Auxiliary, func(l Labels) bool { return l.Match(labels) }) {
			return true
		}
	}
	return false
}

// ByOwner returns the operator that owns a pod directly, and the reference, which need not be marked as the
// controller. The reference is nil if no operator in the table owns the pod.
func ByOwner(pod metav1.Object) (Operator, *metav1.OwnerReference) {
	for _, ref := range pod.GetOwnerReferences() {
		// If several rows have this owner, the labels select one. The last row is the fallback.
		var found *Operator
		for i := range table {
			if !slices.ContainsFunc(table[i].Owners, func(o Owner) bool { return o.match(ref) }) {
				continue
			}
			found = &table[i]
			if slices.ContainsFunc(found.Servers, func(s Server) bool { return s.Labels.Match(pod.GetLabels()) }) {
				break
			}
		}

		if found != nil {
			return *found, &ref
		}
	}
	return Operator{}, nil
}

// OnResize returns what happens after a pod is resized in place, and the owner that causes it. It uses
// owner references instead of labels, because a built-in workload never reacts, even if an operator
// created it.
func OnResize(pod metav1.Object) (ResizeEffect, Operator, *metav1.OwnerReference) {
	if op, ref := ByOwner(pod); ref != nil {
		return op.OnResize, op, ref
	}
	if ref := foreignOwner(pod); ref != nil {
		return ResizeUnknown, Operator{}, ref
	}
	return ResizeIgnored, Of(pod), nil
}

// Cluster identifies the database cluster of a pod among the operator's pods in one namespace. It is empty if
// the pod has none of the cluster labels.
func (o Operator) Cluster(labels map[string]string) string {
	return joinValues(labels, o.ClusterLabels, "/")
}

// Database returns the name of a pod's database, or "" if the operator has no level above the cluster.
func (o Operator) Database(labels map[string]string) string {
	return joinValues(labels, o.DatabaseLabels, "-")
}

func joinValues(labels map[string]string, keys []string, separator string) string {
	var values []string
	for _, key := range keys {
		if value := labels[key]; value != "" {
			values = append(values, value)
		}
	}
	return strings.Join(values, separator)
}
