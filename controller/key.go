package controller

import (
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// kind selects the reconciler of a key.
type kind string

const (
	kindPolicy kind = "policy"
	kindChaos  kind = "experiment"
	kindResize kind = "resize"
	// kindAutoscale is spec.autoscale and spec.volume of a DatabasePolicy.
	kindAutoscale kind = "autoscale"
	// kindSchedule is a ChaosSchedule.
	kindSchedule kind = "schedule"
	// kindWorkflow is a ChaosWorkflow.
	kindWorkflow kind = "workflow"
	// kindConfig is the cluster's MooringConfig.
	kindConfig kind = "config"
	// kindPool is a NodePool.
	kindPool kind = "pool"
	// kindNode is the declarations for one agent. The key's name is the node.
	kindNode kind = "node"
	// kindTopology is the NodeResourceTopologies of all nodes. The rest of the key is empty.
	kindTopology kind = "topology"
	// kindWebhook is the registration of the webhook. The rest of the key is empty.
	kindWebhook kind = "webhook"
	// kindAdmission is the registration of the webhook of package admission; the rest of the key is empty.
	kindAdmission kind = "admission"
	// kindUsers is the registration of the webhook that records users. The rest of the key is empty.
	kindUsers kind = "users"
	// kindExtender is the routing of the scheduler extender's Service. The rest of the key is empty.
	kindExtender kind = "extender"
	// kindAgents is the set of agents; the rest of the key is empty.
	kindAgents kind = "agents"
)

// key identifies an item to reconcile.
type key struct {
	kind      kind
	namespace string
	name      string
}

func keyOf(k kind, o client.Object) key { return key{k, o.GetNamespace(), o.GetName()} }

func (k key) object() types.NamespacedName {
	return types.NamespacedName{Namespace: k.namespace, Name: k.name}
}
