package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const webhookName = "mooring-webhook"

// fullPool has a red line that every instance is above already.
const fullPool = `apiVersion: mooring.dev/v1alpha1
kind: NodePool
metadata: {name: full}
spec:
  nodeSelector: {matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}
  memory: {blue: 1, yellow: 2, red: 3}
  admits: {engines: [postgresql]}
`

// judge has the API server say at once what cannot be, by the controller's word, and takes
// the webhook away again: the acts after this one are about what the controller does itself.
func (s *stage) judge(ctx context.Context) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the API server to be told whom to trust", func(ctx context.Context) error {
		var w admissionregistrationv1.ValidatingWebhookConfiguration
		if err := c.Get(ctx, types.NamespacedName{Name: webhookName}, &w); err != nil {
			return err
		}
		if len(w.Webhooks) != 1 || len(w.Webhooks[0].ClientConfig.CABundle) == 0 {
			return errors.New("the controller has not placed its webhook yet")
		}
		return nil
	}); err != nil {
		return err
	}

	if err := s.fill(ctx); err != nil {
		return err
	}

	grow := "apiVersion: mooring.dev/v1alpha1\nkind: InstanceResize\nmetadata: {name: x, namespace: shop}\nspec: {target: {policy: orders, pods: [orders-1]}, resources: {memory: 512Mi}%s}\n"
	for _, x := range []struct{ name, text, says string }{
		{"too much of a cluster", experimentText("x", "shop", "{policy: orders, role: replica, count: 2}", freezeRest), "TooManyAffected"},
		{"a database that may not be broken", experimentText("x", "shop", "{policy: ledger}", freezeRest), "NotAllowed"},
		{"a size above the red line", fmt.Sprintf(grow, ""), "AboveRedLine"},
		{"the same, all the same", fmt.Sprintf(grow, ", aboveRed: true"), ""},
		{"an experiment that can be", experimentText("x", "shop", "{policy: orders, role: replica}", freezeRest), ""},
	} {
		out, err := s.dryRun(ctx, x.text)
		s.say("%s: %s", x.name, out)
		ok := err == nil && !strings.Contains(out, "Warning")
		if x.says != "" {
			ok = err != nil && strings.Contains(out, "denied the request") && strings.Contains(out, x.says)
		}
		s.figures.Equal("judged at once: "+x.name, truth(ok), "", 1)
	}

	for _, args := range [][]string{{"delete", "nodepool", "full"}, {"delete", "validatingwebhookconfiguration", webhookName}} {
		if _, err := s.Kubectl(ctx, args...); err != nil {
			return err
		}
	}
	return s.Eventually(ctx, "an event that names the user", s.usersRecorded)
}

const idleSchedule = `apiVersion: mooring.dev/v1alpha1
kind: ChaosSchedule
metadata: {name: idle, namespace: shop}
spec: {suspend: true, schedule: 0 0 1 1 *, experiment: {target: {policy: orders}, duration: 1m, fault: {freeze: {}}}}
`

// usersRecorded checks the default webhook. Each call makes new requests, because a slow node can miss its timeout.
func (s *stage) usersRecorded(ctx context.Context) error {
	if err := s.Apply(ctx, []byte(idleSchedule)); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "delete", "chaosschedule", "idle", "-n", cluster.Namespace, "--wait=false"); err != nil {
		return err
	}

	out, err := s.Kubectl(ctx, "get", "events", "-n", cluster.Namespace, "-o", "jsonpath={.items[*].message}",
		"--field-selector", "involvedObject.name=idle,reason=Deleted")
	if err == nil && strings.Count(out, "by ") == strings.Count(out, "by unknown user") {
		err = fmt.Errorf("the events say %q", out)
	}
	return err
}

// dryRun has the API server say what would become of a manifest.
func (s *stage) dryRun(ctx context.Context, text string) (string, error) {
	file := filepath.Join(s.Dir, "judged.yaml")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		return "", fmt.Errorf("write manifest: %w", err)
	}
	return s.Kubectl(ctx, "apply", "--dry-run=server", "-f", file)
}

// fill puts the node into a pool in which it is too full.
func (s *stage) fill(ctx context.Context) error {
	if err := s.Apply(ctx, []byte(fullPool)); err != nil {
		return err
	}

	c, err := s.mooring()
	if err != nil {
		return err
	}

	var p v1alpha1.NodePool
	err = s.Eventually(ctx, "the node to go by its pool", func(ctx context.Context) error {
		if err := c.Get(ctx, types.NamespacedName{Name: "full"}, &p); err != nil {
			return err
		}
		return isTrue(p.Status.Conditions, v1alpha1.PoolApplied)
	})
	if err != nil {
		return err
	}

	s.say("pool: %d node, of which %d above the red line; %s", p.Status.Nodes, p.Status.Levels.Red,
		condition(p.Status.Conditions, v1alpha1.PoolSeparated).Message)
	s.figures.Equal("the node is above the red line of its pool", float64(p.Status.Levels.Red), "", 1)
	strangers := condition(p.Status.Conditions, v1alpha1.PoolSeparated).Message
	s.figures.Equal("the pool names whom it does not admit", truth(strings.Contains(strangers, cluster.Namespace+"/ledger-0")), "", 1)
	return nil
}
