package main

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// bypassedStore is a Guaranteed Redis whose limits the agent writes.
const bypassedStore = `
apiVersion: mooring.dev/v1alpha1
kind: DatabasePolicy
metadata: {name: store, namespace: shop}
spec:
  selector: {matchLabels: {app: store}}
  engine: redis
  resize: {allowAgent: true, operatorReaction: Restart}
---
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
      command: [/bin/sh, -c, "exec redis-server --save '' --protected-mode no"]
      resources: {limits: {cpu: 100m, memory: 64Mi}}
`

const grownStore = `
apiVersion: mooring.dev/v1alpha1
kind: InstanceResize
metadata: {name: store-grown, namespace: shop}
spec:
  target: {policy: store}
  resources: {cpu: 400m, memory: 128Mi}
`

// readmitFullNode has the agent grow a pod by more than its node has left, and restarts the kubelet twice. The first
// restart puts the runtime's values in the pod's status. The second admits all pods by that status, the youngest last.
func (s *stage) readmitFullNode(ctx context.Context) error {
	const (
		requested   = 100
		unrequested = 20
	)
	if err := s.Apply(ctx, []byte(bypassedStore)); err != nil {
		return err
	}
	if err := errors.Join(s.PodReady(ctx, cluster.Namespace, "store-0"), s.fillNode(ctx, unrequested)); err != nil {
		return err
	}

	for _, state := range []string{"--for=jsonpath={.status.ready}=1", "--for=condition=" + v1alpha1.PolicyApplied} {
		if _, err := s.Kubectl(ctx, "wait", "-n", cluster.Namespace, "databasepolicy/store", state, timeoutFlag()); err != nil {
			return err
		}
	}

	before, err := s.runningContainers(ctx)
	if err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(grownStore)); err != nil {
		return err
	}

	r, err := s.resized(ctx, "store-grown")
	if err != nil {
		return err
	}
	if r.Status.Phase != v1alpha1.ResizeDone || r.Status.Targets[0].Method != "agent" {
		return fmt.Errorf("the agent has not resized the pod: %+v", r.Status)
	}

	for range 2 {
		if err := errors.Join(s.restartServices(ctx), s.awaitStore(ctx, 400, 128)); err != nil {
			return err
		}
	}

	after, err := s.runningContainers(ctx)
	if err != nil {
		return err
	}

	ended := 0
	for pod, container := range before {
		if after[pod] != container {
			ended++
			s.say("pod %s no longer runs its container", pod)
		}
	}

	pod, err := s.Pod(ctx, "store-0")
	if err != nil {
		return err
	}

	reported := pod.Status.ContainerStatuses[0].Resources
	s.say("%d pods; the kubelet reports %v for the container, and %v for the pod", len(before), reported, pod.Status.Resources)
	s.figures.Equal("pods that ended on a full node after two kubelet restarts", float64(ended), "", 0)
	s.figures.Equal("CPU limit in the status of the grown pod", float64(reported.Limits.Cpu().MilliValue()), "m", 400)
	s.figures.Equal("CPU request in the status of the grown pod", float64(reported.Requests.Cpu().MilliValue()), "m", requested)
	_, err = s.Kubectl(ctx, "delete", "-n", cluster.Namespace,
		"instanceresize/store-grown", "databasepolicy/store", "pod/store-0", "pod/filler")
	return err
}

// runningContainers returns the UID of each running pod by its name, and in the test's namespace also its container.
// Mooring's own containers may restart with the runtime.
func (s *stage) runningContainers(ctx context.Context) (map[string]string, error) {
	var pods corev1.PodList
	err := s.Client.List(ctx, &pods)
	running := map[string]string{}
	for i := range pods.Items {
		p := &pods.Items[i]
		if p.Status.Phase != corev1.PodRunning {
			continue
		}

		running[p.Name] = string(p.UID)
		if p.Namespace == cluster.Namespace {
			running[p.Name] += "/" + containerOf(p)
		}
	}
	return running, err
}
