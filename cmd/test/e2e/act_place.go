package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const killCache = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: cache-killed, namespace: shop}
spec:
  target: {policy: cache}
  fault: {containerKill: {accept: Damage}}
  duration: 30s
`

// restartInPlace kills a container that is pinned and looks where the next one was made to
// begin: not where it is, which the agent could have seen to since, but what the container
// runtime was told before there was a process. Without NRI, the agent pins it after its start.
func (s *stage) restartInPlace(ctx context.Context) error {
	was, err := s.control(ctx, "cache-0", "cpuset.mems.effective")
	if err != nil {
		return err
	}

	before, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(killCache)); err != nil {
		return err
	}

	id, err := s.nextContainer(ctx, before)
	if err != nil {
		return err
	}
	if s.Profile.NRI() {
		err = s.createdOn(ctx, id, was[0])
	} else {
		err = s.pinned(ctx, "cache-0")
	}

	if err != nil {
		return err
	}

	_, err = s.ended(ctx, "cache-killed")
	return err
}

// createdOn checks the NUMA node that a container was created for.
func (s *stage) createdOn(ctx context.Context, id, mems string) error {
	b, err := s.Node.ReadFile(ctx, "/run/containerd/io.containerd.runtime.v2.task/k8s.io/"+id+"/config.json")
	if err != nil {
		return err
	}

	var spec struct {
		Linux struct {
			Resources struct {
				CPU struct{ CPUs, Mems string } `json:"cpu"`
			} `json:"resources"`
		} `json:"linux"`
	}
	if err := json.Unmarshal(b, &spec); err != nil {
		return fmt.Errorf("read what the container was made of: %w", err)
	}

	cpu := spec.Linux.Resources.CPU
	s.say("cache-0 was on memory node %q; its next container was made for CPUs %q and node %q", mems, cpu.CPUs, cpu.Mems)
	s.figures.Equal("a restarted container starts on its NUMA node", truth(mems != "" && cpu.Mems == mems), "", 1)
	return nil
}

// nextContainer waits until the only container of a pod was started again and is Ready, and
// returns its id.
func (s *stage) nextContainer(ctx context.Context, before *corev1.Pod) (string, error) {
	var id string
	err := s.Eventually(ctx, "another container of "+before.Name, func(ctx context.Context) error {
		p, err := s.Pod(ctx, before.Name)
		if err != nil {
			return err
		}

		id = containerOf(p)
		if id == "" || id == containerOf(before) || !p.Status.ContainerStatuses[0].Ready {
			return errors.New("there is none yet")
		}

		return nil
	})
	return id, err
}

// killServer ends all processes of a pod's container and waits for the next one, whose id it
// returns.
func (s *stage) killServer(ctx context.Context, pod string) (string, error) {
	before, err := s.Pod(ctx, pod)
	if err != nil {
		return "", err
	}
	if _, err := s.Node.Must(ctx, "kill -9 $(cat "+s.containerFile(before, "cgroup.procs")+")"); err != nil {
		return "", err
	}
	return s.nextContainer(ctx, before)
}

// containerOf is the id of a pod's only container, "" before it has one.
func containerOf(p *corev1.Pod) string {
	if len(p.Status.ContainerStatuses) != 1 {
		return ""
	}
	_, id, _ := strings.Cut(p.Status.ContainerStatuses[0].ContainerID, "://")
	return id
}
