package integration

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

const (
	kindChaos     = wiring.KindChaos
	kindAgents    = wiring.KindAgents
	kindAutoscale = wiring.KindAutoscale
	kindConfig    = wiring.KindConfig
	kindExtender  = wiring.KindExtender
	kindNode      = wiring.KindNode
	kindPolicy    = wiring.KindPolicy
	kindPool      = wiring.KindPool
	kindResize    = wiring.KindResize
	kindSchedule  = wiring.KindSchedule
	kindTopology  = wiring.KindTopology
	kindWebhook   = wiring.KindWebhook
	kindWorkflow  = wiring.KindWorkflow
)

// key is a wiring.Key that tests can write without field names.
type key struct {
	kind            wiring.Kind
	namespace, name string
}

func (k key) wired() wiring.Key {
	return wiring.Key{Kind: k.kind, Namespace: k.namespace, Name: k.name}
}

func (k key) object() types.NamespacedName { return k.wired().Object() }

// reconcilers is the controller under test.
type reconcilers struct {
	*wiring.Reconcilers
	// answers has no agents for requests. A test that needs them binds its own handlers.
	answers *answers.Service
}

func (r reconcilers) reconcile(ctx context.Context, k key) (time.Duration, error) {
	return r.Reconcile(ctx, k.wired())
}
