package experiment

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// OrphanCollector stops faults that a controller started and that no experiment lists any more.
type OrphanCollector struct {
	kube   *kube.Client
	agents Agents
	log    *slog.Logger
}

// NewOrphanCollector returns an OrphanCollector.
func NewOrphanCollector(c *kube.Client, agents Agents, log *slog.Logger) *OrphanCollector {
	return &OrphanCollector{kube: c, agents: agents, log: log}
}

// ourFault matches the fault UIDs that the controller generates. They consist of the experiment's UID, a
// prefix of the pod's UID, and an optional attempt number.
var ourFault = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})-[0-9a-f]{1,8}(-r[0-9]+)?$`)
})

// Collect stops the orphaned faults in an agent's status. A fault can become orphaned if its start
// request completes after timing out. Stopping a fault is always safe, but Collect first confirms that no
// experiment lists it, also in a version that the cache lacks.
func (oc *OrphanCollector) Collect(ctx context.Context, node string, s fleet.Status) error {
	if len(s.Reply.GetFaults()) == 0 {
		return nil
	}
	var suspects []string
	form := ourFault()
	for _, f := range s.Reply.GetFaults() {
		if f.GetPhase() == "active" && form.MatchString(f.GetUid()) {
			suspects = append(suspects, f.GetUid())
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	for _, reader := range []client.Reader{oc.kube, oc.kube.Current()} {
		all, err := lifecycle.UnfinishedExperiments(ctx, reader, metav1.NamespaceAll)
		if err != nil {
			return err
		}

		suspects = slices.DeleteFunc(suspects, func(uid string) bool { return listed(all, uid) })
		if len(suspects) == 0 {
			return nil
		}
	}
	for _, uid := range suspects {
		ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
		_, err := oc.agents.Apply(ctx, node, s.Session, &agentpb.ApplyRequest{Uid: uid, Withdraw: true})
		cancel()
		if err != nil {
			return fmt.Errorf("stop orphaned fault %q on node %q: %w", uid, node, err)
		}
		oc.log.Warn("stopped an orphaned fault that belongs to no experiment", "component", "chaos", "node", node, "uid", uid)
	}
	return nil
}

// listed reports whether an experiment has the fault in its status.
func listed(all []v1alpha1.ChaosExperiment, uid string) bool {
	for i := range all {
		for _, t := range all[i].Status.Targets {
			if t.FaultUID == uid {
				return true
			}
		}
	}
	return false
}
