package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/failover"
)

// checkSelection rejects unknown names in -acts and -skip before anything starts.
func checkSelection(o options) error {
	if !o.profile.Services {
		_, err := (&stage{from: o.from}).selected(o)
		return err
	}
	if o.skip != "" || o.from != "" || o.outage != 0 {
		return errors.New("-skip, -from and -outage do not apply to the failover profile: select drills with -acts")
	}
	return failover.Check(o.acts)
}

// runFailover starts the cluster's services and runs the drills.
func (s *stage) runFailover(ctx, running context.Context, o options) error {
	err := s.StartServices(running)
	if err == nil && o.args[0] == "run" {
		err = s.drills(running, s.Build, o.acts)
	}
	if o.keep || o.args[0] == "up" {
		if err != nil {
			s.say("%v", err)
		}
		err = errors.Join(err, s.wait(ctx, running, filepath.Base(s.Dir)))
	}

	if err != nil {
		return errors.Join(context.Cause(running), err)
	}
	return nil
}

func (s *stage) drills(ctx context.Context, b cluster.Build, names string) error {
	return failover.Run(ctx, failover.Options{
		Kubeconfig: kubeconfig(s.Dir), Source: b.Source, Reports: s.logs,
		Figures: &s.figures, Say: s.say,
		Kubectl: func(ctx context.Context, args ...string) *exec.Cmd {
			return s.userCommand(ctx, s.packaged("kubectl"), args...)
		},
	}, names)
}

// attachedDrills runs drills on a cluster that is up.
func attachedDrills(ctx context.Context, dir, logs, names string) error {
	b, err := build(ctx)
	if err != nil {
		return err
	}
	s := &stage{begun: time.Now(), logs: logs, Cluster: &cluster.Cluster{Options: cluster.Options{Dir: dir}}}
	err = s.drills(ctx, b, names)
	return errors.Join(err, s.figures.Print(os.Stdout), failedChecks(s.figures.All()))
}
