package integration

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

func TestPercentFallsOnlyWhileAResizeIsTakenBack(t *testing.T) {
	for need, end := range map[int64]int32{0: 100, 600: 0} {
		w, _ := needing(t, need)
		w.newResize(cpu("500m"), soaks("2m", crdtypes.GuardLimit{MaxThrottled: "10%"}),
			func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = nil })
		last := int32(0)
		seen := map[int32]bool{}
		for !lifecycle.ResizeFinished(w.resized("grow").Status.Phase) {
			w.resizeTurn("grow")
			z := w.resized("grow")
			says := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete).Message
			if back := strings.Contains(says, "rolling back") || strings.Contains(says, "rolled back"); !back {
				require.GreaterOrEqual(t, z.Status.Percent, last)
			}
			last = z.Status.Percent
			seen[z.Status.Percent] = true
			w.after(time.Second)
		}

		require.Equal(t, end, last)
		require.Greater(t, len(seen), 5)
	}
}

func TestProgressUpdatesNeedFewWrites(t *testing.T) {
	w, _ := needing(t, 0)
	in := w.agents.nodes["n1"].reply.Instances[0]
	in.Resources.MemoryInUseBytes = 300<<20 + 5
	writes := 0
	patch := w.hooks.SubResourcePatch
	w.hooks.SubResourcePatch = func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
		opts ...client.SubResourcePatchOption) error {
		if sub == "status" {
			writes++
		}
		return patch(ctx, c, sub, o, p, opts...)
	}
	w.newResize(soaks("10m", crdtypes.GuardLimit{MaxThrottled: "10%"}), func(z *v1alpha1.InstanceResize) {
		z.Spec.Target.Pods = []string{"pg-1"}
	})
	for i := range 600 {
		cores := float64(i) / 1000
		in.Load = &agentpb.Load{CpuCores: &cores, P99: durationpb.New(time.Duration(i) * time.Millisecond)}
		w.resizeTurn("grow")
		if i == 300 {
			now := w.resized("grow").Status.Targets[0].Now
			require.Less(t, w.clock.Sub(now.At.Time), figuresEvery)
			require.Equal(t, "1 2Gi 300Mi", strings.Join([]string{now.CPU.String(), now.Memory.String(), now.MemoryUsed.String()}, " "))
			require.InDelta(t, 300, now.CPUUsed.MilliValue(), 5)
			p99, err := now.P99.Parse()
			require.NoError(t, err)
			require.InDelta(t, 300, p99.Milliseconds(), 5)
			require.InDelta(t, 50, w.resized("grow").Status.Percent, 2)
		}
		w.after(time.Second)
	}

	require.InDelta(t, 600/5, writes, 5)
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Nil(t, z.Status.Targets[0].Now)
}

func TestEachChangeOfATargetIsAnEvent(t *testing.T) {
	w, _ := needing(t, 900)
	w.newResize(cpu("500m"))
	w.resizeAll()
	close(w.events.Events)
	var all []string
	for e := range w.events.Events {
		if kind, rest, _ := strings.Cut(e, " pg-1, "); rest != "" {
			percent, _, _ := strings.Cut(rest, ":")
			all = append(all, kind+" "+percent)
		}
	}
	require.Equal(t, []string{"Normal Resizing 0 %", "Normal Soaking 2 %", "Warning RollingBack 14 %", "Warning RolledBack 0 %"}, all)
}

func TestMetricShowsResizeProgress(t *testing.T) {
	w, _ := needing(t, 0)
	w.newResize(cpu("500m"))
	for range 30 {
		w.resizeTurn("grow")
		w.after(time.Second)
	}
	percent := w.resized("grow").Status.Percent
	require.Positive(t, percent)
	require.Equal(t, []float64{float64(percent)}, w.gauge("mooring_controller_resize_percent"))
	w.resizeAll()
	require.Empty(t, w.gauge("mooring_controller_resize_percent"), "one that is over has none")
}
