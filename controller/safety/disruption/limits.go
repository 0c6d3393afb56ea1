package disruption

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Reasons of an experiment that exceeds a limit in MooringConfig.
const (
	reasonTooMany = "TooManyActive"
	reasonTooFast = "TooManyBegun"
)

// CheckLimits is CheckRules plus the limits on the number of experiments, which it counts through reader.
func (ch *Checker) CheckLimits(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy,
) (*kube.Rejection, error) {
	c, no, err := ch.CheckRules(ctx, e, p)
	if no != nil || err != nil || c.MaxActive == nil && c.MaxPerHour == nil {
		return no, err
	}

	all, err := lifecycle.RecentExperiments(ctx, reader, metav1.NamespaceAll, ch.now())
	if err != nil {
		return nil, err
	}
	return ch.checkSlots(&c, e, all, 0), nil
}

// checkGroupSlots rejects experiments that must start together if MooringConfig has slots for only some of them.
func (ch *Checker) checkGroupSlots(ctx context.Context, together []*v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	if len(together) < 2 {
		return nil, nil
	}
	c, err := kube.ChaosConfig(ctx, ch.kube)
	if err != nil || c.MaxActive == nil && c.MaxPerHour == nil {
		return nil, err
	}

	all, err := lifecycle.RecentExperiments(ctx, ch.kube, metav1.NamespaceAll, ch.now())
	if err != nil {
		return nil, err
	}
	return ch.checkSlots(&c, together[0], all, len(together)-1), nil
}

// CheckGroupSize rejects a group of simultaneous experiments that is larger than maxActive or
// maxPerHour, and so could never start.
func (ch *Checker) CheckGroupSize(ctx context.Context, together int) (*kube.Rejection, error) {
	c, err := kube.ChaosConfig(ctx, ch.kube)
	switch {
	case err != nil:
		return nil, err
	case c.MaxActive != nil && together > int(*c.MaxActive):
		return kube.Reject(reasonTooMany,
			"%d experiments must start together, but spec.chaos.maxActive of MooringConfig allows at most %d in the cluster", together,
			*c.MaxActive), nil
	case c.MaxPerHour != nil && together > int(*c.MaxPerHour):
		return kube.Reject(reasonTooFast,
			"%d experiments must start together, but spec.chaos.maxPerHour of MooringConfig allows at most %d in the cluster", together,
			*c.MaxPerHour), nil
	}
	return nil, nil
}

// CheckRules checks an experiment against the kill switch and the rules of MooringConfig, and returns
// that configuration. It reads from the API server, so that a change of the kill switch takes effect
// immediately.
func (ch *Checker) CheckRules(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy,
) (c v1alpha1.ChaosConfig, no *kube.Rejection, err error) {
	c, err = kube.ChaosConfig(ctx, ch.kube.Live)
	if err != nil {
		return c, nil, err
	}

	if c.Halt {
		return c, lifecycle.Halted(), nil
	}
	no, err = CheckAllowed(&c, e, p)
	return c, no, err
}

// CheckAllowed rejects a fault that MooringConfig does not allow for a policy's instances, or that
// exceeds maxDuration.
func CheckAllowed(c *v1alpha1.ChaosConfig, e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy) (*kube.Rejection, error) {
	fault, err := faultName(&e.Spec.Fault)
	if err != nil {
		return nil, err
	}
	if len(c.Allow) > 0 && !slices.ContainsFunc(c.Allow, func(rule v1alpha1.ChaosRule) bool { return ruleAllows(rule, p, fault) }) {
		return kube.Reject("NotAllowed", "no rule in spec.chaos.allow of MooringConfig allows %s in namespace %q for databases of grade %q",
			fault, p.Namespace, cmp.Or(p.Spec.Grade, "none")), nil
	}
	if c.MaxDuration != nil {
		if most, err := c.MaxDuration.Parse(); err != nil || e.Spec.Duration.Duration > most {
			return kube.Reject("TooLong", "the duration %v exceeds spec.chaos.maxDuration of MooringConfig (%s)", e.Spec.Duration.Duration,
				*c.MaxDuration), nil
		}
	}
	return nil, nil
}

// checkSlots enforces maxActive and maxPerHour. Experiments ahead of e in the queue count toward both
// limits. beside is the number of other experiments that must start together with e.
func (ch *Checker) checkSlots(
	c *v1alpha1.ChaosConfig, e *v1alpha1.ChaosExperiment, all []v1alpha1.ChaosExperiment, beside int,
) *kube.Rejection {
	active := 0
	ahead := 0
	all = ch.active.withReserved(e, all)
	startedAt := ch.active.startedRecently()
	for i := range all {
		o := &all[i]
		switch {
		case o.UID == e.UID:
		case !lifecycle.Admitted(o):
			if (waitsForSlot(o) && Precedes(o, e) || claims(o, e)) && ch.term.CheckExperiment(o) == nil {
				ahead++
			}
		default:
			if ch.active.stillActive(o, 0) {
				active++
			}
			if since := ch.now().Sub(lifecycle.AdmittedAt(o)); since >= -lifecycle.MaxClockSkew && since < time.Hour {
				startedAt[o.UID] = true
			}
		}
	}

	maps.DeleteFunc(startedAt, func(uid types.UID, lately bool) bool { return !lately || uid == e.UID })
	line := ""
	if ahead > 0 {
		line = fmt.Sprintf(", and %d others are ahead in the queue", ahead)
	}
	if beside > 0 {
		line += fmt.Sprintf(", and %d must start together", beside+1)
	}
	if c.MaxActive != nil && active+ahead+beside >= int(*c.MaxActive) {
		return kube.RejectBusy(reasonTooMany,
			"%d experiments are in progress%s: spec.chaos.maxActive of MooringConfig allows %d in the cluster", active, line, *c.MaxActive)
	}

	if c.MaxPerHour != nil && len(startedAt)+ahead+beside >= int(*c.MaxPerHour) {
		return kube.RejectBusy(reasonTooFast,
			"%d experiments started in the last hour%s: spec.chaos.maxPerHour of MooringConfig allows %d in the cluster", len(startedAt),
			line, *c.MaxPerHour)
	}
	return nil
}

// waitsForSlot reports whether an experiment waits only for maxActive or maxPerHour.
func waitsForSlot(e *v1alpha1.ChaosExperiment) bool {
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.TargetsResolved)
	return queued(e) && (c.Reason == reasonTooMany || c.Reason == reasonTooFast)
}

func ruleAllows(rule v1alpha1.ChaosRule, p *v1alpha1.DatabasePolicy, fault string) bool {
	in := len(rule.Namespaces) == 0 || slices.ContainsFunc(rule.Namespaces, func(n string) bool {
		beginning, open := strings.CutSuffix(n, "*")
		return n == p.Namespace || open && strings.HasPrefix(p.Namespace, beginning)
	})
	return in && (len(rule.Grades) == 0 || slices.Contains(rule.Grades, p.Spec.Grade)) &&
		(len(rule.Faults) == 0 || slices.Contains(rule.Faults, fault))
}

// faultName returns the name of the field that specifies the fault.
func faultName(f *v1alpha1.Fault) (string, error) {
	b, err := json.Marshal(f)
	if err != nil {
		return "", fmt.Errorf("determine fault kind: %w", err)
	}

	var fields map[string]json.RawMessage
	if err := json.Unmarshal(b, &fields); err != nil || len(fields) != 1 {
		return "", fmt.Errorf("determine fault kind: the experiment specifies %d faults: %w", len(fields), err)
	}

	for name := range fields {
		return name, nil
	}
	return "", nil
}
