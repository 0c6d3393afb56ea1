package kube

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// followResize prints the progress of a resize and updates r to its last version. It returns nil only if
// the resize or dry run succeeded on every target.
func (c *command) followResize(ctx context.Context, s *session, r *v1alpha1.InstanceResize) error {
	above, p, bar := c.withBar()
	defer bar.Close()
	last := r.DeepCopy()
	err := above.follow(ctx, &follower{session: s, object: r, list: &v1alpha1.InstanceResizeList{}, seen: func(o client.Object) progress {
		now, ok := o.(*v1alpha1.InstanceResize)
		if !ok {
			return going
		}
		last = now.DeepCopy()
		if resizeOver(now) {
			p.expectError(resizeWrong(now))
		}
		p.resize(now)
		p.progress(bar, resizeProgress(now))
		switch {
		case resizeOver(now):
			return over
		case now.Status.Phase == "" && len(now.Status.Conditions) == 0:
			return untouched
		}
		return going
	}})
	last.DeepCopyInto(r)
	if err != nil {
		return c.stopped(err, "resize "+r.Name, fmt.Sprintf("roll it back with `%s resize abort %s -n %s`", c.name, r.Name, r.Namespace))
	}
	return p.withoutRepeat(resizeWrong(r))
}

// resizeWrong returns an error if a finished resize did not succeed.
func resizeWrong(r *v1alpha1.InstanceResize) error {
	want := v1alpha1.ResizeDone
	if r.Spec.DryRun {
		want = v1alpha1.ResizeDryRun
	}
	if r.Status.Phase == want {
		return nil
	}
	return failed("resize %s ended as %s: %s", r.Name, r.Status.Phase, unmet(r.Status.Conditions))
}

// withBar returns a progress bar, with a client and a reporter that print above it on a terminal.
func (c *command) withBar() (*command, *reporter, *screen.Bar) {
	r, bar := c.reporter(), screen.NewBar(c.out)
	r.out = bar
	if bar.Terminal() {
		above := *c
		above.errOut = bar
		c = &above
	}
	return c, r, bar
}

// progress updates the bar. Without a terminal, it prints a line every 10 percent.
func (r *reporter) progress(bar *screen.Bar, p screen.Progress) {
	bar.Show(p)
	if tenth := fmt.Sprint(p.Percent / 10); !bar.Terminal() && p.Percent > 0 && r.told["tenth"] != tenth {
		r.told["tenth"] = tenth
		r.tell("progress", p.String())
	}
}

// resizeProgress returns the progress of x, with the metrics of the instance that is being resized.
func resizeProgress(x *v1alpha1.InstanceResize) screen.Progress {
	p := screen.Progress{Percent: int(x.Status.Percent), Step: strings.ToLower(string(cmp.Or(x.Status.Phase, v1alpha1.ResizePending)))}
	if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.ResizeComplete); c != nil && !resizeOver(x) {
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

// resize prints the changes in the status of a resize.
func (r *reporter) resize(x *v1alpha1.InstanceResize) {
	for _, t := range x.Status.Targets {
		what := fmt.Sprintf("%s on %s %s", t.Pod, t.Node, strings.ToLower(string(t.State)))
		if t.Method != "" {
			what += " by " + t.Method
		}
		r.tellMessage("target "+t.Pod, what, t.Message)
	}
	r.conditions(x.Status.Conditions)
	if x.Status.Phase != "" {
		r.tell("phase", strings.TrimSpace("phase "+string(x.Status.Phase)+" "+x.Status.Progress))
	}
}
