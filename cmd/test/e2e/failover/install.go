package failover

import (
	"context"
	"path/filepath"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// Each node has one emulated CPU. The controller stays on the first node, so that the second can be lost. The clients
// run on the second, which has only one database instance.
const (
	controllerPatch = `
spec:
  replicas: 1
  strategy: {$patch: replace, type: Recreate}
  template:
    spec:
      nodeSelector: {kubernetes.io/hostname: node1}
      containers:
      - name: controller
        resources: {requests: {cpu: 50m, memory: 64Mi}}
        livenessProbe: {periodSeconds: 60, timeoutSeconds: 30}
        readinessProbe: {periodSeconds: 15, timeoutSeconds: 30}`
	canaryPatch = `
spec:
  template:
    spec:
      nodeSelector: {kubernetes.io/hostname: node2}
      containers:
      - name: canary
        resources: {requests: {cpu: 200m}}`
	agentPatch = `
spec:
  minReadySeconds: 1
  template:
    spec:
      containers:
      - name: agent
        resources: {requests: {cpu: 200m}}
        startupProbe: {periodSeconds: 10, failureThreshold: 60}
        livenessProbe: {periodSeconds: 60, timeoutSeconds: 30}
        readinessProbe: {periodSeconds: 15, timeoutSeconds: 30}`
)

var workloads = map[string]string{
	"daemonset/mooring-agent":       agentPatch,
	"deployment/mooring-controller": controllerPatch,
	"deployment/mooring-canary":     canaryPatch,
}

// extraFlags reduce periodic work that takes a third of an emulated CPU.
var extraFlags = map[string][]string{
	"daemonset/mooring-agent":       {"--tick=3s", "--discover=15s"},
	"deployment/mooring-controller": {"--leader-elect=false"},
}

// install installs Mooring with the canary, the scenario library and the witness, unless they are there.
func (s *suite) install(ctx context.Context) error {
	err := s.client.Get(ctx, client.ObjectKey{Namespace: system, Name: "mooring-canary"}, &appsv1.Deployment{})
	if err == nil || client.IgnoreNotFound(err) != nil {
		return err
	}
	if err := s.kubectl(ctx,
		"label --overwrite node node1 topology.kubernetes.io/zone=zone-a",
		"label --overwrite node node2 topology.kubernetes.io/zone=zone-b",
		// Otherwise the nodes start pods that the patches replace a moment later.
		"taint --overwrite node node1 node2 installing:NoSchedule",
		"mooring install --canary --wait=false --registry "+cluster.Registry,
	); err != nil {
		return err
	}

	for workload, patch := range workloads {
		if _, err := s.pipe(ctx, "", "patch", workload, "-n", system, "-p", patch); err != nil {
			return err
		}
		for _, flag := range extraFlags[workload] {
			add := `[{"op":"add","path":"/spec/template/spec/containers/0/args/-","value":"` + flag + `"}]`
			if _, err := s.pipe(ctx, "", "patch", workload, "-n", system, "--type=json", "-p", add); err != nil {
				return err
			}
		}
	}

	if err := s.applyFile(ctx, "witness.yaml"); err != nil {
		return err
	}

	return s.kubectl(ctx,
		"taint node node1 node2 installing-",
		"apply -n "+cluster.Namespace+" -k "+filepath.Join(s.Source, "deploy", "scenarios"),
		"apply -f "+filepath.Join(s.Source, "deploy", "podkill", "role.yaml"),
	)
}

// awaitMooring waits until the agents, the controller and the canary are ready.
func (s *suite) awaitMooring(ctx context.Context) error {
	for workload := range workloads {
		if err := s.kubectl(ctx, "rollout status -n "+system+" "+timeoutFlag+" "+workload); err != nil {
			return err
		}
	}
	return nil
}
