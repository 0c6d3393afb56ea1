package resize_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAnApprovalThatDidNotCountIsRepeated(t *testing.T) {
	r := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow"}}
	r.Spec.Approved = []string{"orders-1"}
	r.Status = v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeRunning, Next: "orders-1", FourEyes: true}
	c := plugintest.NewCluster(t, interceptor.Funcs{}, r)
	out, _, err := c.Run(t.Context(), "resize", "approve", "grow")
	require.NoError(t, err)
	require.Contains(t, out, "it counts unless you requested")
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(r), r))
	require.Equal(t, []string{"orders-1"}, r.Spec.Reapproved)
}

func TestAnInstancesTurnIsApproved(t *testing.T) {
	r := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow"}}
	r.Status = v1alpha1.InstanceResizeStatus{
		Phase:   v1alpha1.ResizeRunning,
		Next:    "orders-1",
		Targets: []v1alpha1.ResizeTargetStatus{{Pod: "orders-1"}, {Pod: "orders-0"}},
	}
	early := r.DeepCopy()
	done := r.DeepCopy()
	early.Name = "early"
	early.Status.Next = ""
	done.Name = "done"
	done.Status.Phase = v1alpha1.ResizeDone
	c := plugintest.NewCluster(t, interceptor.Funcs{}, r, early, done)
	aborted := false
	for _, row := range []struct {
		args      []string
		status    int
		says      string
		approved  []string
		suspended bool
	}{
		{[]string{"approve", "grow"}, 0, "orders-1 is approved", []string{"orders-1"}, false},
		{[]string{"approve", "grow"}, 0, "already", []string{"orders-1"}, false},
		{[]string{"approve", "grow", "orders-7"}, 2, `no instance "orders-7"`, []string{"orders-1"}, false},
		{[]string{"approve", "grow", "orders-0"}, 0, "orders-0 is approved", []string{"orders-1", "orders-0"}, false},
		{[]string{"approve", "early"}, 1, "is not waiting for approval", []string{"orders-1", "orders-0"}, false},
		{[]string{"suspend", "grow"}, 0, "the current instance will finish", []string{"orders-1", "orders-0"}, true},
		{[]string{"resume", "grow"}, 0, "is resumed", []string{"orders-1", "orders-0"}, false},
		{[]string{"suspend", "done"}, 1, "already finished: Complete", []string{"orders-1", "orders-0"}, false},
		{[]string{"abort", "done"}, 1, "already finished: Complete", []string{"orders-1", "orders-0"}, false},
		{[]string{"abort", "grow"}, 0, "will be rolled back", []string{"orders-1", "orders-0"}, false},
		{[]string{"suspend", "other"}, 1, `no resize "other"`, []string{"orders-1", "orders-0"}, false},
	} {
		aborted = aborted || row.args[0] == "abort" && row.status == 0
		out, _, err := c.Run(t.Context(), append([]string{"resize"}, row.args...)...)
		text := out
		if err != nil {
			text += err.Error()
		}

		require.Equal(t, row.status, plugintest.ExitStatus(err), "%v: %s", row.args, text)
		require.Contains(t, text, row.says)
		var now v1alpha1.InstanceResize
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(r), &now))
		require.Equal(t, row.approved, now.Spec.Approved)
		require.Equal(t, row.suspended, now.Spec.Suspend)
		require.Equal(t, aborted, now.Spec.Abort)
	}
}

// TestResizeUpdateReportsTheControllersResponse has one that takes a second, and none.
func TestResizeUpdateReportsTheControllersResponse(t *testing.T) {
	for _, there := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow", Generation: 1}}
			r.Status = v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeRunning, ObservedGeneration: 1}
			c := plugintest.NewCluster(t,
				interceptor.Funcs{Patch: func(ctx context.Context, w client.WithWatch, o client.Object, p client.Patch,
					opts ...client.PatchOption) error {
					if err := w.Patch(ctx, o, p, opts...); err != nil {
						return err
					}

					z := o.DeepCopyObject().(*v1alpha1.InstanceResize)
					z.Generation++ // as the API server does
					if err := w.Update(ctx, z); err != nil || !there {
						return err
					}

					time.AfterFunc(time.Second, func() {
						z.Status.ObservedGeneration = z.Generation
						z.Status.Conditions = []metav1.Condition{
							{
								Type:    v1alpha1.ResizeComplete,
								Status:  metav1.ConditionFalse,
								Reason:  "Suspended",
								Message: "2 instances wait",
							},
						}
						_ = w.Status().Update(context.WithoutCancel(ctx), z) // the command says so if not
					})
					return nil
				}}, r)
			out, _, err := c.Run(t.Context(), "resize", "suspend", "grow")
			require.Contains(t, out, "resize grow is suspended")
			if there {
				require.NoError(t, err)
				require.Contains(t, out, "acknowledged by the controller: Running, 2 instances wait")
				return
			}

			require.Equal(t, 3, plugintest.ExitStatus(err), "%v", err)
			require.ErrorContains(t, err, "no controller acknowledged the request within 10s")
		})
	}
}

func TestAnAbortThatTheClusterDoesNotKnowIsNoSuccess(t *testing.T) {
	r := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow"}}
	c := plugintest.NewCluster(t, interceptor.Funcs{
		// As an API server does whose definition has no such field.
		Patch: func(_ context.Context, _ client.WithWatch, _ client.Object, _ client.Patch, opts ...client.PatchOption) error {
			if (&client.PatchOptions{}).ApplyOptions(opts).AsPatchOptions().FieldValidation == metav1.FieldValidationStrict {
				return apierrors.NewBadRequest(`strict decoding error: unknown field "spec.abort"`)
			}
			return nil
		},
	}, r)
	out, _, err := c.Run(t.Context(), "resize", "abort", "grow")
	require.ErrorContains(t, err, `unknown field "spec.abort"`)
	require.Empty(t, out)
}
