package pages

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

const (
	// chunkSize is the address range covered by one read of pagemap. It equals the range for which the
	// kernel locks the process's memory map (PAGEMAP_WALK_SIZE in fs/proc/task_mmu.c).
	chunkSize = 2 << 20
	// maxChunks limits the sample to 32 GiB of address space.
	maxChunks = 16 << 10
	// maxSampleRanges limits the total number of mappings, which the pod controls. Tracking this many
	// takes 32 MiB.
	maxSampleRanges = 1 << 20
	// frameMask masks the page frame number in a pagemap entry.
	frameMask = 1<<55 - 1
)

// Where returns the fraction (0 to 1) of the processes' mapped memory on each NUMA node. Shared pages
// count once per process. Page cache is excluded.
//
// It reads pagemap in small chunks, and only samples very large servers. It avoids /proc/PID/numa_maps,
// because reading that file blocks mmap and thread creation in the process, for seconds with large
// shared buffers.
func Where(ctx context.Context, procRoot string, pids []int) (map[int]float64, error) {
	spans, err := readSpans(procRoot)
	if err != nil {
		return nil, err
	}
	var all, ranges int
	of := map[int][]sampleRange{}
	for _, pid := range pids {
		areas, err := mapped(filepath.Join(procRoot, strconv.Itoa(pid)))
		if err != nil && !ended(procRoot, pid) {
			return nil, fmt.Errorf("locate the memory of process %d: %w", pid, err)
		}
		for _, a := range areas {
			if memory := a.hugetlb() || a.segment(); memory || a.private() {
				s := sampleRange{start: int64(a.start), chunks: int((a.end - a.start + chunkSize - 1) / chunkSize), end: int64(a.end), memory: memory}
				of[pid], all = append(of[pid], s), all+s.chunks
			}
		}
		if ranges += len(of[pid]); ranges > maxSampleRanges {
			return nil, fmt.Errorf("the instance's processes have more than %d mappings", maxSampleRanges)
		}
	}
	c := counter{spans: spans, on: map[int]int{}, every: (all + maxChunks - 1) / maxChunks}
	for _, pid := range pids {
		if err := c.process(ctx, filepath.Join(procRoot, strconv.Itoa(pid)), of[pid]); err != nil && (ctx.Err() != nil || !ended(procRoot, pid)) {
			return nil, fmt.Errorf("locate the memory of process %d: %w", pid, err)
		}
	}
	return c.shares(), nil
}

// sampleRange is a mapping to sample. For shared memory and hugetlbfs, all pages count. In other mappings
// only anonymous pages count, because the rest is page cache.
type sampleRange struct {
	start, end int64
	chunks     int
	memory     bool
}

// counter counts pages by node.
type counter struct {
	spans []span
	on    map[int]int
	// every is the sampling interval in chunks. The chunk within each interval is random, because a
	// fixed stride could make interleaved memory appear to be on one node.
	every int
	// last is the previous page frame. Repeats are skipped, because memory that was never written maps
	// to the shared zero page.
	last uint64
}

func (c *counter) process(ctx context.Context, dir string, all []sampleRange) error {
	if len(all) == 0 {
		return nil
	}
	pagemap, err := os.Open(filepath.Join(dir, "pagemap"))
	if err != nil {
		return fmt.Errorf("open pagemap: %w", err)
	}
	defer pagemap.Close()
	return c.sample(ctx, pagemap, all)
}

func (c *counter) sample(ctx context.Context, pagemap io.ReaderAt, all []sampleRange) error {
	for _, s := range all {
		for first := 0; first < s.chunks; first += c.every {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			at := s.start + int64(first+rand.IntN(c.every))*chunkSize
			if at >= s.end {
				continue
			}
			if err := c.countRange(pagemap, at, min(at+chunkSize, s.end), s.memory); err != nil {
				return err
			}
		}
	}
	return nil
}

// countRange counts the pages between two addresses.
func (c *counter) countRange(pagemap io.ReaderAt, start, end int64, memory bool) error {
	size := int64(os.Getpagesize())
	entries := make([]byte, (end-start)/size*8)
	n, err := pagemap.ReadAt(entries, start/size*8)
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read pagemap: %w", err)
	}
	for i := 0; i+8 <= n; i += 8 {
		e := binary.NativeEndian.Uint64(entries[i:])
		if e&pagePresent == 0 || e&pageOfFile != 0 && !memory {
			continue
		}
		frame := e & frameMask
		if frame == 0 {
			return errors.New("the kernel reports page frames only with CAP_SYS_ADMIN")
		}
		if frame != c.last {
			c.count(frame)
		}
		c.last = frame
	}
	return nil
}

func (c *counter) count(frame uint64) {
	for _, s := range c.spans {
		if s.from <= frame && frame < s.to {
			c.on[s.node]++
			return
		}
	}
}

func (c *counter) shares() map[int]float64 {
	all := 0
	for _, n := range c.on {
		all += n
	}
	shares := map[int]float64{}
	for node, n := range c.on {
		shares[node] = float64(n) / float64(all)
	}
	return shares
}

// span is a range of page frames on one node.
type span struct {
	from, to uint64
	node     int
}

// readSpans reads from /proc/zoneinfo which page frames each node has (zoneinfo_show_print in
// mm/vmstat.c).
func readSpans(procRoot string) ([]span, error) {
	b, err := os.ReadFile(filepath.Join(procRoot, "zoneinfo"))
	if err != nil {
		return nil, fmt.Errorf("read the memory ranges of the NUMA nodes: %w", err)
	}
	var all []span
	var node int
	var spanned uint64
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		var err error
		switch {
		case len(f) == 4 && f[0] == "Node": // Node 0, zone DMA32
			node, err = strconv.Atoi(strings.TrimSuffix(f[1], ","))
		case len(f) == 2 && f[0] == "spanned":
			spanned, err = strconv.ParseUint(f[1], 10, 64)
		case len(f) == 2 && f[0] == "start_pfn:":
			var from uint64
			from, err = strconv.ParseUint(f[1], 10, 63)
			next := span{from, from + spanned, node}
			for _, o := range all {
				if o.node != node && o.from < next.to && next.from < o.to {
					return nil, fmt.Errorf("cannot map memory to NUMA nodes: the ranges of nodes %d and %d are interleaved", o.node, node)
				}
			}
			all = append(all, next)
		}
		if err != nil {
			return nil, fmt.Errorf("read the memory ranges of the NUMA nodes: %q: %w", strings.TrimSpace(line), err)
		}
	}
	return all, nil
}
