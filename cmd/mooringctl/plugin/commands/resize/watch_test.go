package resize

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestWithoutATerminalProgressIsALineForEachTenth(t *testing.T) {
	var out bytes.Buffer
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)
	r := progress.NewReporter(&out, func() time.Time { return noon })
	bar := screen.NewBar(&out)
	x := &v1alpha1.InstanceResize{Status: v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeRunning,
		Targets: []v1alpha1.ResizeTargetStatus{
			{Pod: "orders-1", State: crdtypes.TargetSoaking, Now: &v1alpha1.ResizeFigures{
				CPU:        new(resource.MustParse("3200m")),
				CPUUsed:    new(resource.MustParse("620m")),
				Memory:     new(resource.MustParse("8Gi")),
				MemoryUsed: new(resource.MustParse("3Gi")),
				P99:        "4.2ms",
			}},
			{Pod: "orders-0", State: crdtypes.TargetPending},
		}}}
	for _, x.Status.Percent = range []int32{0, 41, 42, 57} {
		r.ShowProgress(bar, resizeProgress(x))
	}

	x.Status.Targets[0].Now = nil
	x.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ResizeComplete, Status: metav1.ConditionFalse, Reason: "WaitsForApproval"}}
	x.Status.Percent = 66
	r.ShowProgress(bar, resizeProgress(x))
	x.Status.Phase = v1alpha1.ResizeDone
	x.Status.Percent = 100
	r.ShowProgress(bar, resizeProgress(x))
	require.Equal(t, `12:00:00.000  41% orders-1 soaking cpu 0.62 of 3.20 memory 3072 MiB of 8192 MiB p99 4.2ms
12:00:00.000  57% orders-1 soaking cpu 0.62 of 3.20 memory 3072 MiB of 8192 MiB p99 4.2ms
12:00:00.000  66% WaitsForApproval
12:00:00.000  100% complete
`, out.String())
}
