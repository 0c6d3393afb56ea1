package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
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
	x := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
	before := &v1alpha1.MooringConfig{}
	briefly, cancel := context.WithTimeout(ctx, 2*time.Second)
	_ = s.Get(briefly, client.ObjectKeyFromObject(x), before) // only for a warning, so it must not prevent the halt
	cancel()
	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"chaos": map[string]any{"halt": on}}})
	if err != nil {
		return nil, nil, fmt.Errorf("encode halt: %w", err)
	}

	err = s.Patch(requestCtx, x, client.RawPatch(types.MergePatchType, patch), plugin.Strict())
	if apierrors.IsNotFound(err) {
		x = &v1alpha1.MooringConfig{
			ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName},
			Spec:       v1alpha1.MooringConfigSpec{Chaos: v1alpha1.ChaosConfig{Halt: on}},
		}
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
	err = c.VerifyChange(requestCtx, s, "mooringconfigs", x, now, func() bool { return now.Spec.Chaos.Halt == on })
	if err == nil && on {
		protectHalt(requestCtx, c, s, before, now)
	}
	return s, x, err
}

// protectHalt keeps GitOps tools from turning the kill switch off, or warns if it cannot.
func protectHalt(ctx context.Context, c *plugin.Client, s *plugin.Session, before, now *v1alpha1.MooringConfig) {
	for _, m := range haltManagers(before) {
		if !before.Spec.Chaos.Halt && m.Operation == metav1.ManagedFieldsOperationApply {
			fmt.Fprintf(c.ErrOut, "Warning: %q applies spec.chaos.halt: false and can turn the kill switch off again: "+
				"remove that field from the manifest of the MooringConfig\n", m.Manager)
		}
	}
	// If the switch was already on, the patch changed nothing and the field kept its manager, such as
	// kubectl. Only server-side apply adds a manager without changing the value.
	if !slices.ContainsFunc(haltManagers(now), func(m metav1.ManagedFieldsEntry) bool { return m.Manager != plugin.FieldManager }) {
		return
	}

	claim := fmt.Appendf(nil, `{"apiVersion":%q,"kind":"MooringConfig","metadata":{"name":%q},"spec":{"chaos":{"halt":true}}}`,
		v1alpha1.GroupVersion(), v1alpha1.ConfigName)
	if err := s.Patch(ctx, now, client.RawPatch(types.ApplyPatchType, claim), client.FieldOwner(plugin.FieldManager)); err != nil {
		fmt.Fprintf(c.ErrOut, "Warning: another field manager owns spec.chaos.halt, so a GitOps tool can turn the kill switch off: "+
			"%v; run this command again\n", err)
	}
}

// haltManagers returns the field managers that own spec.chaos.halt.
func haltManagers(x *v1alpha1.MooringConfig) []metav1.ManagedFieldsEntry {
	return slices.DeleteFunc(slices.Clone(x.ManagedFields), func(m metav1.ManagedFieldsEntry) bool {
		return m.FieldsV1 == nil || !strings.Contains(m.FieldsV1.GetRawString(), `"f:halt"`)
	})
}

// awaitHalt waits until the kill switch has stopped every fault.
func awaitHalt(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.MooringConfig, timeout time.Duration) error {
	fmt.Fprintln(c.Out, "kill switch is on; waiting for all faults to stop")
	ctx, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	r := progress.NewReporter(c.Out, c.Now)
	turnedOff := false
	last := x.DeepCopy()

	onUpdate := func(now *v1alpha1.MooringConfig) progress.State {
		if now.Status.ObservedGeneration < x.Generation || len(now.Status.Conditions) == 0 {
			return progress.Unprocessed
		}
		last = now.DeepCopy()
		r.Conditions(now.Status.Conditions)
		turnedOff = !now.Spec.Chaos.Halt
		if turnedOff || meta.IsStatusConditionTrue(now.Status.Conditions, v1alpha1.Halted) {
			return progress.Finished
		}
		return progress.Running
	}

	_, err := progress.Watch(ctx, c, &progress.Watcher[*v1alpha1.MooringConfig]{
		Session:  s,
		Object:   x,
		List:     &v1alpha1.MooringConfigList{},
		OnUpdate: onUpdate,
	})
	if turnedOff {
		err = plugin.Failf("the kill switch was turned off before all faults had stopped")
	}
	return errors.Join(c.PrintObject(s, last), progress.StoppedError(c, err, "halt", "see `"+c.Name+" status`; "+plugin.ManualStopHint))
}
