package main

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const isolatedNode = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: isolated-node, namespace: shop}
spec:
  target: {policy: cache}
  fault: {nodeIsolate: {}}
  acceptRisks: [UnconfirmedCopy] # all members of orders run on the node
  duration: 5m
`

// isolateNode cuts all databases of the node off, once all their policies allow it.
func (s *stage) isolateNode(ctx context.Context) error {
	if err := s.refusedByController(ctx, "not-everybodys-node",
		experimentText("not-everybodys-node", "shop", "{policy: cache}", "fault: {nodeIsolate: {}}\n  duration: 10s"),
		"NotAllowed"); err != nil {
		return err
	}

	for name, patch := range map[string]string{
		"orders": `{"spec":{"chaos":{"allow":true,"allowNode":true,"maxAffected":"100%"}}}`,
		"ledger": `{"spec":{"chaos":{"allow":true,"allowNode":true,"maxAffected":1}}}`,
		"cache":  `{"spec":{"chaos":{"allow":true,"allowNode":true,"maxAffected":1}}}`,
	} {
		if err := s.patchPolicy(ctx, name, patch); err != nil {
			return err
		}
	}

	if err := s.applied(ctx); err != nil {
		return err
	}

	var addresses []string
	for _, pod := range databasePods() {
		address, err := s.serverAddress(ctx, pod)
		if err != nil {
			return err
		}
		addresses = append(addresses, address)
	}
	if err := s.begin(ctx, "isolated-node", isolatedNode); err != nil {
		return err
	}

	var cutOff atomic.Int32
	var all sync.WaitGroup // who waits for an answer that does not come waits as long as the fault lasts
	for _, address := range addresses {
		all.Go(func() {
			c, err := net.DialTimeout("tcp", address, 2*time.Second)
			if err != nil {
				cutOff.Add(1)
				return
			}
			c.Close()
		})
	}

	all.Wait()
	s.figures.Equal("databases that cannot be reached while their node is isolated", float64(cutOff.Load()), "", float64(len(addresses)))
	if err := s.abortAndVerify(ctx, "isolated-node"); err != nil {
		return err
	}

	for name, patch := range map[string]string{
		"orders": `{"spec":{"chaos":{"allowNode":null,"maxAffected":null}}}`,
		"ledger": `{"spec":{"chaos":null}}`,
		"cache":  `{"spec":{"chaos":{"allowNode":null}}}`,
	} {
		if err := s.patchPolicy(ctx, name, patch); err != nil {
			return err
		}
	}
	return s.databasesAnswer(ctx)
}

func (s *stage) patchPolicy(ctx context.Context, name, patch string) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}
	p := &v1alpha1.DatabasePolicy{}
	p.Namespace = cluster.Namespace
	p.Name = name
	if err := c.Patch(ctx, p, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		return fmt.Errorf("change policy %q: %w", name, err)
	}
	return nil
}
