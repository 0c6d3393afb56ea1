package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// uninstall looks at a report, and takes Mooring off the cluster.
func (s *stage) uninstall(ctx context.Context) error {
	if err := s.reported(ctx); err != nil {
		return err
	}
	return s.takeOff(ctx)
}

// takeOff uninstalls Mooring while the policies still exist, and compares the node with its state before the
// installation. It then removes the custom resources too.
func (s *stage) takeOff(ctx context.Context) error {
	start := time.Now()
	if _, err := s.plugin(ctx, "uninstall"); err != nil {
		return err
	}
	s.figures.Noted("uninstalled", "s", time.Since(start).Seconds())
	var left []string
	err := s.Eventually(ctx, "the node to be as it was", func(ctx context.Context) error {
		now, err := s.traces(ctx)
		if err != nil {
			return err
		}
		if left = difference(s.before, now); len(left) > 0 {
			return fmt.Errorf("%d lines differ", len(left))
		}
		return nil
	})
	if err != nil {
		s.say("%v", err)
	}
	for _, l := range left {
		s.say("  %s", l)
	}
	s.figures.Equal("differences of the node from before the installation", float64(len(left)), "", 0)
	if _, err := s.plugin(ctx, "uninstall", "--purge"); err != nil {
		return err
	}
	return s.Eventually(ctx, "all objects of Mooring to be deleted", func(ctx context.Context) error {
		left, err := s.revisions(ctx)
		if err == nil && len(left) > 0 {
			err = fmt.Errorf("these remain: %s", strings.Join(left, ", "))
		}
		return err
	})
}

// difference lists what is only in one of two sorted lists.
func difference(before, now []string) []string {
	var out []string
	for _, l := range before {
		if !slices.Contains(now, l) {
			out = append(out, "- "+l)
		}
	}
	for _, l := range now {
		if !slices.Contains(before, l) {
			out = append(out, "+ "+l)
		}
	}
	return out
}
