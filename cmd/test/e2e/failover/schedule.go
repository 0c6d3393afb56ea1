package failover

import (
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func (s *suite) schedule(ctx context.Context) error {
	if err := s.applyFile(ctx, "schedule.yaml"); err != nil {
		return err
	}

	var schedule v1alpha1.ChaosSchedule
	if err := eventually(ctx, "the schedule to come due", func(ctx context.Context) error {
		err := s.get(ctx, "every-minute", &schedule)
		if err == nil && schedule.Status.LastExperiment == "" {
			err = fmt.Errorf("its conditions are %v", schedule.Status.Conditions)
		}
		return err
	}); err != nil {
		return err
	}

	if err := s.patch(ctx, "chaosschedule/every-minute", `{"spec":{"suspend":true}}`); err != nil {
		return err
	}

	e := &experiment{suite: s, title: "schedule"}
	e.Name = schedule.Status.LastExperiment
	if err := e.finish(ctx, v1alpha1.ExperimentRecovered); err != nil {
		return err
	}
	return s.kubectl(ctx, "delete chaosschedule every-minute -n "+cluster.Namespace)
}
