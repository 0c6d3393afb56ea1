package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func (c *command) chaosCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Run and manage chaos experiments",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(c.chaosRunCommand(), c.listCommand("experiments", "List experiments, oldest first"), c.chaosAbortCommand(), c.chaosReportCommand(), c.chaosCompareCommand(), c.chaosHaltCommand(), c.chaosImportCommand(), c.chaosTemplatesCommand(), c.workflowCommand())
	return cmd
}

func (c *command) experimentRow(x *v1alpha1.ChaosExperiment) []any {
	ends := c.ends(x.Status.Deadline)
	if experimentOver(x) {
		ends = ""
	}
	v := verdict(x)
	return []any{x.Namespace, x.Name, x.Status.Fault, x.Spec.Target.Policy, targets(x), experimentPhase(x), v.Outcome, ends, x.Status.Hits,
		c.age(x.CreationTimestamp.Time), experimentMessage(x), rtoOf(v), rpoOf(v), x.Status.Report, x.Status.RequestedBy}
}

// verdict returns the experiment's verdict, or the zero value if it has none yet.
func verdict(x *v1alpha1.ChaosExperiment) v1alpha1.ExperimentVerdict {
	if x.Status.Verdict == nil {
		return v1alpha1.ExperimentVerdict{}
	}
	return *x.Status.Verdict
}

func rtoOf(v v1alpha1.ExperimentVerdict) string { return found(v.RecoveryTime, v.RecoveryTimeMeasured) }

func rpoOf(v v1alpha1.ExperimentVerdict) string {
	return found(v.DataLossWindow, v.DataLossWindowMeasured)
}

// found formats an RTO or RPO. It returns "" if the value is unknown.
func found(d *v1alpha1.Duration, measured bool) string {
	switch {
	case d == nil:
		return ""
	case measured:
		return string(*d) + " (measured)"
	}
	return string(*d)
}

func targets(x *v1alpha1.ChaosExperiment) string {
	var pods []string
	for _, t := range x.Status.Targets {
		pods = append(pods, t.Pod)
	}
	if len(pods) > 3 {
		return fmt.Sprintf("%d pods", len(pods))
	}
	return strings.Join(pods, ",")
}

func experimentPhase(x *v1alpha1.ChaosExperiment) v1alpha1.ExperimentPhase {
	return cmp.Or(x.Status.Phase, v1alpha1.ExperimentPending)
}

// experimentOver reports whether the experiment is in a final phase.
func experimentOver(x *v1alpha1.ChaosExperiment) bool {
	switch experimentPhase(x) {
	case v1alpha1.ExperimentPending, v1alpha1.ExperimentActive, v1alpha1.ExperimentRecovering:
		return false
	}
	return true
}

// experimentMessage returns the reason why the experiment did not run as specified, or "".
func experimentMessage(x *v1alpha1.ChaosExperiment) string {
	switch experimentPhase(x) {
	case v1alpha1.ExperimentDryRun, v1alpha1.ExperimentActive:
		return ""
	case v1alpha1.ExperimentRecovered:
		if v := verdict(x); v.Outcome == v1alpha1.OutcomeNotRecovered || v.Canary != "" && v.Canary != v1alpha1.CanaryResultPassed {
			return v.Message
		}
		if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.EffectObserved); c != nil && c.Status == metav1.ConditionFalse {
			return c.Message
		}
		return ""
	}
	if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.SteadyState); c != nil && c.Status == metav1.ConditionFalse {
		return c.Reason + ": " + c.Message
	}
	for _, t := range x.Status.Targets {
		if t.Message != "" {
			return t.Pod + ": " + t.Message
		}
	}
	return unmet(x.Status.Conditions)
}

func (c *command) chaosAbortCommand() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use:     "abort NAME",
		Short:   "Stop an experiment immediately",
		Example: "  " + c.name + " chaos abort slow-replica --watch",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.open()
			if err != nil {
				return otherwise(err, byHand)
			}
			return c.abort(cmd.Context(), s, args[0], watch)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print progress until the experiment finishes")
	return cmd
}

func (c *command) abort(ctx context.Context, s *session, name string, watch bool) error {
	c.writing = true
	x := &v1alpha1.ChaosExperiment{}
	key := client.ObjectKey{Namespace: s.namespace, Name: name}
	once, cancel := c.within(ctx)
	defer cancel()
	if err := s.Get(once, key, x); err != nil {
		if apierrors.IsNotFound(err) {
			return failed("%w experiment %q%s", errNone, name, c.inside(s))
		}
		return otherwise(c.explain("get chaosexperiments", err), byHand)
	}
	if experimentOver(x) {
		fmt.Fprintf(c.out, "experiment %s has already finished: %s\n", name, x.Status.Phase)
		return c.hand(s, x)
	}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"abort": true}})
	if err != nil {
		return fmt.Errorf("encode abort: %w", err)
	}
	if err := s.Patch(once, x, client.RawPatch(types.MergePatchType, patch), strict()); err != nil {
		return otherwise(c.explain("patch chaosexperiments", err), byHand)
	}
	now := &v1alpha1.ChaosExperiment{}
	if err := c.readBack(once, s, "chaosexperiments", x, now, func() bool { return now.Spec.Abort }); err != nil {
		return otherwise(err, byHand)
	}
	now.DeepCopyInto(x)
	fmt.Fprintf(c.out, "abort requested for experiment %s\n", name)
	err = c.takenUp(ctx, abortedWithin, "chaosexperiments", byHand, func(ctx context.Context) (bool, error) {
		now := &v1alpha1.ChaosExperiment{}
		if err := s.Get(ctx, key, now); err != nil {
			return apierrors.IsNotFound(err), err
		}
		now.DeepCopyInto(x)
		return x.Status.ObservedGeneration >= x.Generation, nil
	})
	if err != nil || !watch {
		return errors.Join(c.hand(s, x), err)
	}
	// The experiment may finish normally before the abort takes effect.
	err = c.followExperiment(ctx, s, x, v1alpha1.ExperimentAborted, v1alpha1.ExperimentRecovered)
	return errors.Join(c.hand(s, x), err)
}
