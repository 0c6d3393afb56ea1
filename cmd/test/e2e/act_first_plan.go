package main

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// plannedCPU is the limit of the databases while they are planned. The agent's statements end after two seconds, which
// is too short for an emulated server with a fraction of a CPU.
const plannedCPU = "2"

// followFirstPlan goes from undeclared databases to plans and audits with the commands of the tutorial.
func (s *stage) followFirstPlan(ctx context.Context) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}

	pods := make([]corev1.Pod, 4)
	for i, name := range []string{"orders-0", "orders-1", "orders-2", "ledger-0"} {
		err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: name}, &pods[i])
		if err != nil {
			return err
		}

		err = s.limitCPU(ctx, &pods[i], plannedCPU)
		if err != nil {
			return err
		}
	}

	err = s.runTutorial(ctx, firstPlan)
	if err != nil {
		return err
	}

	for _, pod := range pods {
		err := s.limitCPU(ctx, &pod, pod.Spec.Containers[0].Resources.Limits.Cpu().String())
		if err != nil {
			return err
		}
	}
	return nil
}

// limitCPU has the kubelet set the CPU limit of a pod's first container, and waits for the result.
func (s *stage) limitCPU(ctx context.Context, pod *corev1.Pod, limit string) error {
	patch := fmt.Sprintf(`[{"op": "replace", "path": "/spec/containers/0/resources/limits/cpu", "value": %q}]`, limit)
	_, err := s.Kubectl(ctx, "patch", "pod", pod.Name, "-n", pod.Namespace, "--subresource", "resize", "--type", "json", "-p", patch)
	if err != nil {
		return err
	}

	applied := "jsonpath={.status.containerStatuses[0].resources.limits.cpu}=" + limit
	_, err = s.Kubectl(ctx, "wait", "pod", pod.Name, "-n", pod.Namespace, "--for", applied, timeoutFlag())
	return err
}
