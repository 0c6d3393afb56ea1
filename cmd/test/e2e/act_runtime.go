package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// places are the files that say where a container is.
var places = []string{"cpuset.cpus", "cpuset.mems"}

// tellByCRI has an agent that is no plug-in of the container runtime place a container that is
// started again, and the kubelet change its limits then: each has the runtime write all it knows,
// so neither may cost the other.
func (s *stage) tellByCRI(ctx context.Context) error {
	if _, err := s.Kubectl(ctx, "patch", "daemonset", "mooring-agent", "-n", system, "--type", "json", "-p",
		`[{"op":"add","path":"/spec/template/spec/containers/0/args/-","value":"--runtime=cri"}]`); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "rollout", "status", "daemonset/mooring-agent", "-n", system, timeoutFlag()); err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the agent to run without the NRI plug-in", func(ctx context.Context) error {
		out, err := s.program(ctx, s.ctl(), "doctor", node.Name)
		if err == nil && !strings.Contains(out, " CRI; without the NRI plug-in") {
			err = errors.New(out)
		}
		return err
	}); err != nil {
		return err
	}
	id, err := s.killServer(ctx, "cache-0")
	if err != nil {
		return err
	}
	var was []string
	var told runtimeLimits
	err = s.Eventually(ctx, "cache-0 to be on one NUMA node", func(ctx context.Context) (err error) {
		was, err = s.control(ctx, "cache-0", places...)
		if err != nil {
			return err
		}

		told, err = s.runtimeKnows(ctx, id)
		if err != nil {
			return err
		}

		if len(was[1]) != 1 || told.CPU.CPUs != was[0] || told.CPU.Mems != was[1] {
			return fmt.Errorf("it has %q, and the runtime knows %+v", was, told)
		}
		return nil
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		s.say("%v", err)
	}
	s.say("cache-0 was started again, and has the CPUs and memory nodes %q; the runtime knows %+v", was, told)
	s.figures.Equal("without NRI a container that is started again is soon on a NUMA node, and the runtime knows", truth(err == nil), "", 1)
	if err := s.limitsAre(ctx, "and it has its limits", "10000 100000", "67108864"); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "patch", "pod", "cache-0", "-n", cluster.Namespace, "--subresource", "resize", "-p",
		`{"spec":{"containers":[{"name":"redis","resources":{"requests":{"cpu":"150m","memory":"80Mi"},"limits":{"cpu":"150m","memory":"80Mi"}}}]}}`); err != nil {
		return err
	}
	if err := s.limitsAre(ctx, "the kubelet gives it others", "15000 100000", "83886080"); err != nil {
		return err
	}
	now, err := s.control(ctx, "cache-0", places...)
	if err != nil {
		return err
	}
	s.figures.Equal("and it is in its place as before", truth(slices.Equal(now, was)), "", 1)
	return nil
}

// runtimeLimits are the part of an OCI specification that the container runtime writes to a cgroup.
type runtimeLimits struct {
	CPU struct {
		CPUs, Mems string
		Quota      int64
	}
	Memory struct{ Limit int64 }
}

// runtimeKnows is what containerd has on record of a container.
func (s *stage) runtimeKnows(ctx context.Context, id string) (runtimeLimits, error) {
	var container struct {
		Spec struct {
			Linux struct{ Resources runtimeLimits }
		}
	}
	out, err := s.Node.Must(ctx, "ctr --namespace k8s.io containers info "+id)
	if err == nil {
		err = json.Unmarshal([]byte(out), &container)
	}

	if err != nil {
		return runtimeLimits{}, fmt.Errorf("ask containerd for a container: %w", err)
	}
	return container.Spec.Linux.Resources, nil
}

// limitsAre waits until cache-0 has these limits in the kernel.
func (s *stage) limitsAre(ctx context.Context, what, cpu, memory string) error {
	err := s.Eventually(ctx, what, func(ctx context.Context) error {
		now, err := s.control(ctx, "cache-0", "cpu.max", "memory.max")
		if err == nil && (now[0] != cpu || now[1] != memory) {
			err = fmt.Errorf("it has %q", now)
		}
		return err
	})
	if err != nil {
		s.say("%v", err)
	}

	s.figures.Equal(what, truth(err == nil), "", 1)
	return ctx.Err()
}
