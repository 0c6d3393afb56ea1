package wiring

import (
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Kind selects the reconciler of a key.
type Kind string

const (
	KindPolicy Kind = "policy"
	KindChaos  Kind = "experiment"
	KindResize Kind = "resize"
	// KindAutoscale is spec.autoscale and spec.volume of a DatabasePolicy.
	KindAutoscale Kind = "autoscale"
	// KindSchedule is a ChaosSchedule.
	KindSchedule Kind = "schedule"
	// KindWorkflow is a ChaosWorkflow.
	KindWorkflow Kind = "workflow"
	// KindConfig is the cluster's MooringConfig.
	KindConfig Kind = "config"
	// KindPool is a NodePool.
	KindPool Kind = "pool"
	// KindNode is the declarations for one agent. The key's name is the node.
	KindNode Kind = "node"
	// KindTopology is the NodeResourceTopologies of all nodes. The rest of the key is empty.
	KindTopology Kind = "topology"
	// KindWebhook is the registration of the webhook. The rest of the key is empty.
	KindWebhook Kind = "webhook"
	// KindAdmission is the registration of the webhook of package admission; the rest of the key is empty.
	KindAdmission Kind = "admission"
	// KindUsers is the registration of the webhook that records users. The rest of the key is empty.
	KindUsers Kind = "users"
	// KindExtender is the routing of the scheduler extender's Service. The rest of the key is empty.
	KindExtender Kind = "extender"
	// KindAgents is the set of agents; the rest of the key is empty.
	KindAgents Kind = "agents"
)

// Key identifies an item to reconcile.
type Key struct {
	Kind      Kind
	Namespace string
	Name      string
}

func keyOf(k Kind, o client.Object) Key { return Key{k, o.GetNamespace(), o.GetName()} }

// Object returns the name of the object.
func (k Key) Object() types.NamespacedName {
	return types.NamespacedName{Namespace: k.Namespace, Name: k.Name}
}
