package collect

import (
	"maps"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// littleWork is the time that a server can run or wait without a notable effect on measurements that are not polled.
	littleWork = 100 * time.Millisecond
	// maxDeferredBytes is the change of memory usage from which its breakdown is read immediately.
	maxDeferredBytes = 4 << 20
	// descriptorsPerPoller is twice what a poller needs at most, so that half of the agent's descriptors stay free.
	descriptorsPerPoller = 32
)

func maxPollers() uint64 {
	var limit unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) // without a limit, nothing is polled
	return limit.Cur / descriptorsPerPoller
}

// cgroupReader reads the cgroup of one instance.
type cgroupReader struct {
	// group was opened for cgroup. It is nil after an error, and poller while everything is read.
	cgroup state.Cgroup
	group  *cgroup.Group
	poller *cgroup.Poller
	// rewrites may be nil.
	rewrites *cgroup.Rewrites
	// resources is the last complete reading. It was taken at readAt, right after polled.
	resources state.Resources
	polled    cgroup.Poll
	readAt    time.Time
	throttled throttledTime
	// round is the last value of Resources.round at which the instance existed.
	round uint64
}

// measure reads an instance's cgroup into s, and sets s.Err if that fails. A failure to read only the
// pod's counters leaves the other values valid.
func (c *cgroupReader) measure(h *host.Host, s *state.InstanceStatus, depth snapshot.Depth, buffer []byte) error {
	if !sameCgroup(&c.cgroup, &s.Cgroup) {
		c.close()
		c.throttled = throttledTime{}
	}
	if depth == snapshot.Everything {
		c.stopPolling()
	}
	if c.poller != nil {
		now, err := c.poll(depth, buffer)
		if err != nil || now.Checksum != c.polled.Checksum {
			c.stopPolling()
		} else if c.extend(s, now, depth) {
			return nil
		}
		c.polled = now
	}

	var err error
	if c.group == nil {
		c.cgroup = s.Cgroup
		c.group, err = h.Open(&s.Instance)
	}
	if err == nil {
		if c.poller == nil && depth != snapshot.Everything {
			c.startPolling(buffer)
		}
		s.Resources, err = host.ReadCgroup(c.group)
	}

	if err != nil {
		s.Err = err.Error()
	} else {
		if s.PodUID != "" && !host.OutsidePodCgroup(&s.Instance) {
			err = measurePod(c.group, &s.Resources)
		}
		c.throttled.combine(&s.Resources)
	}
	if err != nil {
		c.close()
	}

	c.resources = s.Resources
	c.readAt = time.Now()
	return err
}

func (c *cgroupReader) poll(depth snapshot.Depth, buffer []byte) (cgroup.Poll, error) {
	if depth == snapshot.OnlyTotals {
		return c.poller.ReadUnlessKnown(buffer)
	}
	return c.poller.Read(buffer)
}

func sameCgroup(a, b *state.Cgroup) bool {
	return a.ID == b.ID && a.Path == b.Path && maps.Equal(a.Paths, b.Paths)
}

// extend sets s from the last complete reading and a poll, or returns false if those are not enough.
func (c *cgroupReader) extend(s *state.InstanceStatus, now cgroup.Poll, depth snapshot.Depth) bool {
	grown := now.MemoryUsageBytes - c.polled.MemoryUsageBytes
	// At its limit, a server replaces page cache without a change of its usage.
	moved := grown != 0 || now.CPUUsage-c.polled.CPUUsage >= littleWork
	if max(grown, -grown) >= maxDeferredBytes || depth == snapshot.Changes && (moved || time.Since(c.readAt) >= snapshot.MaxDetailAge) {
		return false
	}
	s.Resources = c.resources
	s.Deferred = moved
	s.Resources.CPUUsage = now.CPUUsage
	s.Resources.MemoryUsageBytes = now.MemoryUsageBytes
	return true
}

// startPolling ignores errors, because a cgroup without a poller is read completely.
func (c *cgroupReader) startPolling(buffer []byte) {
	var err error

	c.poller, err = c.group.OpenPoller(c.rewrites)
	if err != nil {
		return
	}

	c.polled, err = c.poller.Read(buffer)
	if err != nil {
		c.stopPolling()
	}
}

func (c *cgroupReader) stopPolling() {
	if c.poller != nil {
		c.poller.Close()
		c.poller = nil
	}
}

func (c *cgroupReader) close() {
	c.stopPolling()
	c.group = nil
}

// measurePod adds the counters of the pod's cgroup. The container's own are not enough: an OOM kill of the server
// removes its cgroup, and the pod's quota can run out before the container's.
func measurePod(g *cgroup.Group, r *state.Resources) error {
	kills, ok, err := g.OOMKillsAbove()
	if ok {
		r.PodOOMKills = &kills
	}
	if err != nil || r.CPUMillicores == 0 {
		return err
	}

	throttled, ok, err := g.ThrottledAbove()
	if ok {
		r.PodCPUThrottled = &throttled
	}
	return err
}
