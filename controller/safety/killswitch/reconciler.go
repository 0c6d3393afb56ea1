package killswitch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

const (
	// pollInterval is how often the nodes are checked for faults that were started directly on them.
	pollInterval = 5 * time.Second
	// confirmTimeout bounds the check that the switch is still on. Faults are stopped even if the API server is down.
	confirmTimeout = time.Second / 2
	// maxPasses limits how often one reconciliation checks all nodes.
	maxPasses = 4
	// agentsFirst is how long Reconcile waits for the agents to stop their faults before it aborts the
	// experiments.
	agentsFirst = 2 * time.Second
	// abortTimeout and maxConcurrentAborts bound the patches that abort experiments. A patch must outlast the
	// timeouts of unreachable webhooks.
	abortTimeout        = 8 * time.Second
	maxConcurrentAborts = 128
)

// Agents reads the status of the node agents and sends them requests.
type Agents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
}

// Reconciler enforces the kill switch.
type Reconciler struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	users     *requester.Registry
	log       *slog.Logger
}

// NewReconciler returns a Reconciler.
func NewReconciler(
	c *kube.Client, agents Agents, inv *inventory.Inventory, users *requester.Registry, log *slog.Logger,
) *Reconciler {
	return &Reconciler{kube: c, agents: agents, inventory: inv, users: users, log: log}
}

// Reconcile enforces the kill switch and reports its state. It stops faults directly on the agents, without waiting
// for their experiments to be reconciled.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	ctx = kube.Urgent(ctx)

	var c v1alpha1.MooringConfig
	if ok, err := r.kube.Fetch(ctx, "config", name, &c); !ok {
		return 0, err
	}
	// List the objects before confirming that the kill switch is on. Otherwise an object created after
	// the switch was turned off could be aborted.
	var experiments []v1alpha1.ChaosExperiment
	var workflows []v1alpha1.ChaosWorkflow
	var unlisted error
	if c.Spec.Chaos.Halt {
		experiments, workflows, unlisted = r.unfinished(ctx)
		soon, cancel := context.WithTimeout(ctx, confirmTimeout)
		now, err := kube.ChaosConfig(soon, r.kube.Live)
		cancel()
		if err == nil && !now.Halt {
			return time.Second, nil // the switch is off, and the cache is stale
		}
	}
	after := c.DeepCopy()
	r.users.AttributeHalt(after)
	after.Status.ObservedGeneration = c.Generation
	set := func(s metav1.ConditionStatus, reason, message string) {
		meta.SetStatusCondition(&after.Status.Conditions, kube.Condition(v1alpha1.Halted, s, c.Generation, reason, kube.Clip(message)))
	}
	if !c.Spec.Chaos.Halt {
		set(metav1.ConditionFalse, "Off", "experiments can start where policies allow them")
		return 0, r.updateStatus(ctx, &c, after)
	}
	// Stop the faults on the agents first, because aborting the experiments would duplicate the stop
	// requests. Abort the experiments afterward, or after agentsFirst at the latest. If a fault ends
	// before the abort, the experiment's reconciler reads the kill switch to find the cause.
	var waits, left, silent []string
	var err error
	first, told := context.WithTimeout(ctx, agentsFirst)
	defer told()
	both := []func(){
		func() {
			defer told()
			left, silent, err = r.haltNodes(ctx)
		},
		func() {
			<-first.Done()
			within, cancel := context.WithTimeout(ctx, abortTimeout)
			defer cancel()
			waits = append(AbortExperiments(within, r.kube, experiments), AbortWorkflows(within, r.kube, workflows)...)
		},
	}
	kube.Parallelize(len(both), func(i int) { both[i]() })
	if err != nil {
		return 0, err
	}
	if unlisted != nil {
		waits = append(waits, "failed to list experiments and workflows: "+unlisted.Error())
	}
	waits = append(waits, left...)
	again := pollInterval
	switch {
	case len(waits) > 0:
		again = time.Second
		set(metav1.ConditionFalse, "Ending", "faults are being stopped: "+strings.Join(kube.ClipList(waits, 8), "; "))
	case len(silent) > 0:
		again = time.Second
		set(metav1.ConditionUnknown, "AgentsSilent",
			fmt.Sprintf("no fault is active on the reachable nodes; %d nodes are unreachable, and faults there expire automatically: %s",
				len(silent), strings.Join(kube.ClipList(silent, 8), ", ")))
	default:
		set(metav1.ConditionTrue, lifecycle.ReasonHalted, "no fault is active, and none can start until spec.chaos.halt is unset")
	}
	// Returning an error would cause a growing backoff, during which faults could start.
	if err := r.updateStatus(ctx, &c, after); err != nil {
		r.log.Warn("failed to record the state of the kill switch", "component", "chaos", "err", err)
		return time.Second, nil
	}
	return again, nil
}

// unfinished returns what it could list.
func (r *Reconciler) unfinished(ctx context.Context) ([]v1alpha1.ChaosExperiment, []v1alpha1.ChaosWorkflow, error) {
	experiments, experimentsErr := lifecycle.UnfinishedExperiments(ctx, r.kube, metav1.NamespaceAll)
	workflows, workflowsErr := lifecycle.UnfinishedWorkflows(ctx, r.kube, metav1.NamespaceAll)
	return experiments, workflows, errors.Join(experimentsErr, workflowsErr)
}

func (r *Reconciler) updateStatus(ctx context.Context, c, after *v1alpha1.MooringConfig) error {
	was := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.Halted)
	is := meta.FindStatusCondition(after.Status.Conditions, v1alpha1.Halted)
	if was != nil && was.Reason == is.Reason && was.Message == is.Message && c.Status.ObservedGeneration == c.Generation {
		return nil
	}
	if err := r.kube.WriteStatus(ctx, c, after); err != nil {
		return err
	}
	if was == nil && is.Reason == "Off" || was != nil && was.Reason == is.Reason {
		return nil
	}

	r.kube.Events.Eventf(after, nil, corev1.EventTypeWarning, is.Reason, "Halt", "%s", is.Message)
	r.log.Warn("kill switch", "component", "chaos", "state", is.Reason, "message", is.Message)
	return nil
}

// haltNodes stops all faults on all nodes. It returns the faults that are still active and the nodes
// that are unreachable. The requests run concurrently, so that a hung agent or an injected delay does
// not slow down the other requests.
func (r *Reconciler) haltNodes(ctx context.Context) (left, silent []string, err error) {
	nodes, err := r.inventory.AgentNodes(ctx, nil)
	if err != nil {
		return nil, nil, err
	}

	var mu sync.Mutex
	asked := map[[2]string]bool{} // by node and uid
	// Repeat, because agents can report newly started faults during a pass.
	for pass, before := 0, -1; pass < maxPasses && len(asked) > before; pass++ {
		before = len(asked)
		silent = nil
		var all sync.WaitGroup
		for _, node := range nodes {
			s, err := inventory.Connected(r.agents.Status(node))
			if err != nil {
				silent = append(silent, node)
			}

			for _, f := range s.Reply.GetFaults() {
				which := [2]string{node, f.GetUid()}
				if f.GetPhase() == "ended" || asked[which] {
					continue
				}

				asked[which] = true
				all.Go(func() {
					ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
					defer cancel()
					reply, err := r.agents.Apply(ctx, node, 0, &agentpb.ApplyRequest{Uid: f.GetUid(), Withdraw: true})
					if err != nil || reply.GetFault().GetPhase() != "ended" {
						mu.Lock()
						defer mu.Unlock()
						left = append(left, fmt.Sprintf("%s on node %q", f.GetKind(), node))
					}
				})
			}
		}
		all.Wait()
	}

	slices.Sort(left)
	slices.Sort(silent)
	return left, silent, nil
}

// AbortExperiments sets spec.abort on the unfinished experiments. It returns their names, each with its error if
// the patch failed.
func AbortExperiments(ctx context.Context, c *kube.Client, all []v1alpha1.ChaosExperiment) (live []string) {
	all = slices.DeleteFunc(all, func(e v1alpha1.ChaosExperiment) bool { return lifecycle.Finished(e.Status.Phase) })
	errs := make([]error, len(all))
	few := semaphore.NewWeighted(maxConcurrentAborts)
	kube.Parallelize(len(all), func(i int) {
		if all[i].Spec.Abort {
			return
		}

		errs[i] = few.Acquire(ctx, 1)
		if errs[i] != nil {
			return
		}
		defer few.Release(1)

		errs[i] = c.Abort(ctx, &all[i])
	})
	for i := range all {
		if apierrors.IsNotFound(errs[i]) {
			continue
		}
		name := fmt.Sprintf("experiment %s/%s", all[i].Namespace, all[i].Name)
		if errs[i] != nil {
			name += " cannot be aborted: " + errs[i].Error()
		}
		live = append(live, name)
	}
	return live
}

// AbortWorkflows sets spec.abort on the unfinished workflows, so that their next steps do not start after the kill
// switch is turned off. It returns the failures.
func AbortWorkflows(ctx context.Context, c *kube.Client, all []v1alpha1.ChaosWorkflow) (bad []string) {
	live := slices.DeleteFunc(all, func(w v1alpha1.ChaosWorkflow) bool { return w.Spec.Abort || w.Status.Phase.Over() })
	errs := make([]error, len(live))
	kube.Parallelize(len(live), func(i int) {
		errs[i] = client.IgnoreNotFound(c.Abort(ctx, &live[i]))
	})
	for i, err := range errs {
		if err != nil {
			bad = append(bad, fmt.Sprintf("workflow %s/%s cannot be aborted: %s", live[i].Namespace, live[i].Name, err))
		}
	}
	return bad
}
