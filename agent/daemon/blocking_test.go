package daemon

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

// hungSystemd does not respond until release is closed.
type hungSystemd struct {
	called  atomic.Bool
	release chan struct{}
}

func (s *hungSystemd) Keep(systemd.Limits) error {
	s.called.Store(true)
	<-s.release
	return nil
}

func TestOtherInstancesAreResizedAndPlacedWhileSystemdHangs(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/system.slice/orders.service", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	a := f.agent(t)
	systemd := &hungSystemd{release: make(chan struct{})}
	a.capacity.Close() // wire opens its files again
	a.wire(systemd, measurements{a})
	a.capabilities = append(a.capabilities, state.Capability{Name: "service-stop", OK: true})
	a.tick(t.Context())
	resize := func(name string, millicores int64) error {
		_, err := a.Resize(t.Context(), name, cgroup.Size{CPUMillicores: &millicores}, resize.Options{})
		return err
	}
	require.NoError(t, resize("orders", 1500))

	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(systemd.release)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wg.Go(func() { a.resizes.Run(ctx) })
	require.Eventually(t, func() bool {
		a.tick(ctx)
		return systemd.called.Load()
	}, fakenode.WaitTimeout, 10*time.Millisecond)

	done := make(chan error, 1)
	wg.Go(func() {
		errResize := resize("ledger", 700)
		_, errPlace := a.Place(ctx, "ledger", numa.SingleNode, nil, placement.Options{DryRun: true})
		a.resizes.EnforceSizes(ctx, a.Snapshot())
		done <- errors.Join(errResize, errPlace)
	})
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(fakenode.WaitTimeout):
		t.Error("a request for another instance waits for systemd")
	}
}

// componentLocks returns the mutexes of the agent's components, with names such as "injector.Manager.mu".
// It uses reflection because they are unexported, and so that it also finds those that are added later.
func componentLocks(a *Agent) map[sync.Locker]string {
	locks := map[sync.Locker]string{}
	visited := map[any]bool{}
	var visit func(v reflect.Value)
	visit = func(v reflect.Value) {
		for i := range v.NumField() {
			field := reflect.Indirect(v.Field(i))
			if field.Kind() != reflect.Struct {
				continue
			}

			pointer := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface()
			switch pointer.(type) {
			case *cri.Runtime: // it answers with its own lock, which it never holds for long
			case *sync.Mutex, *sync.RWMutex:
				locks[pointer.(sync.Locker)] = v.Type().String() + "." + v.Type().Field(i).Name
			default:
				if strings.Contains(field.Type().PkgPath(), "/mooring/agent/") && !visited[pointer] {
					visited[pointer] = true
					visit(field)
				}
			}
		}
	}
	visit(reflect.ValueOf(a).Elem())
	return locks
}

func TestTheRuntimeIsAnsweredWhileEveryComponentIsLocked(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	r := f.StartRuntime(t, a.runtime)
	c := cri.Container{PodUID: "u1", Name: "db"}
	a.runtime.Keep(map[cri.Container]cri.Place{c: {CPUs: "0-1", Mems: "0"}}, time.Now())
	require.Eventually(t, func() bool { return r.Resize(t) == "0-1 0" }, fakenode.WaitTimeout, time.Millisecond)

	var held []string
	for lock, name := range componentLocks(a) {
		lock.Lock()
		defer lock.Unlock()
		held = append(held, name)
	}
	require.Subset(t, held, []string{
		"writer.Writer.mu", "writer.KeyedMutex.mu", "writer.pendingUpdates.mu", "injector.tableLock.Mutex",
		"placement.migrations.mu", "resize.operationStore.mu",
	})
	require.Equal(t, "0-1 0", r.Resize(t))
	reply, err := r.CreateContainer(t.Context(), &api.CreateContainerRequest{
		Pod: &api.PodSandbox{Uid: c.PodUID}, Container: &api.Container{Id: "c2", Name: c.Name},
	})
	require.NoError(t, err)
	require.Equal(t, "0-1", reply.GetAdjust().GetLinux().GetResources().GetCpu().GetCpus())
}
