package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

const replicaTarget = "{policy: orders, pods: [orders-1]}"

// lacksBTF is true on Linux 4.19, which has no hooks for files and block requests.
func (s *stage) lacksBTF(ctx context.Context) bool {
	_, err := s.Node.Must(ctx, "test ! -e /sys/kernel/btf/vmlinux")
	return err == nil
}

// fillDisk makes a replica's temporary files fail, and checks that the other replica can write its own.
func (s *stage) fillDisk(ctx context.Context) error {
	const name = "no-temporary-files"
	manifest := func(name, fault string) string {
		return experimentText(name, cluster.Namespace, replicaTarget, "fault: {"+fault+": {path: base/pgsql_tmp}}\n  duration: 5m")
	}
	if _, err := s.PostgreSQL(ctx, "orders-1", spill); err != nil {
		return fmt.Errorf("before the fault: %w", err)
	}

	fault := "diskFull"
	message := "No space left"
	if s.lacksBTF(ctx) {
		if err := s.rejectedExperiment(ctx, "no-file-hooks", manifest("no-file-hooks", fault), "use file-denied"); err != nil {
			return err
		}
		fault = "fileDenied"
		message = "Operation not permitted"
	}

	if err := s.begin(ctx, name, manifest(name, fault)); err != nil {
		return err
	}

	_, err := s.PostgreSQL(ctx, "orders-1", spill)
	s.figures.Equal("a sort on the target fails with "+message, truth(err != nil && strings.Contains(err.Error(), message)), "", 1)
	_, err = s.PostgreSQL(ctx, "orders-2", spill)
	s.figures.Equal("a sort on the other replica succeeds", truth(err == nil), "", 1)
	if err := s.abortAndVerify(ctx, name); err != nil {
		return err
	}

	_, err = s.PostgreSQL(ctx, "orders-1", spill)
	return err
}

const diskDelay = 500 * time.Millisecond

func diskDelayExperiment(name, target string) string {
	return experimentText(name, cluster.Namespace, target,
		fmt.Sprintf("fault: {diskDelay: {delay: %v}}\n  duration: 40s\n  onControlLoss: ContinueUntilDeadline", diskDelay))
}

// delayDisk checks the rejections of disk-delay and, where the profile has logical volumes, the fault itself.
func (s *stage) delayDisk(ctx context.Context) error {
	if err := s.rejectedWith(ctx, "no-device-access", replicaTarget, "--disk-delay"); err != nil {
		return err
	}
	if !slices.Contains(s.Profile.Volumes, "orders-1") {
		return nil
	}
	if _, err := s.plugin(ctx, "install", "--disk-delay"); err != nil {
		return err
	}

	// The installation has restored the optional webhook, and the remaining acts test the controller's own answers.
	_, err := s.Kubectl(ctx, "delete", "validatingwebhookconfiguration", webhookName)
	if err := errors.Join(err, s.installed(ctx), s.applied(ctx)); err != nil {
		return err
	}
	if err := s.rejectedWith(ctx, "shared-file-system", "{policy: orders, pods: [orders-2]}", "io-hang"); err != nil {
		return err
	}
	return s.delayVolume(ctx)
}

// rejectedWith checks that a disk delay is rejected, and that the message gives a hint.
func (s *stage) rejectedWith(ctx context.Context, name, target, hint string) error {
	return s.rejectedExperiment(ctx, name, diskDelayExperiment(name, target), hint)
}

func (s *stage) rejectedExperiment(ctx context.Context, name, manifest, hint string) error {
	if err := s.Apply(ctx, []byte(manifest)); err != nil {
		return err
	}
	e, err := s.ended(ctx, name)
	if err != nil {
		return err
	}
	said := fmt.Sprint(e.Status.Conditions)
	s.say("%s is %s: %s", name, e.Status.Phase, said)
	s.figures.Equal(name+" is rejected with the hint "+hint, truth(e.Status.StartedAt == nil && strings.Contains(said, hint)), "", 1)
	return nil
}

// delayVolume delays the volume of orders-1 and removes the agent, so that the keeper must end the fault.
func (s *stage) delayVolume(ctx context.Context) error {
	const name = "slow-volume"
	if err := s.begin(ctx, name, diskDelayExperiment(name, replicaTarget)); err != nil {
		return err
	}

	start := time.Now()
	if _, err := s.Node.Must(ctx, "dd if=/dev/data/orders-1 of=/dev/null bs=4k count=4 iflag=direct"); err != nil {
		return err
	}

	s.figures.AtLeast("four reads from the delayed volume", time.Since(start).Seconds(), "s", 4*diskDelay.Seconds())
	if err := s.Node.StopService(ctx, node.Kubelet); err != nil {
		return err
	}
	if _, err := s.Node.Must(ctx, "kill -9 $("+agentPID+")"); err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the keeper to restore the volume", func(ctx context.Context) error {
		time.Sleep(time.Second) // each attempt starts processes on the emulated node
		table, err := s.Node.Must(ctx, "dmsetup table")
		if err == nil && strings.Contains(table, " delay ") {
			err = errors.New(table)
		}
		return err
	}); err != nil {
		return err
	}

	if err := errors.Join(s.Node.StartService(ctx, node.Kubelet), s.installed(ctx)); err != nil {
		return err
	}
	if _, err := s.ended(ctx, name); err != nil {
		return err
	}
	return errors.Join(s.applied(ctx), s.databasesAnswer(ctx))
}
