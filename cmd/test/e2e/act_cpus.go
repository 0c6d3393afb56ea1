package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/numa"
)

// ownCPUs is a database to which a static CPU manager gives a processor of its own, and a policy
// that wants it elsewhere.
const ownCPUs = `
apiVersion: v1
kind: Pod
metadata:
  name: alone-0
  namespace: shop
  labels: {app: alone}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 5
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: redis
      image: mooring.local/redis:7
      imagePullPolicy: Never
      ports: [{name: redis, containerPort: 6379}]
      resources:
        requests: {cpu: "1", memory: 64Mi}
        limits: {cpu: "1", memory: 64Mi}
---
apiVersion: mooring.dev/v1alpha1
kind: DatabasePolicy
metadata: {name: alone, namespace: shop}
spec:
  selector: {matchLabels: {app: alone}}
  engine: redis
  numa: SingleNode
`

// staticCPUs has the kubelet give processors to some pods alone, all but the first.
const staticCPUs = `printf 'cpuManagerPolicy: static\nreservedSystemCPUs: "0"\n' >>/etc/kubernetes/kubelet.yaml && rm -f /var/lib/kubelet/cpu_manager_state`

// leaveOwnCPUs has a kubelet give a database a processor of its own. The agent is to leave that
// pod alone, and to keep all others off its processor.
func (s *stage) leaveOwnCPUs(ctx context.Context) error {
	// The kubelet gives away one of the NUMA node whose first is reserved, and no pod is pinned to that.
	if s.cpus < 6 {
		return errors.New("a NUMA node of fewer than three processors has none left for others: add -cpus 6")
	}
	if err := s.Node.StopService(ctx, node.Kubelet); err != nil {
		return err
	}
	if _, err := s.Node.Must(ctx, staticCPUs); err != nil {
		return err
	}

	if err := s.Node.StartService(ctx, node.Kubelet); err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(ownCPUs)); err != nil {
		return err
	}
	if err := s.PodReady(ctx, cluster.Namespace, "alone-0"); err != nil {
		return err
	}

	was, err := s.control(ctx, "alone-0", "cpuset.cpus.effective", "cpuset.mems.effective")
	if err != nil {
		return err
	}

	own, err := numa.ParseCPUSet(was[0])
	if err != nil || own.Len() != 1 {
		return fmt.Errorf("the kubelet gave alone-0 the CPUs %q, and not one of its own", was[0])
	}

	c, err := s.mooring()
	if err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the agent to leave alone-0 to the kubelet", func(ctx context.Context) error {
		var p v1alpha1.DatabasePolicy
		if err := c.Get(ctx, types.NamespacedName{Namespace: cluster.Namespace, Name: "alone"}, &p); err != nil {
			return err
		}
		if says := condition(p.Status.Conditions,
			v1alpha1.PolicyApplied).Message; !strings.Contains(says, "the kubelet gave its pod CPUs") {
			return fmt.Errorf("its policy says %q", says)
		}
		return nil
	}); err != nil {
		return err
	}

	// A kubelet that starts writes the CPUs of all pods anew, and those of all others once it has
	// given some away.
	err = s.Eventually(ctx, "all others to be on a NUMA node, without CPU "+was[0], func(ctx context.Context) error {
		for _, pod := range databasePods() {
			now, err := s.control(ctx, pod, "cpuset.cpus.effective", "cpuset.mems.effective")
			if err != nil {
				return err
			}

			has, err := numa.ParseCPUSet(now[0])
			if err != nil || has.Intersect(own).Len() > 0 || len(now[1]) != 1 {
				return fmt.Errorf("%s has CPUs %s and memory nodes %s", pod, now[0], now[1])
			}

			near, err := s.Node.ReadFile(ctx, "/sys/devices/system/node/node"+now[1]+"/cpulist")
			if err != nil {
				return err
			}
			if there, err := numa.ParseCPUSet(strings.TrimSpace(string(near))); err != nil || has.Minus(there).Len() > 0 {
				return fmt.Errorf("%s has CPUs %s, and memory node %s has %s", pod, now[0], now[1], near)
			}
		}
		return nil
	})
	if err != nil {
		s.say("%v", err)
	}

	s.figures.Equal("all others are placed within what the kubelet shares", truth(err == nil), "", 1)
	now, err := s.control(ctx, "alone-0", "cpuset.cpus.effective", "cpuset.mems.effective")
	if err != nil {
		return err
	}

	s.say("alone-0 has CPU %s and memory nodes %s, as the kubelet gave them: CPU %s and %s", now[0], now[1], was[0], was[1])
	s.figures.Equal("a pod with a processor of its own is left alone", truth(now[0] == was[0] && now[1] == was[1]), "", 1)
	for _, pod := range databasePods() {
		if err := s.pinned(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}
