package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// bypassKubelet has the agent resize a pod that its kubelet could resize. The limits must outlast the kubelet and the
// container, and the pod's spec must not change.
func (s *stage) bypassKubelet(ctx context.Context) error {
	before, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}

	const settings = `{"spec":{"resize":{"allowAgent":true,"operatorReaction":"Restart"}}}`
	_, err = s.Kubectl(ctx, "patch", "databasepolicy/cache", "-n", cluster.Namespace, "--type=merge", "-p", settings)
	if err != nil {
		return err
	}
	if err := s.applied(ctx); err != nil {
		return err
	}

	placed, err := s.growCache(ctx)
	if err != nil {
		return err
	}

	for _, event := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"a restart of the bypassed kubelet", s.restartServices},
		{"a restart of its container", s.restartGrownCache},
		{"a daemon-reload with the new container", s.reload},
	} {
		if err := errors.Join(event.do(ctx), s.checkGrown(ctx, event.name, placed)); err != nil {
			return fmt.Errorf("%s: %w", event.name, err)
		}
	}

	after, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}

	s.say("the kubelet reports the resources %v", after.Status.ContainerStatuses[0].Resources)
	unchanged := before.UID == after.UID && equality.Semantic.DeepEqual(before.Spec, after.Spec)
	s.figures.Equal("a resize by the agent leaves the pod's spec unchanged", truth(unchanged), "", 1)
	return nil
}

// restartGrownCache kills cache-0, waits until the agent has resized its next container, and fills that too.
func (s *stage) restartGrownCache(ctx context.Context) error {
	want, err := s.control(ctx, "cache-0", "cpu.max", "memory.max")
	if err != nil {
		return err
	}
	if _, err := s.killServer(ctx, "cache-0"); err != nil {
		return err
	}

	err = s.Eventually(ctx, "the next container of cache-0 to have its size", func(ctx context.Context) error {
		has, err := s.control(ctx, "cache-0", "cpu.max", "memory.max")
		if err == nil && !slices.Equal(has, want) {
			err = fmt.Errorf("it has %q", has)
		}
		return err
	})
	return errors.Join(err, s.storeBallast(ctx))
}
