package chaos_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestHaltSetsTheSwitchAndWaits(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	out, _, err := c.Run(t.Context(), "chaos", "halt", "--timeout", "100ms")
	require.Equal(t, 3, plugintest.ExitStatus(err), "nobody carries it out: %v", err)
	require.Contains(t, out, "kill switch is on")
	var x v1alpha1.MooringConfig
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Name: v1alpha1.ConfigName}, &x))
	require.True(t, x.Spec.Chaos.Halt)
	out, _, err = c.Run(t.Context(), "status")
	require.NoError(t, err)
	require.Contains(t, out, "halted in the whole cluster")

	x.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.Halted, Status: metav1.ConditionTrue, Reason: "Halted", Message: "no active faults"},
	}
	require.NoError(t, c.Update(t.Context(), &x))
	out, _, err = c.Run(t.Context(), "chaos", "halt")
	require.NoError(t, err)
	require.Contains(t, out, "no active faults")

	_, _, err = c.Run(t.Context(), "chaos", "halt", "--off")
	require.NoError(t, err)
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Name: v1alpha1.ConfigName}, &x))
	require.False(t, x.Spec.Chaos.Halt)
}

func TestHaltProtectsTheSwitchFromOtherFieldManagers(t *testing.T) {
	const (
		apply  = metav1.ManagedFieldsOperationApply
		update = metav1.ManagedFieldsOperationUpdate
	)
	for name, tc := range map[string]struct {
		on        bool
		manager   string
		operation metav1.ManagedFieldsOperationType
		claimErr  error
		claims    []string
		warning   string
	}{
		"turned on by this plugin":     {on: true, manager: "mooringctl", operation: update},
		"turned on by an older plugin": {on: true, manager: "kubectl-mooring", operation: update, claims: []string{"mooringctl"}},
		"turned off by kubectl":        {manager: "kubectl-patch", operation: update},
		"off in Git": {
			manager:   "kustomize-controller",
			operation: apply,
			warning:   `"kustomize-controller" applies spec.chaos.halt: false`,
		},
		"claim fails": {on: true, manager: "kubectl-patch", operation: update, claimErr: errors.New("unavailable"),
			claims: []string{"mooringctl"}, warning: "unavailable; run this command again"},
	} {
		t.Run(name, func(t *testing.T) {
			config := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
			config.Spec.Chaos.Halt = tc.on
			config.Status.Conditions = []metav1.Condition{{Type: v1alpha1.Halted, Status: metav1.ConditionTrue}}
			owner := metav1.ManagedFieldsEntry{
				Manager:   tc.manager,
				Operation: tc.operation,
				FieldsV1:  metav1.NewFieldsV1(`{"f:spec":{"f:chaos":{"f:halt":{}}}}`),
			}
			limits := metav1.ManagedFieldsEntry{
				Manager:   "helm",
				Operation: apply,
				FieldsV1:  metav1.NewFieldsV1(`{"f:spec":{"f:chaos":{"f:maxActive":{}}}}`),
			}
			var claims []string
			c := plugintest.NewCluster(t, interceptor.Funcs{
				Get: func(ctx context.Context, w client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
					defer o.SetManagedFields([]metav1.ManagedFieldsEntry{limits, owner})
					return w.Get(ctx, key, o)
				},
				Patch: func(ctx context.Context, w client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
					if p.Type() == types.ApplyPatchType {
						claims = append(claims, (&client.PatchOptions{}).ApplyOptions(opts).FieldManager)
						return tc.claimErr
					}
					if !tc.on { // only a changed value gets a new manager
						owner.Manager = "mooringctl"
						owner.Operation = update
					}
					return w.Patch(ctx, o, p, opts...)
				},
			}, config)
			_, stderr, err := c.Run(t.Context(), "chaos", "halt")
			require.NoError(t, err)
			require.Equal(t, tc.claims, claims)
			require.Contains(t, stderr, tc.warning)
			require.Equal(t, tc.warning == "", stderr == "", stderr)
		})
	}
}
