package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// The CPU limits of the orders pods, in millicores. The first is low enough to throttle on a busy emulated node, and all
// fit a NUMA node with one CPU.
const (
	starvedCPU  = 250
	grownCPU    = 500
	originalCPU = 400
)

// autoscaling is the state of the autoscale case.
type autoscaling struct {
	*stage
	heavy    atomic.Bool
	answered atomic.Int64
}

// autoscale checks growth through a real kubelet. The scenarios check the decisions.
func (s *stage) autoscale(ctx context.Context) (err error) {
	a := &autoscaling{stage: s}
	defer func() {
		if err != nil {
			a.showState(ctx)
		}
		err = errors.Join(err, a.cleanUp(ctx))
	}()
	before, err := a.totalRestarts(ctx)
	if err != nil {
		return err
	}

	if err := a.growUnderLoad(ctx); err != nil {
		return err
	}

	after, err := a.totalRestarts(ctx)
	s.figures.Equal("restarts during autoscaling", float64(after-before), "", 0)
	s.figures.AtLeast("statements during autoscaling, none of which failed", float64(a.answered.Load()), "", 1)
	return err
}

// growUnderLoad runs grow while three clients query the primary. A failed statement ends it.
func (a *autoscaling) growUnderLoad(ctx context.Context) error {
	var finished atomic.Bool
	group, ctx := errgroup.WithContext(ctx)
	for range 3 {
		group.Go(func() error { return a.query(ctx, &finished) })
	}
	group.Go(func() error {
		defer finished.Store(true)
		return a.grow(ctx)
	})
	return group.Wait()
}

func (a *autoscaling) query(ctx context.Context, finished *atomic.Bool) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for !finished.Load() {
		sql := "SELECT count(*) FROM generate_series(1, 20000)"
		if !a.heavy.Load() {
			sql = "SELECT 1"
			time.Sleep(2 * time.Second)
		}
		if _, err := conn.Exec(ctx, sql); err != nil {
			return fmt.Errorf("a statement failed: %w", err)
		}
		a.answered.Add(1)
	}
	return nil
}

func (a *autoscaling) grow(ctx context.Context) error {
	if err := a.setLimits(ctx, starvedCPU); err != nil {
		return err
	}
	if err := a.configure(ctx, `{"mode":"Grow","cpu":{"min":"%dm","max":"%dm"}}`, starvedCPU, grownCPU); err != nil {
		return err
	}

	started := time.Now()
	a.heavy.Store(true)
	if err := a.awaitLimit(ctx, grownCPU, "orders-0"); err != nil {
		return err
	}

	a.heavy.Store(false)
	a.figures.Noted("from load to a larger limit by the kubelet", "s", time.Since(started).Seconds())
	resizes, err := a.awaitCluster(ctx, grownCPU)
	if err != nil {
		return err
	}

	first := slices.MinFunc(resizes, func(x, y v1alpha1.InstanceResize) int {
		return x.Status.Targets[0].FinishedAt.Compare(y.Status.Targets[0].FinishedAt.Time)
	}).Status.Targets[0]
	a.figures.Equal("the kubelet grew the starved primary first", truth(first.Pod == "orders-0" && first.Method == "kubelet"), "", 1)
	return nil
}

func (a *autoscaling) configure(ctx context.Context, format string, args ...any) error {
	return a.patchPolicy(ctx, "orders", `{"spec":{"autoscale":`+fmt.Sprintf(format, args...)+`}}`)
}

// await polls slowly, because polling takes CPU time from the node.
func (a *autoscaling) await(ctx context.Context, what string, check func(context.Context) error) error {
	return a.Eventually(ctx, what, func(ctx context.Context) error {
		err := check(ctx)
		if err != nil {
			time.Sleep(time.Second)
		}
		return err
	})
}

// awaitLimit waits until the kernel enforces a CPU limit on pods.
func (a *autoscaling) awaitLimit(ctx context.Context, millicores int, pods ...string) error {
	return a.await(ctx, fmt.Sprintf("%v to have %dm", pods, millicores), func(ctx context.Context) error {
		for _, pod := range pods {
			if values, err := a.control(ctx, pod, "cpu.max"); err != nil {
				return err
			} else if values[0] != fmt.Sprint(100*millicores, 100000) {
				return fmt.Errorf("cpu.max of %s is %s", pod, values[0])
			}
		}
		a.say("%v: %dm", pods, millicores)
		return nil
	})
}

// awaitCluster waits until all members have a limit and no resize is in progress. It returns the complete resizes.
func (a *autoscaling) awaitCluster(ctx context.Context, millicores int) (done []v1alpha1.InstanceResize, err error) {
	if err := a.awaitLimit(ctx, millicores, ordersPods()...); err != nil {
		return nil, err
	}

	err = a.await(ctx, "the resizes to complete", func(ctx context.Context) error {
		all, err := a.automaticResizes(ctx)
		// The controller retries growth that is rejected or times out on a slow node.
		done = slices.DeleteFunc(all, func(z v1alpha1.InstanceResize) bool {
			return z.Status.Phase == v1alpha1.ResizeRefused || z.Status.Phase == v1alpha1.ResizeRolledBack
		})
		for _, z := range done {
			if z.Status.Phase != v1alpha1.ResizeDone {
				return fmt.Errorf("%s is %q: %v", z.Name, z.Status.Phase, z.Status.Conditions)
			}
		}

		if err == nil && len(done) == 0 {
			err = errors.New("there are none")
		}
		return err
	})
	return done, err
}

func (a *autoscaling) automaticResizes(ctx context.Context) ([]v1alpha1.InstanceResize, error) {
	var list v1alpha1.InstanceResizeList
	c, err := a.mooring()
	if err == nil {
		err = c.List(ctx, &list, client.InNamespace(cluster.Namespace), client.HasLabels{"mooring.dev/autoscale"})
	}
	return list.Items, err
}

func (a *autoscaling) setLimits(ctx context.Context, millicores int) error {
	patch := fmt.Sprintf(`{"spec":{"containers":[{"name":"postgresql","resources":{"limits":{"cpu":"%dm"}}}]}}`, millicores)
	for _, pod := range ordersPods() {
		if _, err := a.Kubectl(ctx, "patch", "pod", pod, "-n", cluster.Namespace, "--subresource", "resize", "-p", patch); err != nil {
			return err
		}
	}
	return a.awaitLimit(ctx, millicores, ordersPods()...)
}

func (a *autoscaling) connect(ctx context.Context) (*pgx.Conn, error) {
	address, err := a.serverAddress(ctx, "orders-0")
	if err != nil {
		return nil, err
	}
	return pgx.Connect(ctx, "postgres://postgres@"+address+"/postgres?sslmode=disable")
}

func (a *autoscaling) totalRestarts(ctx context.Context) (total int32, err error) {
	for _, pod := range ordersPods() {
		n, podErr := a.restarts(ctx, pod)
		total = total + n
		err = errors.Join(err, podErr)
	}
	return total, err
}

func (a *autoscaling) showInstances(ctx context.Context) {
	out, _ := a.program(ctx, a.ctl(), "instances", "-n", cluster.Namespace) // the output includes any error
	a.show("kubectl mooring instances -n "+cluster.Namespace, out)
}

func (a *autoscaling) showState(ctx context.Context) {
	a.showInstances(ctx)
	for _, command := range []string{"get instanceresizes -o yaml", "get events"} {
		out, _ := a.Kubectl(ctx, append(strings.Fields(command), "-n", cluster.Namespace)...)
		a.show("kubectl "+command, out)
	}
	stat, err := a.control(ctx, "orders-0", "cpu.max", "cpu.stat")
	a.say("orders-0 after %d statements: %q (error: %v)", a.answered.Load(), stat, err)
}

func (a *autoscaling) cleanUp(ctx context.Context) error {
	err := a.configure(ctx, "null")
	_, deleteErr := a.Kubectl(ctx, "delete", "instanceresizes", "-n", cluster.Namespace, "-l", "mooring.dev/autoscale")
	return errors.Join(err, deleteErr, a.setLimits(ctx, originalCPU))
}
