package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/monitoring/panels"
)

// askPanels asks Prometheus those queries of the dashboards that need a node like this one to have
// data: `make monitoring` asks a real agent all others.
func (s *stage) askPanels(ctx context.Context) error {
	noBTF := s.lacksBTF(ctx)
	empty := slices.DeleteFunc(panels.All(), func(q panels.Query) bool {
		lacksPressure := s.Profile.Cgroup == 1 && strings.Contains(q.Needs, "PSI")
		lacksBlockLatency := noBTF && strings.Contains(q.Expr, "mooring_instance_block_io_duration_seconds")
		return q.Needs == "" || lacksPressure || lacksBlockLatency
	})
	asked := len(empty)
	for end := time.Now().Add(cluster.Timeout); ; time.Sleep(time.Second) {
		// Some are of what was written to a disk within the last minute, and of waiting for that.
		if _, err := s.Kubectl(ctx, "exec", "-n", cluster.Namespace, "ledger-0", "--", "dd", "if=/dev/zero", "of=/var/lib/mysql/copy",
			"bs=64k", "count=1", "conv=fsync"); err != nil {
			return err
		}

		var errs []error
		empty = slices.DeleteFunc(empty, func(q panels.Query) bool {
			samples, err := s.prometheus.Query(ctx, q.Expr)
			errs = append(errs, err)
			return len(samples) > 0
		})
		if err := errors.Join(errs...); err != nil {
			return err
		}

		if len(empty) == 0 || time.Now().After(end) {
			break
		}
	}

	for _, q := range empty {
		s.say("NO DATA: %s (%s)\n         %s", q.Where, q.Needs, q.Expr)
	}

	s.figures.AtLeast("queries of dashboards that only such a node can answer", float64(asked), "", 1)
	s.figures.Equal("and those without data", float64(len(empty)), "", 0)
	return nil
}
