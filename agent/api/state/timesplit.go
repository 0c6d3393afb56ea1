package state

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// TimeSplit breaks down statement time by wait class. The durations add up to the total statement time.
type TimeSplit struct {
	CPU time.Duration `json:"cpu"`
	// RunQueue is time spent waiting for a CPU, including throttling by a CPU limit.
	RunQueue time.Duration `json:"runQueue"`
	// Disk is time spent waiting for reads and for fsync.
	Disk time.Duration `json:"disk"`
	// Client is time spent waiting for the client to take a reply or to send the rest of a request.
	Client time.Duration `json:"client"`
	// Asleep is any other sleep, such as for a lock, a replica or another thread.
	Asleep time.Duration `json:"asleep"`
	// Unattributed is time that the counters of one thread cannot explain.
	Unattributed  time.Duration `json:"unattributed"`
	DiskReadBytes uint64        `json:"diskReadBytes"`
	// Queued is time that a request spent in its socket before the server read it.
	Queued time.Duration `json:"queued,omitempty"`
}

// WaitClass names a part of a TimeSplit in metrics and JSON.
type WaitClass string

// The wait classes.
const (
	WaitCPU          WaitClass = "cpu"
	WaitRunQueue     WaitClass = "run_queue"
	WaitQueued       WaitClass = "queued"
	WaitDisk         WaitClass = "disk"
	WaitClient       WaitClass = "client"
	WaitAsleep       WaitClass = "asleep"
	WaitUnattributed WaitClass = "unattributed"
)

// WaitClasses returns all classes in display order.
func WaitClasses() []WaitClass {
	return []WaitClass{WaitCPU, WaitRunQueue, WaitQueued, WaitDisk, WaitClient, WaitAsleep, WaitUnattributed}
}

// Label describes the class in a few words.
func (c WaitClass) Label() string {
	switch c {
	case WaitCPU:
		return "on CPU"
	case WaitRunQueue:
		return "waiting for a CPU"
	case WaitDisk:
		return "waiting for disk"
	case WaitClient:
		return "blocked on the client"
	}
	return string(c)
}

// Of returns the time of one class.
func (t TimeSplit) Of(c WaitClass) time.Duration {
	switch c {
	case WaitCPU:
		return t.CPU
	case WaitRunQueue:
		return t.RunQueue
	case WaitQueued:
		return t.Queued
	case WaitDisk:
		return t.Disk
	case WaitClient:
		return t.Client
	case WaitAsleep:
		return t.Asleep
	case WaitUnattributed:
		return t.Unattributed
	}
	return 0
}

// Total returns the time of all classes.
func (t TimeSplit) Total() time.Duration {
	return t.CPU + t.RunQueue + t.Queued + t.Disk + t.Client + t.Asleep + t.Unattributed
}

// Share returns the fraction of the total that a class has, or 0 if there is no time.
func (t TimeSplit) Share(c WaitClass) float64 {
	if t.Total() <= 0 {
		return 0
	}
	return float64(t.Of(c)) / float64(t.Total())
}

// Largest returns the class with the most time.
func (t TimeSplit) Largest() WaitClass {
	return slices.MaxFunc(WaitClasses(), func(a, b WaitClass) int { return cmp.Compare(t.Of(a), t.Of(b)) })
}

// Plus returns the sum of two splits.
func (t TimeSplit) Plus(o TimeSplit) TimeSplit {
	return TimeSplit{
		t.CPU + o.CPU, t.RunQueue + o.RunQueue, t.Disk + o.Disk, t.Client + o.Client, t.Asleep + o.Asleep,
		t.Unattributed + o.Unattributed, t.DiskReadBytes + o.DiskReadBytes, t.Queued + o.Queued,
	}
}

// Scaled divides total among the classes in the proportions of t. If t has no time, all of it is unattributed.
func (t TimeSplit) Scaled(total time.Duration) TimeSplit {
	if t.Total() <= 0 {
		return TimeSplit{Unattributed: total}
	}
	part := func(c WaitClass) time.Duration { return time.Duration(math.Round(t.Share(c) * float64(total))) }
	return TimeSplit{
		part(WaitCPU), part(WaitRunQueue), part(WaitDisk), part(WaitClient), part(WaitAsleep), part(WaitUnattributed), 0,
		part(WaitQueued),
	}
}

// Since returns what was counted after old. A difference stays right when a counter wraps around.
func (t TimeSplit) Since(old TimeSplit) TimeSplit {
	d := TimeSplit{
		t.CPU - old.CPU, t.RunQueue - old.RunQueue, t.Disk - old.Disk, t.Client - old.Client, t.Asleep - old.Asleep,
		t.Unattributed - old.Unattributed, increase(t.DiskReadBytes, old.DiskReadBytes), t.Queued - old.Queued,
	}
	if min(d.CPU, d.RunQueue, d.Queued, d.Disk, d.Client, d.Asleep, d.Unattributed) < 0 {
		return t // the counters have restarted from zero
	}
	return d
}

// Minus removes a part. No class falls below zero, because totals and their parts are not read at the same instant.
func (t TimeSplit) Minus(o TimeSplit) TimeSplit {
	return TimeSplit{
		max(0, t.CPU-o.CPU), max(0, t.RunQueue-o.RunQueue), max(0, t.Disk-o.Disk), max(0, t.Client-o.Client),
		max(0, t.Asleep-o.Asleep), max(0, t.Unattributed-o.Unattributed),
		t.DiskReadBytes - min(t.DiskReadBytes, o.DiskReadBytes), max(0, t.Queued-o.Queued),
	}
}
