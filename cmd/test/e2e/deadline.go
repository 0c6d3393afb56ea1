package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

const (
	// maxOverrun is how long a fault may stay active after its deadline.
	maxOverrun = time.Second
	// maxEarly is how long before its deadline a fault may end.
	maxEarly = 2 * time.Second
)

// recording collects samples that the node takes of a kernel counter or a cgroup file.
type recording struct {
	stop context.CancelFunc
	// active reports whether the fault was active after sample a was started. b is the next sample.
	active func(a, b node.Sample) bool

	mu      sync.Mutex
	samples []node.Sample
	err     error
}

func counterRose(a, b node.Sample) bool { return a.Value != b.Value }

func isFrozen(a, _ node.Sample) bool { return frozen(a.Value) }

// record starts sampling and returns after the first sample.
func (s *stage) record(ctx context.Context, source string, active func(a, b node.Sample) bool) (*recording, error) {
	ctx, stop := context.WithCancel(ctx)
	r := &recording{stop: stop, active: active}
	go func() {
		err := s.Node.Sample(ctx, source, func(sample node.Sample) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.samples = append(r.samples, sample)
		})
		r.mu.Lock()
		defer r.mu.Unlock()
		r.err = err
	}()
	if _, err := s.samplesAfter(ctx, r, time.Time{}, 1); err != nil {
		stop()
		return nil, err
	}
	return r, nil
}

// samplesAfter waits until at least n samples are newer than a time of the node, and returns all samples.
func (s *stage) samplesAfter(ctx context.Context, r *recording, t time.Time, n int) ([]node.Sample, error) {
	var samples []node.Sample
	var broken error
	err := s.Eventually(ctx, "samples from the node", func(context.Context) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		samples = r.samples
		broken = r.err
		if broken == nil && (len(samples) < n || !samples[len(samples)-n].Before.After(t)) {
			return fmt.Errorf("only %d samples so far", len(samples))
		}
		return nil
	})
	return samples, errors.Join(err, broken)
}

// overrun returns how long the fault stayed active after the deadline. It counts samples instead of subtracting
// times, so that periods in which the host did not run the virtual machine are not blamed on Mooring.
func overrun(samples []node.Sample, deadline time.Time, active func(a, b node.Sample) bool) time.Duration {
	var elapsed, last time.Duration
	for i := 0; i+1 < len(samples); i++ {
		if samples[i].Before.After(deadline) {
			elapsed += node.SampleInterval
			if active(samples[i], samples[i+1]) {
				last = elapsed
			}
		}
	}
	return last
}

// checkOverrun checks that a fault ended at most limit after a time of the node.
func (s *stage) checkOverrun(ctx context.Context, name string, r *recording, deadline time.Time, limit time.Duration) error {
	samples, err := s.samplesAfter(ctx, r, deadline, int((limit+time.Second)/node.SampleInterval))
	if err != nil {
		return err
	}
	s.figures.AtMost(name, overrun(samples, deadline, r.active).Seconds(), "s", limit.Seconds())
	return nil
}

// faultWindow is when a fault started and when it must end, by the node's clock.
type faultWindow struct {
	start, deadline time.Time
	// ahead is the node's clock minus this machine's, and uncertainty the maximum error of that difference.
	ahead, uncertainty time.Duration
}

// window waits until the only target of an experiment has started.
func (s *stage) window(ctx context.Context, name string) (faultWindow, error) {
	clock, err := s.Node.Clock(ctx)
	if err != nil {
		return faultWindow{}, err
	}

	w := faultWindow{ahead: clock.Ahead, uncertainty: clock.Error}
	err = s.Eventually(ctx, "experiment "+name+" to start", func(ctx context.Context) error {
		e, err := s.experiment(ctx, name)
		if err != nil {
			return err
		}
		t := e.Status.Targets
		if len(t) != 1 || t[0].StartedAt == nil || t[0].Deadline == nil {
			return fmt.Errorf("it is %q: %v", e.Status.Phase, e.Status.Conditions)
		}
		w.start = t[0].StartedAt.Time
		w.deadline = t[0].Deadline.Time
		return nil
	})
	return w, err
}

// local converts a time of the node to this machine's clock.
func (w faultWindow) local(t time.Time) time.Time { return t.Add(-w.ahead) }

// surelyActiveUntil is the time of this machine until which the fault must be active.
func (w faultWindow) surelyActiveUntil() time.Time {
	return w.local(w.deadline).Add(-maxEarly - w.uncertainty)
}

// checkDelayEnds checks that an active network delay lasts until its deadline and no longer. The handshakes
// must have been watched since the delay became active. A slow machine cannot make a delayed handshake fast,
// and it cannot advance the kernel's counter after the fault has ended.
func (s *stage) checkDelayEnds(ctx context.Context, name string, w faultWindow, h *handshakes, packets *recording) error {
	if err := s.checkOverrun(ctx, name+": packets delayed after the deadline for", packets, w.deadline, maxOverrun); err != nil {
		return err
	}
	if _, err := h.fastAfter(ctx, w.surelyActiveUntil()); err != nil {
		return err
	}
	s.figures.Equal(name+": undelayed handshakes before the deadline", float64(h.fastBefore(w.surelyActiveUntil())), "", 0)
	return nil
}
