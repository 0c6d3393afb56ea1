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
	// maxChunks limits the sample of private memory to 32 GiB of address space.
	maxChunks = 16 << 10
	// maxSampleRanges limits the total number of mappings, which the pod controls. Tracking this many
	// takes 32 MiB.
	maxSampleRanges = 1 << 20
	// frameMask masks the page frame number in a pagemap entry.
	frameMask = 1<<55 - 1
)

// sampleRange is a private mapping to sample.
type sampleRange struct {
	start, end int64
	// repeated is true if an earlier process has the same mapping, with the same inherited and file-backed pages.
	repeated      bool
	huge, segment bool
}

func (s sampleRange) chunks() int { return int((s.end - s.start + chunkSize - 1) / chunkSize) }

// counter counts the pages of private mappings by node.
type counter struct {
	spans []span
	// own has the pages of one process, inherited those that a fork has left in several, and files the page cache.
	own, huge, inherited, files tally
	// every is the sampling interval in chunks. The chunk within each interval is random, because a
	// fixed stride could make interleaved memory appear to be on one node.
	every int
	// last is the previous page frame. Repeats are skipped, because memory that was never written maps
	// to the shared zero page.
	last uint64
}

func newCounter(spans []span, every int) *counter {
	return &counter{spans: spans, every: every, own: tally{}, huge: tally{}, inherited: tally{}, files: tally{}}
}

// process samples the process at dir, which stands for weight processes.
func (c *counter) process(ctx context.Context, dir string, all []sampleRange, weight float64) error {
	if len(all) == 0 {
		return nil
	}
	pagemap, err := os.Open(filepath.Join(dir, "pagemap"))
	if err != nil {
		return fmt.Errorf("open pagemap: %w", err)
	}
	defer pagemap.Close()
	return c.sample(ctx, pagemap, all, weight)
}

func (c *counter) sample(ctx context.Context, pagemap io.ReaderAt, all []sampleRange, weight float64) error {
	for _, s := range all {
		for first := 0; first < s.chunks(); first += c.every {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			at := s.start + int64(first+rand.IntN(c.every))*chunkSize
			if at >= s.end {
				continue
			}
			if err := c.countChunk(pagemap, s, at, weight); err != nil {
				return err
			}
		}
	}
	return nil
}

// countChunk counts the pages of the chunk that starts at an address.
func (c *counter) countChunk(pagemap io.ReaderAt, s sampleRange, start int64, weight float64) error {
	size := int64(os.Getpagesize())
	entries := make([]byte, (min(start+chunkSize, s.end)-start)/size*8)
	n, err := pagemap.ReadAt(entries, start/size*8)
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read pagemap: %w", err)
	}

	bytes := float64(size) * float64(c.every)
	for i := 0; i+8 <= n; i += 8 {
		e := binary.NativeEndian.Uint64(entries[i:])
		if e&pagePresent == 0 {
			continue
		}

		frame := e & frameMask
		if frame == 0 {
			return errors.New("the kernel reports page frames only with CAP_SYS_ADMIN")
		}

		node, known := c.nodeOf(frame)
		switch {
		case !known || frame == c.last:
		case s.huge:
			c.huge[node] += bytes * weight
		case e&(pageOfFile|pageExclusive) == pageExclusive:
			c.own[node] += bytes * weight
		case s.repeated:
		case e&pageOfFile != 0 && !s.segment:
			c.files[node] += bytes
		default:
			c.inherited[node] += bytes
		}
		c.last = frame
	}
	return nil
}

func (c *counter) nodeOf(frame uint64) (node int, ok bool) {
	for _, s := range c.spans {
		if s.from <= frame && frame < s.to {
			return s.node, true
		}
	}
	return 0, false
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
