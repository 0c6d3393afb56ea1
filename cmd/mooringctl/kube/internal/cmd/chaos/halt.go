package chaos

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

	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/progress"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func newHaltCommand(c *plugin.Client) *cobra.Command {
	var off bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "halt",
		Short: "Kill switch: stop all faults in the cluster and block new ones",
		Long: "halt stops every fault in the cluster, regardless of how it was started, and blocks new faults. It\n" +
			"returns when no fault is active. Use --off to allow experiments again.\n\n" +
			"If the API server is unavailable, use `mooringctl fault stop --all` with --agents.",
		Args:    cobra.NoArgs,
		Example: "  " + c.Name + " chaos halt\n  " + c.Name + " chaos halt --off",
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, x, err := setHalt(cmd.Context(), c, !off)
			switch {
			case err != nil && off:
				return err
			case err != nil:
				return plugin.WithHint(err, plugin.ManualStopHint)
			case off:
				fmt.Fprintln(c.Out, "kill switch is off; experiments can start where policies allow them")
				return c.PrintObject(s, x)
			}
			return awaitHalt(cmd.Context(), c, s, x, timeout)
		},
	}
	cmd.Flags().BoolVar(&off, "off", false, "turn the kill switch off and allow experiments again")
	cmd.Flags().DurationVar(&timeout, "timeout", time.Minute, "how long to wait for all faults to stop")
	return cmd
}

// setHalt turns the kill switch on or off.
func setHalt(ctx context.Context, c *plugin.Client, on bool) (*plugin.Session, *v1alpha1.MooringConfig, error) {
	s, err := c.Open()
	if err != nil {
		return nil, nil, err
	}
	c.Writing = true
	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()
	x := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"chaos": map[string]any{"halt": on}}})
	if err != nil {
		return nil, nil, fmt.Errorf("encode halt: %w", err)
	}
	err = s.Patch(requestCtx, x, client.RawPatch(types.MergePatchType, patch), plugin.Strict())
	if apierrors.IsNotFound(err) {
		x = &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}, Spec: v1alpha1.MooringConfigSpec{Chaos: v1alpha1.ChaosConfig{Halt: on}}}
		// Create without strict validation, because the Go type has fields that an older CRD lacks. The
		// halt field is verified below.
		if err = s.Create(requestCtx, x); apierrors.IsAlreadyExists(err) {
			err = s.Patch(requestCtx, x, client.RawPatch(types.MergePatchType, patch), plugin.Strict())
		}
	}
	if err != nil {
		return nil, nil, c.APIError("patch mooringconfigs", err)
	}
	now := &v1alpha1.MooringConfig{}
	return s, x, c.VerifyChange(requestCtx, s, "mooringconfigs", x, now, func() bool { return now.Spec.Chaos.Halt == on })
}

// awaitHalt waits until the kill switch has stopped every fault.
func awaitHalt(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.MooringConfig, timeout time.Duration) error {
	fmt.Fprintln(c.Out, "kill switch is on; waiting for all faults to stop")
	ctx, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	r, turnedOff, last := progress.NewReporter(c.Out, c.Now), false, x.DeepCopy()
	err := progress.Watch(ctx, c, &progress.Watcher{Session: s, Object: x, List: &v1alpha1.MooringConfigList{}, OnUpdate: func(o client.Object) progress.State {
		now, ok := o.(*v1alpha1.MooringConfig)
		if !ok || now.Status.ObservedGeneration < x.Generation || len(now.Status.Conditions) == 0 {
			return progress.Unprocessed
		}
		last = now.DeepCopy()
		r.Conditions(now.Status.Conditions)
		turnedOff = !now.Spec.Chaos.Halt
		if turnedOff || meta.IsStatusConditionTrue(now.Status.Conditions, v1alpha1.Halted) {
			return progress.Finished
		}
		return progress.Running
	}})
	if turnedOff {
		err = plugin.Failf("the kill switch was turned off before all faults had stopped")
	}
	return errors.Join(c.PrintObject(s, last), progress.StoppedError(c, err, "halt", "see `"+c.Name+" status`; "+plugin.ManualStopHint))
}
