package servercache

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
)

// This file tracks the size that each server can use, which can differ from the limits of its cgroup.

// The delay between two requests doubles from firstDelay to lastDelay, because the answer rarely changes and a status
// port with TLS logs each attempt. It starts again at each new CPU limit, which some versions follow.
const (
	firstDelay = 5 * time.Second
	lastDelay  = time.Hour
)

// Monitor is safe for concurrent use.
type Monitor struct {
	ask func(context.Context, *state.Instance) (millicores int64, err error)

	mu      sync.Mutex
	servers map[string]*server
}

type server struct {
	pid                   int
	cpuLimit, memoryLimit int64
	usableMillicores      int64
	memoryLowered, due    time.Time
	delay                 time.Duration
}

// NewMonitor returns a Monitor that asks the servers' status ports, without a login.
func NewMonitor(procRoot string) *Monitor {
	return &Monitor{ask: func(ctx context.Context, in *state.Instance) (int64, error) {
		s, err := activeprobe.OpenStatus(ctx, procRoot, activeprobe.Target{PID: in.MainPID, Ports: in.Ports, Engine: in.Engine})
		if err != nil {
			return 0, err
		}
		millicores, err := UsableCPU(s, in.Engine)
		return millicores, errors.Join(err, s.Close())
	}}
}

// Report adds what is known to a snapshot that has its resources. It does not block.
func (m *Monitor) Report(next *state.Snapshot, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := m.servers
	m.servers = make(map[string]*server, len(known))
	for i := range next.Instances {
		in := &next.Instances[i]
		if sizing := in.Engine.Sizing(); sizing.CPUMetric == "" && sizing.MemoryDelay == 0 {
			continue
		}

		s := known[in.ID]
		r := &in.Resources
		if s == nil || s.pid != in.MainPID {
			s = &server{pid: in.MainPID}
		}

		m.servers[in.ID] = s
		if in.Err != "" {
			continue
		}
		if r.CPUMillicores != s.cpuLimit {
			s.due = now
			s.delay = 0
		}
		// The first limit counts too, because the previous agent may have just lowered it.
		if r.MemoryLimitBytes > 0 && (s.memoryLimit == 0 || r.MemoryLimitBytes < s.memoryLimit) {
			s.memoryLowered = now
		}

		s.cpuLimit = r.CPUMillicores
		s.memoryLimit = r.MemoryLimitBytes
		r.UsableMillicores = s.usableMillicores
	}
}

// Refresh asks the servers that are due. It waits for them, so it must not run in the tick.
func (m *Monitor) Refresh(ctx context.Context, snap *state.Snapshot) {
	for i := range snap.Instances {
		in := &snap.Instances[i].Instance
		s := m.takeDue(in, snap.Time)
		if s == nil {
			continue
		}
		if millicores, err := m.ask(ctx, in); err == nil { // a server that is too busy to answer keeps its ceiling
			m.mu.Lock()
			s.usableMillicores = millicores
			m.mu.Unlock()
		}
	}
}

func (m *Monitor) takeDue(in *state.Instance, now time.Time) *server {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.servers[in.ID]
	if s == nil || s.pid != in.MainPID || now.Before(s.due) || in.Engine.Sizing().CPUMetric == "" {
		return nil
	}
	s.delay = min(max(2*s.delay, firstDelay), lastDelay)
	s.due = now.Add(s.delay)
	return s
}

// MemoryLowered returns the latest time at which an instance's memory limit may have been lowered.
func (m *Monitor) MemoryLowered(id string) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.servers[id]; s != nil {
		return s.memoryLowered
	}
	return time.Time{}
}
