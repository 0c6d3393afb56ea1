package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// verdictClient runs in a pod, because network faults spare the node. It uses the primary of orders and the cache.
// The load is light, and pgbench skips late statements (-L), so that an emulated node never has to catch up.
const verdictClient = `
apiVersion: v1
kind: Pod
metadata: {name: application, namespace: shop}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: clients
      image: mooring.local/postgres:15
      imagePullPolicy: Never
      command:
        - /bin/sh
        - -c
        - |
          redis-cli -h %s -r -1 -i 0.25 get greeting >/dev/null &
          echo 'SELECT count(*) FROM pg_am' >/tmp/query.sql
          exec pgbench -h %s -U postgres -n -f /tmp/query.sql -c 4 -R 4 -L 2000 -T 3600 postgres
`

const verdictExperiment = `
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: %s, namespace: shop}
spec:
  target: %s
  fault: %s
  duration: %s
`

// verdictBaseline gives the agent time for two surveys of the client's connections.
const verdictBaseline = 35 * time.Second

// verdictCase is an experiment and the impact on clients that its verdict must state.
type verdictCase struct {
	name, what, target, fault, duration string
	want                                v1alpha1.Impact
	// background lets the next experiment start as soon as this one is active. It must target another database cluster.
	background bool
}

func verdictCases() []verdictCase {
	const primary = "{policy: orders, role: primary}"
	return []verdictCase{
		{name: "lossy-cache", what: "packet loss on the client's server", target: "{policy: cache}",
			fault: "{networkLoss: {percent: 30, direction: Both}}", duration: "30s", want: v1alpha1.ImpactAffected, background: true},
		// The duration includes the start of the fault, which can take a busy emulated node several seconds.
		{name: "slow-query",
			what:     "a statement fault on the client's server",
			target:   primary,
			fault:    "{statementDelay: {statement: select count(*) from pg_am, delay: 100ms}}",
			duration: "20s",
			want:     v1alpha1.ImpactAffected},
		// A long delay separates its possible effect on the primary from the noise of an emulated node.
		{name: "slow-unused-replica", what: "a delay on an unused asynchronous replica", target: "{policy: orders, pods: [orders-2]}",
			fault: "{networkDelay: {delay: 5s}}", duration: "25s", want: v1alpha1.ImpactUnaffected},
		{name: "slow-primary", what: "a delay on the client's server", target: primary,
			fault: "{networkDelay: {delay: 500ms}}", duration: "20s", want: v1alpha1.ImpactAffected},
	}
}

// checkVerdicts runs faults under a real client and checks what the reports say about it.
func (s *stage) checkVerdicts(ctx context.Context) error {
	client, err := s.startVerdictClient(ctx)
	if err != nil {
		return err
	}
	if err := s.awaitBaseline(ctx); err != nil {
		return err
	}

	for _, c := range verdictCases() {
		if err := s.runVerdictCase(ctx, c); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}

	for _, c := range verdictCases() {
		v, err := s.awaitVerdict(ctx, c.name)
		if err != nil {
			return err
		}

		s.say("%s: %s: %s", c.name, v.Outcome, v.Message)
		s.figures.Equal(fmt.Sprintf("verdict for %s: clients are %s", c.what, strings.ToLower(string(c.want))),
			truth(v.Clients == c.want), "", 1)
		if c.want == v1alpha1.ImpactAffected {
			s.figures.Equal("verdict for "+c.what+" is not Undisturbed", truth(v.Outcome != v1alpha1.OutcomeUndisturbed), "", 1)
		}

		for _, format := range []string{"html", "json"} {
			text, err := s.program(ctx, s.ctl(), "chaos", "report", c.name, "-n", cluster.Namespace, "-o", format)
			if err := errors.Join(err, s.keep(c.name+"."+format, []byte(text))); err != nil {
				return err
			}
		}
	}
	return s.Delete(ctx, client)
}

// awaitBaseline lets the agent measure the client undisturbed. Reports ignore the time after an earlier experiment.
func (s *stage) awaitBaseline(ctx context.Context) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}

	var earlier v1alpha1.ChaosExperimentList
	if err := c.List(ctx, &earlier); err != nil {
		return err
	}

	var rest time.Duration
	for _, e := range earlier.Items {
		if e.Status.EndedAt != nil {
			rest = max(rest, time.Until(e.Status.EndedAt.Add(report.BackWithin)))
		}
	}

	time.Sleep(rest + verdictBaseline)
	return nil
}

// startVerdictClient returns the client's manifest once the client is connected.
func (s *stage) startVerdictClient(ctx context.Context) ([]byte, error) {
	cache, err1 := s.Pod(ctx, "cache-0")
	primary, err2 := s.Pod(ctx, "orders-0")
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}

	manifest := fmt.Appendf(nil, verdictClient, cache.Status.PodIP, primary.Status.PodIP)
	if err := s.Apply(ctx, manifest); err != nil {
		return nil, err
	}

	return manifest, s.Eventually(ctx, "the client to connect", func(ctx context.Context) error {
		n, err := s.PostgreSQL(ctx, "orders-0", "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'")
		if err == nil && n != "4" {
			time.Sleep(time.Second) // every attempt starts a backend on the emulated node
			err = fmt.Errorf("it has %s of 4 connections", n)
		}
		return err
	})
}

func (s *stage) runVerdictCase(ctx context.Context, c verdictCase) error {
	if err := s.Apply(ctx, fmt.Appendf(nil, verdictExperiment, c.name, c.target, c.fault, c.duration)); err != nil {
		return err
	}

	err := s.Eventually(ctx, "experiment "+c.name+" to start", func(ctx context.Context) error {
		e, err := s.experiment(ctx, c.name)
		if err == nil && e.Status.StartedAt == nil && !over(e.Status.Phase) {
			err = fmt.Errorf("it is %q: %v", e.Status.Phase, e.Status.Conditions)
		}
		return err
	})
	if err != nil || c.background {
		return err
	}

	if c.want == v1alpha1.ImpactUnaffected {
		// An idle replica may receive no packet, and a fault without hits is inconclusive.
		if _, err := s.PostgreSQL(ctx, "orders-0", "SELECT txid_current()"); err != nil {
			return err
		}
	}

	e, err := s.ended(ctx, c.name)
	if err == nil && e.Status.Phase != v1alpha1.ExperimentRecovered {
		err = fmt.Errorf("the experiment is %s: %v", e.Status.Phase, e.Status.Conditions)
	}
	return err
}

func (s *stage) awaitVerdict(ctx context.Context, name string) (v *v1alpha1.ExperimentVerdict, err error) {
	err = s.Eventually(ctx, "the verdict of experiment "+name, func(ctx context.Context) error {
		e, err := s.experiment(ctx, name)
		if err != nil {
			return err
		}

		v = e.Status.Verdict
		if v == nil {
			return fmt.Errorf("it is %q and has no verdict: %v", e.Status.Phase, e.Status.Conditions)
		}

		return nil
	})
	return v, err
}
