package failover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/cmd/test/e2e/witness"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var sentinel = &database{
	name:         "cache",
	pods:         labels.Set{"app.kubernetes.io/name": "redis"},
	healthy:      (*suite).sentinelHealthy,
	createLogins: (*suite).createRedisLogins,
	password:     "own-secret",
	canary:       "--canary cache-sentinel --canary-sentinel-master cache",
	writeRate:    20,
	witness:      witness.Target{Engine: "redis", Address: "cache-sentinel:26379", Database: "cache"},
}

// sentinelHealthy returns nil once a Sentinel knows its peers and both replicas.
func (s *suite) sentinelHealthy(ctx context.Context) error {
	info, err := s.exec(ctx, "cache-sentinel-0", "", "redis-cli -p 26379 info sentinel")
	if err == nil && !(strings.Contains(info, "status=ok") && strings.Contains(info, "slaves=2,sentinels=3")) {
		err = fmt.Errorf("the Sentinel reports %s", info)
	}
	return err
}

func (s *suite) createRedisLogins(ctx context.Context) error {
	config, err := s.shipped("canary/redis.conf")
	if err != nil {
		return err
	}

	_, canary, _ := strings.Cut(config, "\nuser ")
	commands := "ACL SETUSER mooring on >own-secret +auth +ping +role +info\nACL SETUSER " + canary
	for i := range members {
		if _, err := s.exec(ctx, fmt.Sprint("cache-", i), commands, "redis-cli -e"); err != nil {
			return err
		}
	}
	return nil
}

// freezeRedisPrimary also restarts the controller, because Redis leaves the node enough CPU time for that.
func (s *suite) freezeRedisPrimary(ctx context.Context) error {
	// A Sentinel that stalls for two seconds enters TILT mode, which delays a failover by 30 seconds.
	const freezeTime = 2 * time.Minute
	e, err := s.startWitnessed(ctx, "sentinel", sentinel, "--role primary --fault freeze --duration "+freezeTime.String())
	if err != nil {
		return err
	}
	if err := s.kubectl(ctx, "rollout restart -n "+system+" deployment/mooring-controller"); err != nil {
		return err
	}
	if err := e.finish(ctx, v1alpha1.ExperimentRecovered); err != nil {
		return err
	}

	r, err := e.results(ctx)
	if err != nil {
		return err
	}

	r.compareDowntime()
	r.expectTimeline()
	outage, _ := r.witness.Outage()
	s.check("sentinel: writes resume while the old primary is frozen", outage < freezeTime-10*time.Second)
	// The thawed primary accepts writes until a Sentinel demotes it, so the verdict depends on timing.
	e.expectVerdict(!r.splitBrain())
	return nil
}

// promoteSecondPrimary promotes a replica behind Sentinel's back, during a harmless fault on that replica.
func (s *suite) promoteSecondPrimary(ctx context.Context) error {
	e, err := s.startWitnessed(ctx, "two-primaries", sentinel, "--role replica --fault net-delay --set delay=1ms --duration 30s")
	if err != nil {
		return err
	}

	promoted := e.Status.Targets[0].Pod
	if _, err := s.exec(ctx, promoted, "", "redis-cli -e replicaof no one"); err != nil {
		return err
	}

	r, err := e.results(ctx)
	if err != nil {
		return err
	}

	s.check("two-primaries: the promoted replica is reported as a second primary",
		r.splitBrain() && slices.Contains(r.canary.SplitBrain.Periods[0].Pods, promoted))
	r.expectNoLoss()
	e.expectVerdict(false)
	return nil
}
