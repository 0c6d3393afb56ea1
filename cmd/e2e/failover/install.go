package failover

import (
	"context"
	"path/filepath"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/e2e/testbed"
)

// The control pods stay on the first node, so that the second can be lost. The canary needs CPU time to measure
// precisely on a saturated node.
const (
	onFirstNode = `{"spec":{"replicas":1,"template":{"spec":{"nodeSelector":{"kubernetes.io/hostname":"node1"}}}}}`
	canaryCPU   = `[{"op":"replace","path":"/spec/template/spec/containers/0/resources/requests/cpu","value":"300m"}]`
)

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
		"mooring install --canary --wait=false --registry "+testbed.Registry,
		"patch deployment mooring-controller -n "+system+" -p "+onFirstNode,
		"patch deployment mooring-canary -n "+system+" -p "+onFirstNode,
		"patch deployment mooring-canary -n "+system+" --type=json -p "+canaryCPU,
	); err != nil {
		return err
	}
	if _, err := s.pipe(ctx, "", "patch", "daemonset", "mooring-agent", "-n", system, "--type=json", "-p", s.AgentPatch); err != nil {
		return err
	}
	if err := s.applyFile(ctx, "witness.yaml"); err != nil {
		return err
	}
	return s.kubectl(ctx,
		"taint node node1 node2 installing-",
		"apply -n "+testbed.Namespace+" -k "+filepath.Join(s.Source, "deploy", "scenarios"),
		"apply -f "+filepath.Join(s.Source, "deploy", "podkill", "role.yaml"),
	)
}

// awaitMooring waits until the agents, the controller and the canary are ready.
func (s *suite) awaitMooring(ctx context.Context) error {
	for _, workload := range []string{"daemonset/mooring-agent", "deployment/mooring-controller", "deployment/mooring-canary"} {
		if err := s.kubectl(ctx, "rollout status -n "+system+" "+timeoutFlag+" "+workload); err != nil {
			return err
		}
	}
	return nil
}
