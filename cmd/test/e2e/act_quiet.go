package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/profile"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// unevenPool is above yellow where one of the node's NUMA nodes has half a processor promised, and
// has room where that is two fifths.
const unevenPool = `
apiVersion: mooring.dev/v1alpha1
kind: NodePool
metadata: {name: uneven}
spec:
  nodeSelector: {matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}
  density: Dedicated
  cpu: {blue: %d, yellow: %d, red: 99}
  rebalance: QuietHours
`

// moveInQuietHour gives the agent a week in which cache-0 was quiet at this hour, and has its
// NUMA node be too full: controller and agent are to move it by themselves.
func (s *stage) moveInQuietHour(ctx context.Context) error {
	was, err := s.control(ctx, "cache-0", "cpuset.mems.effective")
	if err != nil {
		return err
	}
	if err := s.makeRoom(ctx, was[0]); err != nil {
		return err
	}

	week, err := quietNow("shop/cache-0/redis", time.Now())
	if err != nil {
		return err
	}
	if err := s.Node.WriteFile(ctx, "/var/lib/mooring/week", bytes.NewReader(week)); err != nil {
		return err
	}
	// An agent that ends in good order writes down what it knows itself.
	if _, err := s.Node.Must(ctx, "kill -9 $("+agentPID+") && mv /var/lib/mooring/week /var/lib/mooring/profiles"); err != nil {
		return err
	}

	if err := s.Apply(ctx, fmt.Appendf(nil, unevenPool, 90/s.cpus, 96/s.cpus)); err != nil {
		return err
	}

	c, err := s.mooring()
	if err != nil {
		return err
	}

	var moved v1alpha1.PoolMove
	if err := s.Eventually(ctx, "cache-0 to be moved", func(ctx context.Context) error {
		var p v1alpha1.NodePool
		if err := c.Get(ctx, types.NamespacedName{Name: "uneven"}, &p); err != nil {
			return err
		}
		if len(p.Status.Moves) == 0 || p.Status.Moves[0].State == v1alpha1.MoveMoving {
			return errors.New(condition(p.Status.Conditions, v1alpha1.PoolBalanced).Message)
		}
		moved = p.Status.Moves[0]
		return nil
	}); err != nil {
		return err
	}

	now, err := s.control(ctx, "cache-0", "cpuset.mems.effective")
	if err != nil {
		return err
	}

	s.say("%s went from NUMA node %d to %d: %s %s; the kernel had %s and has %s", moved.Instance, moved.From, moved.To, moved.State,
		moved.Message, was[0], now[0])
	s.figures.Equal("a database left a full NUMA node in a quiet hour", truth(moved.State == v1alpha1.MoveMoved && now[0] != was[0]), "", 1)
	return s.pinned(ctx, "cache-0")
}

// makeRoom gives little CPU to all that is on another NUMA node than this one.
func (s *stage) makeRoom(ctx context.Context, but string) error {
	if err := s.bringCtl(ctx); err != nil {
		return err
	}

	for _, pod := range databasePods() {
		on, err := s.control(ctx, pod, "cpuset.mems.effective")
		if err != nil {
			return err
		}

		p, err := s.Pod(ctx, pod)
		if err != nil {
			return err
		}
		if on[0] == but {
			continue
		}
		if _, err := s.Node.Must(ctx,
			s.guestCtl()+" resize shop/"+pod+"/"+p.Spec.Containers[0].Name+" --cpu 100m --raw --at-once"); err != nil {
			return err
		}
	}
	return nil
}

// quietNow is what an agent keeps of an instance that it has watched for a week, and that was busy
// at all hours but those around now.
func quietNow(instance string, now time.Time) ([]byte, error) {
	const quiet = 4 // hours of each day, the first of them the present one
	book := profile.NewBook()
	used := time.Duration(0)
	for at := now.Add(-(profile.Hours + 2) * time.Hour); at.Before(now); at = at.Add(time.Minute) {
		if (at.UTC().Hour()-now.UTC().Hour()+24)%24 >= quiet {
			used += time.Minute
		}
		book.Add(&state.Snapshot{Time: at, Instances: []state.InstanceStatus{{
			Instance: state.Instance{ID: instance}, Resources: state.Resources{CPUUsage: used},
		}}})
	}
	return book.Encode()
}
