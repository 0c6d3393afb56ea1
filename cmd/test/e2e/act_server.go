package main

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"
)

// skewClock has one replica believe that it is ten minutes later. The other one has the same image.
func (s *stage) skewClock(ctx context.Context) error {
	// skewed reports whether a server's clock differs from the node's by offset. The node's clock is read
	// before and after the query, so the duration of the query does not matter.
	skewed := func(pod string, offset time.Duration) (float64, error) {
		before, err1 := s.Node.Clock(ctx)
		out, err2 := s.PostgreSQL(ctx, pod, "SELECT extract(epoch FROM now())")
		after, err3 := s.Node.Clock(ctx)
		if err := errors.Join(err1, err2, err3); err != nil {
			return 0, err
		}
		seconds, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
		now := time.UnixMilli(int64(seconds * 1000)).Add(-offset)
		return truth(now.After(before.Time.Add(-time.Second)) && now.Before(after.Time.Add(time.Second))), err
	}
	const name = "clock-ahead"
	if err := s.begin(ctx, name, experimentText(name, "shop", "{policy: orders, pods: [orders-1]}",
		"fault: {clockSkew: {accept: Damage, offset: 10m}}\n  duration: 5m")); err != nil {
		return err
	}

	target, err1 := skewed("orders-1", 10*time.Minute)
	other, err2 := skewed("orders-2", 0)
	err3 := s.abortAndVerify(ctx, name)
	after, err4 := skewed("orders-1", 0)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}

	s.figures.Equal("the replica's clock is ten minutes ahead", target, "", 1)
	s.figures.Equal("the other replica's clock is correct", other, "", 1)
	s.figures.Equal("the replica's clock is correct after the fault", after, "", 1)
	return nil
}

// keepDown ends a server while nothing can be started in its pod, and leaves it to the kubelet.
func (s *stage) keepDown(ctx context.Context) error {
	const name = "cache-stays-down"
	before, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}
	if err := s.begin(ctx, name, experimentText(name, "shop", "{policy: cache}", "fault: {startDenied: {}}\n  duration: 5m")); err != nil {
		return err
	}
	if _, err := s.Node.Must(ctx, "kill -9 $(cat "+s.containerFile(before, "cgroup.procs")+")"); err != nil {
		return err
	}

	// The hits are the starts that the kubelet has tried.
	if err := s.awaitHit(ctx, name); err != nil {
		return err
	}

	answers := 0
	for range 10 {
		if _, err := s.Redis(ctx, "cache-0", "PING"); err == nil {
			answers++
		}
		time.Sleep(time.Second)
	}

	s.figures.Equal("answers of a server that was killed while nothing can be started", float64(answers), "", 0)
	if err := s.abortAndVerify(ctx, name); err != nil {
		return err
	}

	_, err = s.nextContainer(ctx, before)
	return err
}
