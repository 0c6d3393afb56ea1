package failover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// loneInstance is the only instance in zone-b. Its volume is on node2.
const loneInstance = "orders-3"

func (s *suite) zones(ctx context.Context) error {
	const partition = " --fault net-partition --set other-sites=all --duration 20s"
	const majority = "chaos run --dry-run --policy orders --zone zone-a" + partition
	out, err := s.mooring(ctx, majority)
	s.check("zones: a drill on the majority zone is rejected", err != nil && strings.Contains(out, "TooManyAffected"))
	if err := s.patch(ctx, "databasepolicy/orders", `{"spec":{"chaos":{"maxAffected":2,"allowQuorumLoss":true}}}`); err != nil {
		return err
	}
	if err := eventually(ctx, "the policy to allow a drill on the majority zone", func(ctx context.Context) error {
		_, err := s.mooring(ctx, majority)
		return err
	}); err != nil {
		return err
	}

	if err := s.patch(ctx, "databasepolicy/orders", `{"spec":{"chaos":{"maxAffected":null,"allowQuorumLoss":null}}}`); err != nil {
		return err
	}

	e, err := s.start(ctx, "zones", cloudNativePG, "--zone zone-b"+partition)
	if err != nil {
		return err
	}
	if err := e.finish(ctx, v1alpha1.ExperimentRecovered); err != nil {
		return err
	}

	s.check("zones: the drill targets the instance in the minority zone",
		len(e.Status.Targets) == 1 && e.Status.Targets[0].Pod == loneInstance)
	s.Figures.AtLeast("zones: packets dropped between the zones", float64(e.Status.Hits), "", 1)
	return nil
}

// nodeLoss disconnects node2 while a fault is active on it, and reconnects it after the fault's deadline.
func (s *suite) nodeLoss(ctx context.Context) error {
	var pod corev1.Pod
	if err := s.get(ctx, loneInstance, &pod); err != nil {
		return err
	}

	e, err := s.start(ctx, "node-loss", cloudNativePG, "--pods "+loneInstance+" --fault net-refuse --duration 40s")
	if err != nil {
		return err
	}

	address := net.JoinHostPort(pod.Status.PodIP, "5432")
	s.check("node-loss: the instance refuses connections during the fault", accepts(address) != nil)
	if err := cluster.SetLink(2, false); err != nil {
		return err
	}

	time.Sleep(time.Until(e.Status.Deadline.Add(10 * time.Second)))
	err = e.await(ctx, "to be readable", func() bool { return true })
	s.Say("without its node, %s is %s: %v", e.Name, e.Status.Phase, e.Status.Conditions)
	s.check("node-loss: recovery is not claimed while the node is away", e.Status.Phase != v1alpha1.ExperimentRecovered)
	if err := errors.Join(err, cluster.SetLink(2, true), e.await(ctx, "to end", e.over)); err != nil {
		return err
	}

	s.Say("with its node, %s is %s: %v", e.Name, e.Status.Phase, e.Status.Conditions)
	if err := eventually(ctx, "the fault to be gone", func(context.Context) error { return accepts(address) }); err != nil {
		return err
	}
	return s.awaitHealthy(ctx, cloudNativePG)
}

func accepts(address string) error {
	conn, err := net.DialTimeout("tcp", address, 10*time.Second)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", address, err)
	}
	return conn.Close()
}
