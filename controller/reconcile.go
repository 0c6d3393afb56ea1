package controller

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"
	"unicode/utf8"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/controller/fleet"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// agents is what the reconcilers need of the agents; see fleet.Fleet.
type agents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
	History(ctx context.Context, node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error)
	Reach(ctx context.Context, node string, r *agentpb.ReachRequest) (*agentpb.ReachReply, error)
}

// reconciler brings one key at a time to where it is to be. It is safe for
// concurrent use as long as no key is given to two calls at once.
type reconciler struct {
	// kube reads from the cache and writes to the API server.
	kube client.Client
	// live reads from the API server.
	live client.Reader
	// endpoints is called with the agents there are.
	endpoints func([]fleet.Endpoint)
	agents    agents
	events    events.EventRecorder
	metrics   *metrics
	log       *slog.Logger
	now       func() time.Time
	place     agentPlace
	// prometheus is nil where there is none.
	prometheus asker

	// topologies is nil where none are published.
	topologies *topologies
	// webhook is nil where the API server asks nobody. identity is the name of this
	// controller's pod.
	webhook  *webhookPlace
	identity string
	// extenderPort is where the scheduler asks, 0 where it does not.
	extenderPort int32

	// admission is held from the moment other experiments or resizes are counted
	// until one's own share is written.
	admission sync.Mutex
	// movedAt is when an instance was last moved for a node pool. Guarded by admission.
	movedAt time.Time
	// claimed are the experiments that steps of workflows were about to create lately. Guarded by
	// admission.
	claimed []v1alpha1.ChaosExperiment
	// reporting is held by the one report that is made at a time. It guards files.
	reporting sync.Mutex
	files     reportFiles
	// paces holds a *rate.Limiter for each policy, by its key: see paceOf.
	paces sync.Map

	mu sync.Mutex
	// since is when this term began: agents are only being connected then, and
	// what has waited for a controller waits a little longer for them.
	since time.Time
	// led is when a controller led last, away for how long none had when this term began, and letGo
	// what people let go on meanwhile, by its uid, with the earliest time for that.
	led   time.Time
	away  time.Duration
	letGo map[types.UID]time.Time
	// renewed is when the lease of a fault was renewed last, by its uid.
	renewed map[string]time.Time
	// reserved says for which instances that are being resized room is kept, by the resize's
	// uid and the pod.
	reserved map[string]reserved
	// watched is what is remembered of the guards of an experiment, by its uid.
	watched map[types.UID]*vigil
	// told is what the agents were told in this term, by node.
	told map[string]told
	// suspects is what is remembered of whether instances live, by their pod's uid.
	suspects map[types.UID]*suspect
	// breaksNode is the experiment of a whole node that was admitted last, and when.
	breaksNode   *v1alpha1.ChaosExperiment
	breaksNodeAt time.Time
	// begun is when the experiments of the last hour were begun.
	begun map[types.UID]time.Time
	// rollout is which instances may be placed now, and probing the same for each kind of probe
	// by its name.
	rollout *rollout
	probing map[string]*rollout
	// askers are the users who asked for something lately.
	askers map[string]string
}

// termBegins notes the beginning of a term.
func (r *reconciler) termBegins() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.since, r.told, r.rollout, r.probing = r.now(), nil, newRollout(), nil
	r.away, r.letGo = r.since.Sub(r.led), nil
	if r.topologies != nil {
		*r.topologies = topologies{missing: r.topologies.missing}
	}
}

// waited is for how long this controller has known of what was created at a time.
func (r *reconciler) waited(created time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.since.After(created) {
		created = r.since
	}
	return r.now().Sub(created)
}

// attempt is reconcile for which a bug that one object brings to light is an error like any other: all
// others have their turns.
func (r *reconciler) attempt(ctx context.Context, k key) (after time.Duration, err error) {
	defer func() {
		if bug := recover(); bug != nil {
			after, err = 0, fmt.Errorf("bug: %v\n%s", bug, debug.Stack())
		}
	}()
	return r.reconcile(ctx, k)
}

// reconcile looks at one key and returns after how long to look again, 0 for not
// before something happens.
func (r *reconciler) reconcile(ctx context.Context, k key) (time.Duration, error) {
	switch k.kind {
	case kindPolicy:
		return r.policy(ctx, k)
	case kindChaos:
		return r.chaos(ctx, k)
	case kindSchedule:
		return r.schedule(ctx, k)
	case kindWorkflow:
		return r.workflow(ctx, k)
	case kindResize:
		return r.resize(ctx, k)
	case kindConfig:
		return r.config(ctx, k)
	case kindPool:
		return r.pool(ctx, k)
	case kindNode:
		return r.node(ctx, k.name)
	case kindTopology:
		return r.topology(ctx)
	case kindWebhook:
		return r.placeWebhook(ctx)
	case kindExtender:
		return r.placeExtender(ctx)
	case kindAgents:
		return 0, r.findAgents(ctx)
	}
	return 0, fmt.Errorf("unknown kind of key %q", k.kind)
}

// get reads an object from the cache; false means that it is gone.
func (r *reconciler) get(ctx context.Context, k key, o client.Object) (bool, error) {
	err := r.kube.Get(ctx, k.object(), o)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read %s %q: %w", k.kind, k.object(), err)
	}
	return true, nil
}

// writeStatus patches the status of after where it differs from before, which it
// must have been copied from. It fails when the object changed meanwhile.
func (r *reconciler) writeStatus(ctx context.Context, before, after client.Object) error {
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	if err := r.kube.Status().Patch(ctx, after, patch); err != nil {
		return fmt.Errorf("write status: %w", err)
	}
	return nil
}

// refusal is why something is not done, in the form of a condition.
type refusal struct {
	reason  string
	message string
	// soon says that it may well be otherwise in a moment: a policy that its
	// agents are just taking up, an agent that is being connected to.
	soon bool
	// busy says that it is for others who will be done some time. Who gave a startingDeadline
	// waits for them.
	busy bool
}

func refuse(reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, message: fmt.Sprintf(format, args...)}
}

// refuseSoon is a refusal that a short wait may cure.
func refuseSoon(reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, message: fmt.Sprintf(format, args...), soon: true}
}

// refuseBusy is a refusal for the sake of others who are at work.
func refuseBusy(reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, message: fmt.Sprintf(format, args...), busy: true}
}

// condition makes a condition for meta.SetStatusCondition. The API server takes a message of
// 32 KiB, and nobody reads that much.
func condition(kind string, status metav1.ConditionStatus, generation int64, reason, message string) metav1.Condition {
	return metav1.Condition{Type: kind, Status: status, ObservedGeneration: generation, Reason: reason, Message: cut(message, 8<<10)}
}

// short cuts a text to what a message in a status may hold.
func short(s string) string { return cut(s, 1024) }

func cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	s = s[:most-len("…")]
	for !utf8.ValidString(s) {
		s = s[:len(s)-1]
	}
	return s + "…"
}

// micro is t as a status holds it.
func micro(t time.Time) *metav1.MicroTime {
	m := metav1.NewMicroTime(t.UTC().Truncate(time.Microsecond))
	return &m
}
