package pages

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"
)

const (
	// Measure reads the mappings of the largestProcesses, and of otherProcesses that stand for the rest.
	largestProcesses = 16
	otherProcesses   = 48
	// A shared segment is sampled in up to maxSharedSamples huge pages, or runs of samplePages ordinary ones.
	maxSharedSamples = 1024
	samplePages      = 64
)

// Footprint describes an instance's mapped and shared memory. Each page counts once.
type Footprint struct {
	Regions []Region
	// Touched is the fraction (0 to 1) of the shared, ordinary pages that an average process has touched.
	Touched float64
	// Scan is about the CPU time that a Mover needs to find the pages.
	Scan time.Duration
}

// Region is memory whose pages take equally long to migrate.
type Region struct {
	// Bytes is by NUMA node.
	Bytes    map[int]int64
	PageSize int64
	// Processes is how many map each page. The kernel visits them all, even those that have not touched it.
	Processes int
	// Cache is true for mapped files.
	Cache bool
}

// Where returns the fraction (0 to 1) of the processes' memory on each NUMA node. Page cache is excluded. See Measure.
func Where(ctx context.Context, procRoot string, pids []int) (map[int]float64, error) {
	f, err := Measure(ctx, procRoot, pids)
	if err != nil {
		return nil, err
	}

	shares := map[int]float64{}
	all := 0.0
	for _, r := range f.Regions {
		for node, bytes := range r.Bytes {
			if !r.Cache {
				shares[node] += float64(bytes)
				all += float64(bytes)
			}
		}
	}

	for node := range shares {
		shares[node] /= all
	}
	return shares, nil
}

// Measure locates the memory of an instance's processes, without moving it. It samples the processes and the pages of a
// large server. It avoids /proc/PID/numa_maps, because reading that file blocks mmap and thread creation in the process,
// for seconds with large shared buffers.
func Measure(ctx context.Context, procRoot string, pids []int) (*Footprint, error) {
	spans, err := readSpans(procRoot)
	if err != nil {
		return nil, err
	}

	// Lock the thread, because the scans are timed with its CPU clock.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	s := &survey{procRoot: procRoot, swap: swaps(procRoot), sharers: map[fileID]float64{}, segments: map[fileID]tally{}}
	s.processes = sampleProcesses(procRoot, pids)
	s.shared = newSegmentSet(procRoot, maxSharedSamples)
	s.shared.huge = (*hugeFile).count
	s.shared.ordinary = func(seg segment) error {
		if err := s.sampleSegment(seg); gone(err) {
			return err
		}
		return nil // readMappings falls back to the page table
	}
	if err := s.readMappings(ctx); err != nil {
		return nil, err
	}

	c := newCounter(spans, max(1, (s.chunks+maxChunks-1)/maxChunks))
	for _, p := range s.processes {
		began := threadCPUTime()
		err := c.process(ctx, filepath.Join(procRoot, strconv.Itoa(p.pid)), p.ranges, p.weight)
		if err != nil && (ctx.Err() != nil || !ended(procRoot, p.pid)) {
			return nil, fmt.Errorf("locate the memory of process %d: %w", p.pid, err)
		}
		s.addScan(began, p.weight*float64(c.every))
	}
	return s.footprint(c, len(pids)), nil
}

// sampledProcess stands for weight processes.
type sampledProcess struct {
	pid int
	// anonymous and shared count its resident pages.
	anonymous, shared int64
	weight            float64
	ranges            []sampleRange
}

// sampleProcesses chooses the processes to read, the largest first.
func sampleProcesses(procRoot string, pids []int) []sampledProcess {
	all := make([]sampledProcess, len(pids))
	for i, pid := range pids {
		var size, resident, shared int64
		statm, _ := os.ReadFile(filepath.Join(procRoot, strconv.Itoa(pid), "statm")) // it may have exited
		_, _ = fmt.Sscan(string(statm), &size, &resident, &shared)
		all[i] = sampledProcess{pid: pid, anonymous: resident - shared, shared: shared, weight: 1}
	}

	slices.SortStableFunc(all, func(a, b sampledProcess) int { return cmp.Compare(b.anonymous, a.anonymous) })
	if len(all) <= largestProcesses+otherProcesses {
		return all
	}

	chosen := slices.Clone(all[:largestProcesses])
	rest := all[largestProcesses:]
	for i := range otherProcesses {
		similar := rest[i*len(rest)/otherProcesses : (i+1)*len(rest)/otherProcesses]
		p := similar[rand.IntN(len(similar))]
		p.weight = float64(len(similar))
		chosen = append(chosen, p)
	}
	return chosen
}

// survey is the state of Measure.
type survey struct {
	procRoot  string
	swap      bool
	processes []sampledProcess
	// chunks is the size of their private mappings.
	chunks int
	shared *segmentSet
	// sharers counts the processes that map each segment, and segments has the bytes of those in ordinary pages.
	sharers  map[fileID]float64
	segments map[fileID]tally
	scan     time.Duration
}

// addScan adds the CPU time since began, which stands for factor times as much work.
func (s *survey) addScan(began time.Duration, factor float64) {
	s.scan += time.Duration(float64(threadCPUTime()-began) * factor)
}

// readMappings samples the shared segments, and lists the private mappings.
func (s *survey) readMappings(ctx context.Context) error {
	ranges := 0
	seen := map[string]bool{}
	for i := range s.processes {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		p := &s.processes[i]
		began := threadCPUTime()
		areas, err := mapped(filepath.Join(s.procRoot, strconv.Itoa(p.pid)))
		s.addScan(began, 2*p.weight) // Shared and Private both read them
		if err == nil {
			err = s.shared.visit(p.pid, areas)
		}
		if err != nil && !ended(s.procRoot, p.pid) {
			return fmt.Errorf("locate the memory of process %d: %w", p.pid, err)
		}
		for _, a := range areas {
			if a.segment() || a.hugeSegment() {
				s.sharers[a.fileID()] += p.weight
			}
			// If the file of a segment cannot be mapped, the page table shows at least what this process has touched.
			if a.private() || a.segment() && s.segments[a.fileID()] == nil {
				s.addRange(p, a, seen)
			}
		}

		ranges += len(p.ranges)
		if ranges > maxSampleRanges {
			return fmt.Errorf("%d of the instance's processes have more than %d mappings", i+1, maxSampleRanges)
		}
	}
	return nil
}

// addRange adds a private mapping. seen has those of earlier processes: a fork keeps the addresses.
func (s *survey) addRange(p *sampledProcess, a area, seen map[string]bool) {
	key := strconv.FormatUint(uint64(a.start), 16)
	if a.sameInAllProcesses() {
		key = a.fileRange()
		if seen[key] {
			return
		}
	}
	r := sampleRange{start: int64(a.start), end: int64(a.end), repeated: seen[key], huge: a.hugetlb(), segment: a.segment()}
	seen[key] = true
	p.ranges = append(p.ranges, r)
	s.chunks = s.chunks + r.chunks()
}

func (s *survey) sampleSegment(seg segment) error {
	f, err := seg.openFile()
	if err != nil {
		return err
	}
	defer f.Close()
	used := allocated(f.info)
	unit := int64(samplePages * os.Getpagesize())
	if used == 0 {
		return nil
	}

	began := threadCPUTime()
	whole := !s.swap && f.isFull()
	sampled := tally{}
	offsets := sampleOffsets(f.length, unit, maxSharedSamples)
	for _, at := range offsets {
		if err := f.part(at, min(unit, f.length-at), whole, sampled.add); err != nil {
			return err
		}
	}

	if found := sampled.sum(); found > 0 {
		s.addScan(began, float64(used)/found)
	}

	s.segments[fileID{seg.device, seg.inode}] = sampled.scaled(float64(used))
	return nil
}

func (s *survey) footprint(c *counter, processes int) *Footprint {
	f := &Footprint{Scan: s.scan}
	size := int64(os.Getpagesize())
	add := func(r Region) {
		if len(r.Bytes) > 0 {
			f.Regions = append(f.Regions, r)
		}
	}
	sharers := func(id fileID) int { return min(processes, int(math.Round(s.sharers[id]))) }
	for id, t := range s.segments {
		add(Region{Bytes: t.rounded(), PageSize: size, Processes: sharers(id)})
	}

	for id, h := range s.shared.hugeFiles {
		add(Region{Bytes: h.bytes(), PageSize: h.pageSize, Processes: sharers(id)})
	}

	add(Region{Bytes: c.own.rounded(), PageSize: size, Processes: 1})
	add(Region{Bytes: c.huge.rounded(), PageSize: hugeStride, Processes: 1})
	add(Region{Bytes: c.inherited.rounded(), PageSize: size, Processes: processes})
	add(Region{Bytes: c.files.rounded(), PageSize: size, Processes: processes, Cache: true})
	touched := 0.0
	possible := c.files.sum() * float64(processes)
	for id, t := range s.segments {
		possible += t.sum() * float64(sharers(id))
	}

	for _, p := range s.processes {
		touched += float64(p.shared*size) * p.weight
	}

	f.Touched = min(1, touched/max(1, possible))
	return f
}

// tally is memory in bytes by NUMA node.
type tally map[int]float64

// add adds the pages that exist.
func (t tally) add(l pageList) error {
	if len(l.addresses) == 0 {
		return nil
	}
	nodes, err := l.find(l.addresses)
	for _, node := range nodes {
		if node >= 0 {
			t[int(node)] += float64(l.pageSize)
		}
	}
	return err
}

func (t tally) sum() (bytes float64) {
	for _, n := range t {
		bytes += n
	}
	return bytes
}

// scaled divides bytes among the nodes in the proportions of a sample.
func (t tally) scaled(bytes float64) tally {
	out := tally{}
	all := t.sum()
	for node, n := range t {
		out[node] = bytes * n / all
	}
	return out
}

func (t tally) rounded() map[int]int64 {
	out := map[int]int64{}
	for node, n := range t {
		out[node] = int64(math.Round(n))
	}
	return out
}
