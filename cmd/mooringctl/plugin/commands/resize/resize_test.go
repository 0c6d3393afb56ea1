package resize_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestResizeIgnoresTheOperatorOnlyWithTheFlag(t *testing.T) {
	var ignored []bool
	c := plugintest.NewCluster(t, interceptor.Funcs{
		Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			ignored = append(ignored, o.(*v1alpha1.InstanceResize).Spec.IgnoreOperator)
			return w.Create(ctx, o, opts...)
		},
	})
	for _, flags := range [][]string{nil, {"--ignore-operator"}} {
		_, _, err := c.Run(t.Context(), append([]string{"resize", "--policy", "orders", "--cpu", "2"}, flags...)...)
		require.NoError(t, err)
	}
	require.Equal(t, []bool{false, true}, ignored)
}

func TestResizeIsFollowedToItsEnd(t *testing.T) {
	for phase, want := range map[v1alpha1.ResizePhase]int{v1alpha1.ResizeDone: 0, v1alpha1.ResizeRolledBack: 1, v1alpha1.ResizeRefused: 1} {
		c := plugintest.NewCluster(t,
			interceptor.Funcs{Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				if err := w.Create(ctx, o, opts...); err != nil {
					return err
				}

				r, ok := o.DeepCopyObject().(*v1alpha1.InstanceResize)
				require.True(t, ok)
				r.Status = v1alpha1.InstanceResizeStatus{
					Phase:    phase,
					Progress: "1/1",
					Targets: []v1alpha1.ResizeTargetStatus{
						{Pod: "orders-1", Node: "n1", State: crdtypes.TargetVerified, Method: "kubelet", Message: "cpu.max reads 150000"},
					},
				}
				return w.Status().Update(ctx, r)
			}})
		out, _, err := c.Run(t.Context(), "resize", "--policy", "orders", "--cpu", "1500m", "--name", "r", "--watch")
		require.Equal(t, want, plugintest.ExitStatus(err), "%v", err)
		require.Contains(t, out, "orders-1 on n1 verified by kubelet: cpu.max reads 150000")
		require.Contains(t, out, "phase "+string(phase)+" 1/1")
	}
}
