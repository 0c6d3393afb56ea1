package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	growths = 9
	// sameTime is the ratio up to which two medians count as equal.
	sameTime = 1.25
)

// growth adds CPU to databases in a namespace with finished resizes and in one without, in turn.
func (m *measurement) growth(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	compared := m.bank.divisions[:2]
	for _, division := range compared {
		go func() { cancel(m.kubelets().work(ctx, division[0].namespace())) }()
	}

	seconds := make([][]float64, len(compared))
	for n := range min(growths, len(compared[0])) {
		for i, division := range compared {
			took, err := m.grow(ctx, division[len(division)-1-n])
			if err != nil {
				return fmt.Errorf("grow a database: %w (kubelets: %v)", err, context.Cause(ctx))
			}
			seconds[i] = append(seconds[i], took.Seconds())
		}
	}

	name := fmt.Sprintf("growth of one database beside %d finished resizes", pastResizes*len(compared[0]))
	beside := m.note(name, median(seconds[0]), "s")
	without := m.note("the same without them", median(seconds[1]), "s")
	m.most(name+", against none", beside.Value/without.Value, "times", sameTime)
	return nil
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// grow adds 100m to all members of a database cluster.
func (m *measurement) grow(ctx context.Context, c cluster) (time.Duration, error) {
	z := &v1alpha1.InstanceResize{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace(), Name: c.name() + "-grow"},
		Spec: v1alpha1.InstanceResizeSpec{
			Target:    v1alpha1.ResizeTarget{Policy: c.name()},
			Resources: v1alpha1.ResizeResources{CPU: new(millicores(1000*cpus + 100))},
		},
	}

	begun := time.Now()
	err := m.kube.Create(ctx, z)
	if err != nil {
		return 0, err
	}

	err = until(ctx, patience, func(ctx context.Context) error {
		err := m.kube.Get(ctx, client.ObjectKeyFromObject(z), z)
		if err == nil && !lifecycle.ResizeFinished(z.Status.Phase) {
			return fmt.Errorf("resize %q has not finished: %v", z.Name, z.Status.Conditions)
		}
		return err
	})
	if err == nil && z.Status.Phase != v1alpha1.ResizeDone {
		err = fmt.Errorf("resize %q is %s: %v", z.Name, z.Status.Phase, z.Status.Conditions)
	}
	return time.Since(begun), err
}
