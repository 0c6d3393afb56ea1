package disruption

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A server of TiKV or OceanBase is ready long before it has caught up, so only the database can say that it has.

const (
	// catchUpTime is how long a server may be catching up after a fault, and rebuildTime after it has replaced another.
	catchUpTime = 10 * time.Minute
	rebuildTime = 24 * time.Hour
	// storesMaxAge lets the checks of one admission share an answer.
	storesMaxAge = 5 * time.Second
)

// storeCache has the last answer for each database. It is safe for concurrent use.
type storeCache struct {
	mu      sync.Mutex
	answers map[types.NamespacedName]storeAnswer
}

type storeAnswer struct {
	stores *agentpb.Stores
	err    error
	at     time.Time
}

func (ch *Checker) storesOf(ctx context.Context, m inventory.Member) (*agentpb.Stores, error) {
	c := &ch.stores
	key := types.NamespacedName{Namespace: m.Pod.Namespace, Name: m.Database}
	c.mu.Lock()
	maps.DeleteFunc(c.answers, func(_ types.NamespacedName, a storeAnswer) bool { return ch.now().Sub(a.at).Abs() > storesMaxAge })
	a, ok := c.answers[key]
	c.mu.Unlock()
	if !ok {
		a.stores, a.err = ch.inventory.Stores(ctx, key.Namespace, key.Name)
		a.at = ch.now()
		c.mu.Lock()
		c.answers[key] = a
		c.mu.Unlock()
	}
	return a.stores, a.err
}

// addRecoveries marks the members of a claim that may still be catching up, if they replicate ranges among themselves.
func (ch *Checker) addRecoveries(ctx context.Context, reader client.Reader, p *Claim) error {
	engine := state.Engine(p.Policy.Spec.Engine)
	if !engine.Traits().Sharded {
		return nil
	}

	remedy := p.syncRemedy()
	if engine == state.TiKV {
		for _, target := range p.Selected {
			if stores, err := ch.storesOf(ctx, target); err != nil {
				p.storesErr = err
			} else {
				p.Members = inventory.WithStores(p.Members, target, stores)
			}
		}
	}

	disrupted, err := ch.active.disruptedWithin(ctx, reader, p, catchUpTime)
	if err != nil {
		return err
	}

	for i := range p.Members {
		m := &p.Members[i]
		switch replaced := m.ReplacedAt != nil && ch.now().Sub(m.ReplacedAt.Time) < rebuildTime; {
		case p.targets(*m):
		case replaced && m.Copy == v1alpha1.CopyNoData:
			m.Copy = v1alpha1.CopyEmpty
			m.CopyNote = "has replaced another server, and has no data yet"
		case m.Copy != v1alpha1.CopyAssumed && m.Copy != v1alpha1.CopyUnknown:
		case replaced:
			m.Copy = v1alpha1.CopyRecovering
			m.CopyNote = "has replaced another server, and may still be copying its data: " + remedy
		case disrupted[m.Pod.Name]:
			m.Copy = v1alpha1.CopyRecovering
			m.CopyNote = "may still be recovering from a fault: " + remedy
		}
	}
	return nil
}

// checkCoordinators rejects a claim on a tier of TiDB while its PD has no majority.
func (ch *Checker) checkCoordinators(ctx context.Context, p *Claim, others []v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	if engine := state.Engine(p.Policy.Spec.Engine); engine != state.TiKV && engine != state.TiDB {
		return nil, nil
	}

	checked := map[string]bool{}
	for _, target := range p.Selected {
		if checked[target.Database] {
			continue
		}

		checked[target.Database] = true
		tier, err := ch.inventory.Tier(ctx, p.Policy.Namespace, target.Database, state.PD)
		if err != nil {
			return nil, err
		}

		faulted := ch.active.faulted(&Claim{Members: tier}, others)
		var lost []string
		for _, m := range tier {
			if faulted[m.Pod.UID] || m.Unavailable() || m.Unconfirmed() {
				lost = append(lost, m.Pod.Name)
			}
		}
		if len(lost) > lessThanHalf(len(tier)) && len(lost) > 0 {
			return kube.RejectBusy(reasonTooManyAffected, "the PD of database %q has lost %d of its %d members (%s), and so its majority: "+
				"wait until they have recovered", target.Database, len(lost), len(tier), strings.Join(kube.ClipList(lost, 8), ", ")), nil
		}
	}
	return nil, nil
}

// disruptedWithin returns the names of a claim's pods on which an experiment has ended lately, or on whose node.
// d is at most two hours.
func (tr *tracker) disruptedWithin(ctx context.Context, reader client.Reader, p *Claim, d time.Duration) (map[string]bool, error) {
	recent, err := lifecycle.RecentExperiments(ctx, reader, p.Policy.Namespace, tr.now())
	if err != nil {
		return nil, err
	}

	names := map[string]bool{}
	for i := range recent {
		e := &recent[i]
		ended := slices.DeleteFunc(slices.Clone(e.Status.Targets), func(t v1alpha1.ChaosTargetStatus) bool {
			return t.StartedAt == nil || t.EndedAt == nil || tr.now().Sub(t.EndedAt.Time) >= d
		})
		for _, t := range ended {
			for _, m := range p.Members {
				onNode := lifecycle.NodeFault(&e.Spec.Fault) && m.Pod.Spec.NodeName == t.Node
				if m.Pod.Name == t.Pod || string(m.Pod.UID) == t.Replacement || onNode {
					names[m.Pod.Name] = true
				}
			}
		}
	}
	return names, nil
}
