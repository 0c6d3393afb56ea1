package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// uninstall looks at a report, and takes Mooring off the cluster.
func (s *stage) uninstall(ctx context.Context) error {
	if err := s.reported(ctx); err != nil {
		return err
	}
	return s.takeOff(ctx)
}

// takeOff uninstalls Mooring while the policies still exist, and compares the node with its state before the
// installation, except for the stored data. It then removes that and the custom resources too.
func (s *stage) takeOff(ctx context.Context) error {
	start := time.Now()
	err := s.uninstallWhenMeasured(ctx)
	if err != nil {
		return err
	}
	s.figures.Noted("uninstalled", "s", time.Since(start).Seconds())
	left := s.awaitRestored(ctx, "+ file /var/lib/mooring")
	s.figures.Equal("differences of the node from before the installation", float64(left), "", 0)
	if _, err := s.Node.Must(ctx, "test ! -e /var/lib/mooring/journal"); err != nil {
		return err
	}

	if _, err := s.plugin(ctx, "uninstall", "--purge"); err != nil {
		return err
	}
	s.figures.Equal("differences of the node after a purge", float64(s.awaitRestored(ctx)), "", 0)
	return s.Eventually(ctx, "all objects of Mooring to be deleted", func(ctx context.Context) error {
		left, err := s.revisions(ctx)
		if err == nil && len(left) > 0 {
			err = fmt.Errorf("these remain: %s", strings.Join(left, ", "))
		}
		return err
	})
}

// uninstallWhenMeasured repeats a refusal, which changes nothing. A starved agent can lack current measurements.
func (s *stage) uninstallWhenMeasured(ctx context.Context) error {
	deadline := time.Now().Add(cluster.Timeout)
	for {
		out, err := s.plugin(ctx, "uninstall")
		if err == nil || !strings.Contains(out, "--accept-template-sizes") || time.Now().After(deadline) {
			return err
		}
		time.Sleep(5 * time.Second)
	}
}

// awaitRestored waits until the node is as it was before the installation. It returns the number of differences that
// remain, except those that start with one of kept.
func (s *stage) awaitRestored(ctx context.Context, kept ...string) int {
	var left []string
	err := s.Eventually(ctx, "the node to be as it was", func(ctx context.Context) error {
		now, err := s.traces(ctx)
		if err != nil {
			return err
		}
		left = slices.DeleteFunc(difference(s.before, now), func(line string) bool {
			return slices.ContainsFunc(kept, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
		})
		if len(left) > 0 {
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
	return len(left)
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
