package resize

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// watchResize prints the progress of a resize and updates r to its last version. It returns nil only if
// the resize or dry run succeeded on every target.
func watchResize(ctx context.Context, c *plugin.Client, s *plugin.Session, r *v1alpha1.InstanceResize) error {
	above, p, bar := progress.WithBar(c)
	defer bar.Close()

	onUpdate := func(now *v1alpha1.InstanceResize) progress.State {
		if resources.ResizeFinished(now) {
			p.ExpectError(resources.ResizeError(now))
		}
		p.Resize(now)
		p.ShowProgress(bar, resizeProgress(now))
		switch {
		case resources.ResizeFinished(now):
			return progress.Finished
		case now.Status.Phase == "" && len(now.Status.Conditions) == 0:
			return progress.Unprocessed
		}
		return progress.Running
	}

	last, err := progress.Watch(ctx, above, &progress.Watcher[*v1alpha1.InstanceResize]{
		Session:  s,
		Object:   r,
		List:     &v1alpha1.InstanceResizeList{},
		OnUpdate: onUpdate,
	})
	last.DeepCopyInto(r)
	if err != nil {
		return progress.StoppedError(c, err, "resize "+r.Name,
			fmt.Sprintf("roll it back with `%s resize abort %s -n %s`", c.Name, r.Name, r.Namespace))
	}
	return p.WithoutRepeat(resources.ResizeError(r))
}

// resizeProgress returns the progress of x, with the metrics of the instance that is being resized.
func resizeProgress(x *v1alpha1.InstanceResize) screen.Progress {
	p := screen.Progress{Percent: int(x.Status.Percent), Step: strings.ToLower(string(cmp.Or(x.Status.Phase, v1alpha1.ResizePending)))}
	if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.ResizeComplete); c != nil && !resources.ResizeFinished(x) {
		p.Step = c.Reason
	}

	for i := range x.Status.Targets {
		t := &x.Status.Targets[i]
		if t.Now == nil {
			continue
		}

		p.Step = t.Pod + " " + strings.ToLower(string(t.State))
		if t.Now.CPU != nil {
			p.CPU = t.Now.CPU.AsApproximateFloat64()
		}
		if t.Now.CPUUsed != nil {
			p.CPUUsed = t.Now.CPUUsed.AsApproximateFloat64()
		}
		if t.Now.Memory != nil {
			p.Memory = t.Now.Memory.Value()
		}

		if t.Now.MemoryUsed != nil {
			p.InUse = t.Now.MemoryUsed.Value()
		}
		p.P99, _ = t.Now.P99.Parse() // 0 means unknown
	}
	return p
}
