package daemon

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// TestCapacityIsReservedForRollback has one of two instances give up memory, which the other
// cannot have before that is certain.
func TestCapacityIsReservedForRollback(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.max", "4294967296\n")
	now := time.Hour
	f.clock = func() time.Duration { return now }
	a := f.agent(t)
	a.cfg.Pool.Class = "dedicated"
	server := NewServer(a, a.log)
	reserve := func(memory int64, period time.Duration) error {
		d := &agentpb.Reserve{Size: &agentpb.Size{MemoryBytes: &memory}, Period: durationpb.New(period)}
		_, err := server.Execute(t.Context(), &agentpb.ApplyRequest{Instance: "orders", Desired: &agentpb.ApplyRequest_Reserve{Reserve: d}})
		a.tick(t.Context())
		return err
	}
	grow := func() error {
		_, err := a.Resize(t.Context(), "ledger", cgroup.Size{MemoryBytes: new(int64(6) << 30)}, resize.Options{DryRun: true})
		return err
	}
	a.tick(t.Context())
	require.ErrorContains(t, grow(), "the maximum is 3112Mi")

	require.NoError(t, reserve(4<<30, time.Minute))
	fakenode.Write(t, f.Root+"/cgroup/db/orders/memory.max", "1073741824\n")
	a.tick(t.Context())
	require.ErrorContains(t, grow(), "the maximum is 3112Mi (3Gi reserved for resizes in progress)")
	machine := a.Snapshot().Pool.Places[1]
	require.Equal(t, state.PoolMemory, machine.Resource)
	require.EqualValues(t, 5<<30, machine.Committed)
	require.EqualValues(t, 3<<30, machine.Reserved)
	require.EqualValues(t, 3<<30, rpc.SnapshotToPB(a.Snapshot()).GetPool().GetPlaces()[1].GetReserved())

	now += time.Minute + time.Second
	require.NoError(t, grow(), "nobody has asked for it again")
	require.NoError(t, reserve(4<<30, time.Minute))
	require.Error(t, grow())
	require.NoError(t, reserve(0, 0))
	require.NoError(t, grow(), "it is certain by now")

	require.ErrorIs(t, reserve(4<<30, time.Hour), reject.ErrInvalid)
	require.ErrorIs(t, reserve(-1, time.Minute), reject.ErrInvalid)
	require.ErrorContains(t, reserve(1<<50, time.Minute), "more than this machine has")
}

// TestConcurrentGrowthReservesCapacityOnce has kubelets that have written nothing yet.
func TestConcurrentGrowthReservesCapacityOnce(t *testing.T) {
	f := newFixture(t)
	ids := []string{f.AddInstance(t, "/db/orders", "orders").ID, f.AddInstance(t, "/db/ledger", "ledger").ID}
	a := f.agent(t)
	a.cfg.Pool.Class = "dedicated"
	a.tick(t.Context())
	claim := func(id string, aboveRed bool) error {
		d := &agentpb.Reserve{
			Size:   &agentpb.Size{CpuMillicores: new(int64(500)), MemoryBytes: new(int64(4) << 30)},
			Period: durationpb.New(time.Minute),
			Grows:  true,
		}
		_, err := NewServer(a, a.log).Execute(t.Context(),
			&agentpb.ApplyRequest{Instance: id, AboveRed: aboveRed, Desired: &agentpb.ApplyRequest_Reserve{Reserve: d}})
		return err
	}
	errs := make([]error, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() { errs[i] = claim(id, false) })
	}

	all.Wait()
	first := slices.Index(errs, nil)
	require.GreaterOrEqual(t, first, 0, "%v", errs)
	require.ErrorIs(t, errs[1-first], reject.ErrNoRoom)
	require.ErrorContains(t, errs[1-first], "the maximum is 3112Mi (3Gi reserved")
	require.NoError(t, claim(ids[first], false), "who has it may ask again")
	require.NoError(t, claim(ids[1-first], true))
}

// tenant is an instance whose owner resizes it beside others.
type tenant struct {
	id  string
	has size
}

// size is millicores and bytes.
type size [2]int64

func (x *tenant) resize(a *Agent, to size) error {
	_, err := a.Resize(context.Background(), x.id, cgroup.Size{CPUMillicores: &to[0], MemoryBytes: &to[1]}, resize.Options{})
	if err == nil {
		x.has = to
	}
	return err
}

// turn has it ask for any size. One that is smaller it tries, and takes back or not.
func (x *tenant) turn(a *Agent) error {
	had := x.has
	to := size{100 * (1 + rand.Int64N(15)), (512 + 128*rand.Int64N(16)) << 20}
	if to[0] > had[0] || to[1] > had[1] {
		if err := x.resize(a, to); err != nil && !strings.Contains(err.Error(), "red line") {
			return err
		}
		return nil
	}
	if _, err := a.Reserve(x.id, cgroup.Size{CPUMillicores: &had[0], MemoryBytes: &had[1]}, time.Minute,
		admission.ReserveOptions{}); err != nil {
		return err
	}

	if err := x.resize(a, to); err != nil {
		return err
	}
	if rand.IntN(2) == 0 {
		if err := x.resize(a, had); err != nil {
			return fmt.Errorf("what was kept for it is refused: %w", err)
		}
	}

	_, err := a.Reserve(x.id, cgroup.Size{}, 0, admission.ReserveOptions{})
	return err
}

// TestConcurrentReservationsAddUp has the owners of eight instances ask for sizes all at
// once. No red line is ever passed, what somebody keeps room for is never refused, and in the end
// each place has promised what those that are there have.
func TestConcurrentReservationsAddUp(t *testing.T) {
	f := newFixture(t)
	var tenants []*tenant
	for i := range 8 {
		x := &tenant{fmt.Sprintf("/db/%d", i), size{200, 512 << 20}}
		f.AddInstance(t, x.id, x.id)
		k := &fakeCpuset{t: t, dir: f.Root + "/cgroup" + x.id}
		fakenode.Write(t, k.dir+"/cpu.max", "20000 100000\n")
		fakenode.Write(t, k.dir+"/memory.max", "536870912\n")
		if node := i % 3; node < 2 { // the others may use both
			k.set([]string{"0-1", "2-3"}[node], strconv.Itoa(node))
		}
		tenants = append(tenants, x)
	}

	a := f.agent(t)
	a.cfg.Pool.Class = "dedicated"
	a.tick(t.Context())
	places := func() []state.PoolPlace {
		tx := a.writer.Lock() // nobody is halfway
		defer tx.Unlock()
		p, err := a.capacity.Pool(a.Snapshot().Nodes, a.capacity.Current(a.Snapshot()))
		require.NoError(t, err)
		return p.State().Places
	}
	var all sync.WaitGroup
	var asking atomic.Int32
	for _, x := range tenants {
		asking.Add(1)
		all.Go(func() {
			defer asking.Add(-1)
			for range 20 {
				assert.NoError(t, x.turn(a))
			}
		})
	}

	for asking.Load() > 0 {
		a.tick(t.Context())
		for _, p := range places() {
			require.LessOrEqual(t, float64(p.Committed), p.Red*float64(p.Capacity)+1, "%+v", p)
		}
	}

	all.Wait()
	for _, p := range places() {
		sum := 0.0
		for i, x := range tenants {
			has := float64(x.has[map[string]int{state.PoolCPU: 0, state.PoolMemory: 1}[p.Resource]])
			switch {
			case p.Node == state.AllNodes, i%3 == p.Node:
				sum += has
			case i%3 == 2:
				sum += has / 2
			}
		}
		require.InDelta(t, sum, p.Committed, 1, "%+v", p)
	}
}
