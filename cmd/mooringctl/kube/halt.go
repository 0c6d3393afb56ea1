package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func (c *command) chaosHaltCommand() *cobra.Command {
	var off bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "halt",
		Short: "Kill switch: stop all faults in the cluster and block new ones",
		Long: "halt stops every fault in the cluster, regardless of how it was started, and blocks new faults. It\n" +
			"returns when no fault is active. Use --off to allow experiments again.\n\n" +
			"If the API server is unavailable, use `mooringctl fault stop --all` with --agents.",
		Args:    cobra.NoArgs,
		Example: "  " + c.name + " chaos halt\n  " + c.name + " chaos halt --off",
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, x, err := c.setHalt(cmd.Context(), !off)
			switch {
			case err != nil && off:
				return err
			case err != nil:
				return otherwise(err, byHand)
			case off:
				fmt.Fprintln(c.out, "kill switch is off; experiments can start where policies allow them")
				return c.hand(s, x)
			}
			return c.halt(cmd.Context(), s, x, timeout)
		},
	}
	cmd.Flags().BoolVar(&off, "off", false, "turn the kill switch off and allow experiments again")
	cmd.Flags().DurationVar(&timeout, "timeout", time.Minute, "how long to wait for all faults to stop")
	return cmd
}

// setHalt turns the kill switch on or off.
func (c *command) setHalt(ctx context.Context, on bool) (*session, *v1alpha1.MooringConfig, error) {
	s, err := c.open()
	if err != nil {
		return nil, nil, err
	}
	c.writing = true
	once, cancel := c.within(ctx)
	defer cancel()
	x := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"chaos": map[string]any{"halt": on}}})
	if err != nil {
		return nil, nil, fmt.Errorf("encode halt: %w", err)
	}
	err = s.Patch(once, x, client.RawPatch(types.MergePatchType, patch), strict())
	if apierrors.IsNotFound(err) {
		x = &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}, Spec: v1alpha1.MooringConfigSpec{Chaos: v1alpha1.ChaosConfig{Halt: on}}}
		// Create without strict validation, because the Go type has fields that an older CRD lacks. The
		// halt field is verified below.
		if err = s.Create(once, x); apierrors.IsAlreadyExists(err) {
			err = s.Patch(once, x, client.RawPatch(types.MergePatchType, patch), strict())
		}
	}
	if err != nil {
		return nil, nil, c.explain("patch mooringconfigs", err)
	}
	now := &v1alpha1.MooringConfig{}
	return s, x, c.readBack(once, s, "mooringconfigs", x, now, func() bool { return now.Spec.Chaos.Halt == on })
}

// halt waits until the kill switch has stopped every fault.
func (c *command) halt(ctx context.Context, s *session, x *v1alpha1.MooringConfig, timeout time.Duration) error {
	fmt.Fprintln(c.out, "kill switch is on; waiting for all faults to stop")
	ctx, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	r, takenBack, last := c.reporter(), false, x.DeepCopy()
	err := c.follow(ctx, &follower{session: s, object: x, list: &v1alpha1.MooringConfigList{}, seen: func(o client.Object) progress {
		now, ok := o.(*v1alpha1.MooringConfig)
		if !ok || now.Status.ObservedGeneration < x.Generation || len(now.Status.Conditions) == 0 {
			return untouched
		}
		last = now.DeepCopy()
		r.conditions(now.Status.Conditions)
		takenBack = !now.Spec.Chaos.Halt
		if takenBack || meta.IsStatusConditionTrue(now.Status.Conditions, v1alpha1.Halted) {
			return over
		}
		return going
	}})
	if takenBack {
		err = failed("the kill switch was turned off before all faults had stopped")
	}
	return errors.Join(c.hand(s, last), c.stopped(err, "halt", "see `"+c.name+" status`; "+byHand))
}

// halted reports whether the kill switch is on. It returns false if the MooringConfig is missing or
// cannot be read.
func (c *command) halted(ctx context.Context, s *session) bool {
	ctx, cancel := c.within(ctx)
	defer cancel()
	var x v1alpha1.MooringConfig
	return s.Get(ctx, client.ObjectKey{Name: v1alpha1.ConfigName}, &x) == nil && x.Spec.Chaos.Halt
}
