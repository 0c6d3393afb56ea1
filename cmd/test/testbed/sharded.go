package testbed

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/labels"
)

// Labels that Kubernetes recommends.
const (
	nameLabel      = "app.kubernetes.io/name"
	instanceLabel  = "app.kubernetes.io/instance"
	componentLabel = "app.kubernetes.io/component"
	managedByLabel = "app.kubernetes.io/managed-by"
)

// Layout describes a sharded database. Its pods have the labels and container names of an operator, but no operator
// runs. They know each other by address, so a member rejoins after Crash and Resume, but not after Delete.
type Layout struct {
	// Spec applies to every member. Namespace and TLS also apply to the other pods. Without Node, the primaries are
	// spread over the nodes from the second, and each replica is on the node after the previous copy.
	Spec
	// Replicas is the number of copies of each shard besides its primary.
	Replicas int
	// Member changes the Spec of one member. Index 0 is the primary.
	Member func(shard, index int, s *Spec)
	// Gateway describes the gateway's pod.
	Gateway Spec
}

// Sharded is a running sharded database. Its members have the label app=NAME.
type Sharded struct {
	// Gateway is nil for Redis Cluster.
	Gateway *Database
	// Shards has the copies of each shard, starting with its initial primary.
	Shards [][]*Database
}

// Members returns the copies of all shards.
func (d *Sharded) Members() []*Database { return slices.Concat(d.Shards...) }

// memberSpec returns the Spec of one copy of a shard.
func (b *Bed) memberSpec(name string, l Layout, shard, index int) Spec {
	s := l.Spec
	s.Node = cmp.Or(s.Node, b.kubelets[(1+shard+index)%len(b.kubelets)].name)
	s.Labels = labels.Merge(labels.Set{"app": name}, s.Labels)
	if l.Member != nil {
		l.Member(shard, index, &s)
	}
	return s
}

// startShards calls start for each member.
func (b *Bed) startShards(name string, l Layout, shards int, start func(shard, index int, s Spec) *Database) *Sharded {
	d := &Sharded{Shards: make([][]*Database, shards)}
	for shard := range shards {
		for index := range 1 + l.Replicas {
			d.Shards[shard] = append(d.Shards[shard], start(shard, index, b.memberSpec(name, l, shard, index)))
		}
	}
	return d
}

// auxiliary completes the Spec of a pod that holds no shard.
func (l Layout) auxiliary(s Spec) Spec {
	s.Namespace = cmp.Or(s.Namespace, l.Namespace)
	s.TLS = s.TLS || l.TLS
	return s
}
