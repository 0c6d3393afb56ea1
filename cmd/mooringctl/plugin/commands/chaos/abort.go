package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func newAbortCommand(c *plugin.Client) *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use:     "abort NAME",
		Short:   "Stop an experiment immediately",
		Example: "  " + c.Name + " chaos abort slow-replica --watch",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.Open()
			if err != nil {
				return plugin.WithHint(err, plugin.ManualStopHint)
			}
			return abort(cmd.Context(), c, s, args[0], watch)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print progress until the experiment finishes")
	return cmd
}

func abort(ctx context.Context, c *plugin.Client, s *plugin.Session, name string, watch bool) error {
	c.Writing = true
	x := &v1alpha1.ChaosExperiment{}
	key := client.ObjectKey{Namespace: s.Namespace, Name: name}
	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if err := s.Get(requestCtx, key, x); err != nil {
		if apierrors.IsNotFound(err) {
			return plugin.Failf("%w experiment %q%s", plugin.ErrNotFound, name, c.InNamespace(s))
		}
		return plugin.WithHint(c.APIError("get chaosexperiments", err), plugin.ManualStopHint)
	}
	if resources.ExperimentFinished(x) {
		fmt.Fprintf(c.Out, "experiment %s has already finished: %s\n", name, x.Status.Phase)
		return c.PrintObject(s, x)
	}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"abort": true}})
	if err != nil {
		return fmt.Errorf("encode abort: %w", err)
	}
	if err := s.Patch(requestCtx, x, client.RawPatch(types.MergePatchType, patch), plugin.Strict()); err != nil {
		return plugin.WithHint(c.APIError("patch chaosexperiments", err), plugin.ManualStopHint)
	}
	now := &v1alpha1.ChaosExperiment{}
	if err := c.VerifyChange(requestCtx, s, "chaosexperiments", x, now, func() bool { return now.Spec.Abort }); err != nil {
		return plugin.WithHint(err, plugin.ManualStopHint)
	}
	now.DeepCopyInto(x)
	fmt.Fprintf(c.Out, "abort requested for experiment %s\n", name)
	err = c.AwaitController(ctx, plugin.AbortTimeout, "chaosexperiments", plugin.ManualStopHint, func(ctx context.Context) (bool, error) {
		now := &v1alpha1.ChaosExperiment{}
		if err := s.Get(ctx, key, now); err != nil {
			return apierrors.IsNotFound(err), err
		}
		now.DeepCopyInto(x)
		return x.Status.ObservedGeneration >= x.Generation, nil
	})
	if err != nil || !watch {
		return errors.Join(c.PrintObject(s, x), err)
	}
	// The experiment may finish normally before the abort takes effect.
	err = watchExperiment(ctx, c, s, x, v1alpha1.ExperimentAborted, v1alpha1.ExperimentRecovered)
	return errors.Join(c.PrintObject(s, x), err)
}
