package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// storePod is a Guaranteed Redis that needs 48Mi to start, and has 32Mi.
const storePod = `
apiVersion: v1
kind: Pod
metadata: {name: store-0, namespace: shop, labels: {app: store}}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  containers:
    - name: redis
      image: mooring.local/redis:7
      imagePullPolicy: Never
      command: [/bin/sh, -c, "dd if=/dev/zero of=/dev/null bs=48M count=1 && exec redis-server --save '' --protected-mode no"]
      resources: {limits: {cpu: 100m, memory: 32Mi}}
`

const storePolicy = `
apiVersion: mooring.dev/v1alpha1
kind: DatabasePolicy
metadata: {name: store, namespace: shop}
spec:
  selector: {matchLabels: {app: store}}
  engine: redis
  autoscale: {mode: Grow, memory: {min: 32Mi, max: 256Mi}}
`

const fillerPod = `
apiVersion: v1
kind: Pod
metadata: {name: filler, namespace: shop}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  containers:
    - {name: idle, image: "mooring.local/redis:7", imagePullPolicy: Never, command: [/bin/sleep, infinity], resources: {requests: {cpu: %dm}}}
`

// endCrashLoop has a pod grow that is killed before its server listens, and then recreates it.
func (s *stage) endCrashLoop(ctx context.Context) error {
	if err := s.Apply(ctx, []byte(storePolicy+"---"+storePod)); err != nil {
		return err
	}
	if err := s.awaitStore(ctx, 100, 64); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "delete", "pod", "store-0", "-n", cluster.Namespace); err != nil {
		return err
	}

	if err := s.Apply(ctx, []byte(storePod)); err != nil {
		return err
	}
	if err := s.awaitStore(ctx, 100, 64); err != nil {
		return err
	}

	restarts, err := s.restarts(ctx, "store-0")
	s.figures.Noted("restarts of the recreated pod", "", float64(restarts))
	return err
}

// growOnFullNode leaves 80m of the node unrequested, and asks for more CPU than that, and then for memory.
func (s *stage) growOnFullNode(ctx context.Context) error {
	if err := s.endCrashLoop(ctx); err != nil {
		return err
	}
	if err := s.fillNode(ctx, 80); err != nil {
		return err
	}

	for _, memory := range []int{64, 128} {
		patch := fmt.Sprintf(`{"spec":{"autoscale":{"cpu":{"min":"400m","max":"400m"},"memory":{"min":"%dMi"}}}}`, memory)
		if err := s.patchPolicy(ctx, "store", patch); err != nil {
			return err
		}
		if err := s.awaitStore(ctx, 180, memory); err != nil {
			return err
		}
	}

	pod, err := s.Pod(ctx, "store-0")
	if err != nil {
		return err
	}

	s.figures.Equal("CPU request on the full node",
		float64(pod.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()), "m", 180)
	// kubectl waits until the node has capacity for the next case.
	_, err = s.Kubectl(ctx, "delete", "-n", cluster.Namespace, "databasepolicy/store", "pod/store-0", "pod/filler")
	return err
}

// fillNode starts the pod "filler", which requests all but some millicores of what the node has left.
func (s *stage) fillNode(ctx context.Context, unrequested int64) error {
	capacity, errNode := s.sumMillicores(ctx, "nodes", "{.items[*].status.allocatable.cpu}")
	requested, errPods := s.sumMillicores(ctx, "pods", `{.items[?(@.status.phase=="Running")].spec.containers[*].resources.requests.cpu}`)
	if err := errors.Join(errNode, errPods); err != nil {
		return err
	}
	if err := s.Apply(ctx, fmt.Appendf(nil, fillerPod, capacity-requested-unrequested)); err != nil {
		return err
	}
	return s.PodReady(ctx, cluster.Namespace, "filler")
}

func (s *stage) sumMillicores(ctx context.Context, kind, path string) (sum int64, err error) {
	out, err := s.Kubectl(ctx, "get", kind, "-A", "-o", "jsonpath="+path)
	for field := range strings.FieldsSeq(out) {
		q, invalid := resource.ParseQuantity(field)
		sum = sum + q.MilliValue()
		err = cmp.Or(err, invalid)
	}
	return sum, err
}

// awaitStore waits until the server answers, and the kernel enforces a size.
func (s *stage) awaitStore(ctx context.Context, millicores, memoryMiB int) error {
	a := &autoscaling{stage: s}
	want := []string{fmt.Sprint(100*millicores, 100000), fmt.Sprint(memoryMiB << 20)}
	err := a.await(ctx, fmt.Sprintf("store-0 to serve with %dm and %dMi", millicores, memoryMiB),
		func(ctx context.Context) error {
			if _, err := s.Redis(ctx, "store-0", "PING"); err != nil {
				return err
			}
			has, err := s.control(ctx, "store-0", "cpu.max", "memory.max")
			if err == nil && !slices.Equal(has, want) {
				err = fmt.Errorf("it has %q", has)
			}
			return err
		})
	if err != nil {
		a.showState(ctx)
	} else {
		s.say("store-0 serves with %dm and %dMi", millicores, memoryMiB)
	}
	return err
}
