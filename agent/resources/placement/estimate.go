package placement

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/pages"
)

const (
	// These are the least times that an estimate assumes, because pages.MeasureSpeed works in the CPU's caches. A walk over
	// 500 to 2,000 processes took 0.12 to 0.22 µs for each on AMD EPYC, and a migration needs two.
	minPageTime    = 1500 * time.Nanosecond
	minProcessTime = 300 * time.Nanosecond
	copyRate       = 5 << 30 // bytes per second
	// pauseFactor accounts for the pause after each batch, which is as long as the batch.
	pauseFactor = 2
	// batchTime is the CPU time of a typical batch.
	batchTime = 15 * time.Millisecond
)

// withOverhead adds to a measured time what a real migration has on top: larger page tables, wakeups and checks of progress.
// BenchmarkEstimate shows whether that is right.
func withOverhead(d time.Duration) time.Duration { return d * 3 / 2 }

// estimate is the cost of migrating an instance's memory.
type estimate struct {
	// bytes is the memory to migrate, and total all that can migrate.
	bytes, total int64
	processes    int
	// takes is the whole duration, and moving the part that the pages need, without the search for them.
	takes, moving time.Duration
}

func (e estimate) mostlyRemote() bool { return 2*e.bytes > e.total }

func (e estimate) String() string {
	processes := "1 process"
	if e.processes != 1 {
		processes = fmt.Sprintf("%d processes", e.processes)
	}
	return fmt.Sprintf("migrating %s of memory with %s takes about %s", units.Memory(e.bytes), processes, units.Estimate(e.takes))
}

// estimator predicts the cost of migrations.
type estimator struct {
	host     *host.Host
	moves    *moveLog
	migrator *migrator
	log      *slog.Logger

	// locate and measureSpeed are the functions of package pages, except in tests.
	locate       func(ctx context.Context, procRoot string, pids []int) (*pages.Footprint, error)
	measureSpeed func(a, b int) (pages.Speed, error)

	once  sync.Once
	speed pages.Speed
}

// footprint is an instance's memory at one time.
type footprint struct {
	pages.Footprint
	processes int
	speed     pages.Speed
	slowdown  float64
}

// measure locates an instance's memory. That takes up to a second, so callers should hold no lock.
func (es *estimator) measure(ctx context.Context, nodes []state.Node, in *state.Instance) *footprint {
	f := &footprint{speed: es.speedOn(nodes), slowdown: cmp.Or(es.moves.last.Load().Slowdown, 1)}
	g, err := es.host.Open(in)
	if err != nil {
		return f // a move fails for the same reason
	}

	pids, _ := g.Procs() // likewise
	f.processes = len(pids)
	found, err := es.locate(ctx, es.host.ProcRoot(), pids)
	if err == nil && len(found.Regions) > 0 {
		f.Footprint = *found
		return f
	}

	es.log.Debug("estimating a migration from the cgroup's counters", "component", "agent", "instance", in.ID, "err", err)
	// Assume the worst, that all processes share all memory.
	if now, err := host.ReadCgroup(g); err == nil {
		f.Regions = []pages.Region{{Bytes: inUseByNode(now), PageSize: int64(os.Getpagesize()), Processes: len(pids)}}
	}
	if huge, err := es.migrator.hugePages(g); err == nil {
		const smallestHugePage = 2 << 20
		f.Regions = append(f.Regions, pages.Region{Bytes: huge, PageSize: smallestHugePage, Processes: len(pids)})
	}
	return f
}

// speedOn measures the kernel's speed when it is first needed.
func (es *estimator) speedOn(nodes []state.Node) pages.Speed {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n state.Node) bool { return n.TotalBytes == 0 })
	if len(nodes) < 2 {
		return pages.Speed{}
	}

	es.once.Do(func() {
		speed, err := es.measureSpeed(nodes[0].ID, nodes[1].ID)
		if err != nil {
			es.log.Info("cannot measure the speed of migrations; assuming typical hardware", "component", "agent", "err", err)
			return
		}
		es.speed = pages.Speed{
			Page: withOverhead(speed.Page), Process: withOverhead(speed.Process), Touch: withOverhead(speed.Touch), Call: speed.Call,
		}
	})
	return es.speed
}

// moveTo estimates the migration of the memory that is not on the given nodes.
func (f *footprint) moveTo(nodes []int) estimate {
	e := estimate{processes: f.processes}
	var cpu, calls float64
	for _, r := range f.Regions {
		remote := bytesOutside(nodes, state.Resources{NodeBytes: r.Bytes})
		e.bytes = e.bytes + remote
		e.total = e.total + bytesOutside(nil, state.Resources{NodeBytes: r.Bytes})
		cpu += float64(remote) / float64(r.PageSize) * f.pageTime(r)
		if r.Processes == 1 && remote > 0 {
			calls = float64(f.processes) // each has memory of its own
		}
	}

	calls += cpu / float64(batchTime)
	e.moving = time.Duration(f.slowdown * (pauseFactor*cpu + calls*float64(f.speed.Call)))
	e.takes = e.moving + time.Duration(f.slowdown*pauseFactor*float64(withOverhead(f.Scan)))
	return e
}

// pageTime returns the CPU time for one page of a region, in nanoseconds.
func (f *footprint) pageTime(r pages.Region) float64 {
	copying := time.Duration(r.PageSize) * time.Second / copyRate
	visit := float64(max(f.speed.Process, minProcessTime))
	if r.PageSize == int64(os.Getpagesize()) {
		visit += f.Touched * float64(max(f.speed.Touch, minProcessTime))
	}
	return float64(max(f.speed.Page, minPageTime+copying)) + float64(max(0, r.Processes-1))*visit
}

// fullestNode returns the node that has most of the memory.
func (f *footprint) fullestNode(nodes []state.Node) int {
	return slices.MinFunc(nodes, func(a, b state.Node) int {
		return cmp.Compare(f.moveTo([]int{a.ID}).moving, f.moveTo([]int{b.ID}).moving)
	}).ID
}
