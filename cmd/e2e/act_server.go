package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// skewClock has one replica believe that it is ten minutes later. The other one has the same image.
func (s *stage) skewClock(ctx context.Context) error {
	ahead := func(pod string) (float64, error) {
		out, err := s.PostgreSQL(ctx, pod, "SELECT extract(epoch FROM now())")
		if err != nil {
			return 0, err
		}
		seconds, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
		return seconds - float64(time.Now().Unix()), err
	}
	const name = "clock-ahead"
	if err := s.begin(ctx, name, experimentText(name, "shop", "{policy: orders, pods: [orders-1]}", "fault: {clockSkew: {accept: Damage, offset: 10m}}\n  duration: 20s")); err != nil {
		return err
	}
	target, err1 := ahead("orders-1")
	other, err2 := ahead("orders-2")
	e, err3 := s.ended(ctx, name, time.Minute)
	after, err4 := ahead("orders-1")
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}
	s.figures.AtLeast("the replica's clock is ahead of the other one's by", target-other, "s", 600-10*s.slack)
	s.figures.AtMost("and by no more than", target-other, "s", 600+10*s.slack)
	s.figures.AtMost("after the end by", after-other, "s", 10*s.slack)
	return s.recovered(ctx, e)
}

// keepDown ends a server while nothing can be started in its pod, and leaves it to the kubelet.
func (s *stage) keepDown(ctx context.Context) error {
	const name, lasts = "cache-stays-down", 45 * time.Second
	before, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}
	dir, err := cgroupDir(before)
	if err != nil {
		return err
	}
	if err := s.begin(ctx, name, experimentText(name, "shop", "{policy: cache}", fmt.Sprintf("fault: {startDenied: {}}\n  duration: %v", lasts))); err != nil {
		return err
	}
	if _, err := s.Node.Must(ctx, "kill -9 $(cat "+dir+"/cgroup.procs)"); err != nil {
		return err
	}
	answers := 0
	for {
		_, unanswered := s.Redis(ctx, "cache-0", "PING")
		e, err := s.experiment(ctx, name)
		if err != nil {
			return err
		}
		if e.Status.Phase != v1alpha1.ExperimentActive || time.Since(e.Status.StartedAt.Time) > lasts-5*time.Second {
			break
		}
		if unanswered == nil {
			answers++
		}
		time.Sleep(time.Second)
	}
	s.figures.Equal("answers of a server that was killed while nothing can be started", float64(answers), "", 0)
	e, err := s.ended(ctx, name, time.Minute)
	if err != nil {
		return err
	}
	// Its hits are the starts that the kubelet has tried.
	if err := s.recovered(ctx, e); err != nil {
		return err
	}
	_, err = s.nextContainer(ctx, before)
	return err
}
