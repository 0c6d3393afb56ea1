package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// ledgerLogin lets the agent log in to ledger's server.
const ledgerLogin = `
apiVersion: v1
kind: Secret
metadata: {name: ledger-probe, namespace: shop}
stringData: {username: mooring, password: only-here}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: mooring-agent-probe, namespace: shop}
rules:
- {apiGroups: [""], resources: [secrets], resourceNames: [ledger-probe], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: mooring-agent-probe, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: mooring-agent-probe}
subjects:
- {kind: ServiceAccount, name: mooring-agent, namespace: mooring-system}
`

const ledgerHalved = `
apiVersion: mooring.dev/v1alpha1
kind: InstanceResize
metadata: {name: ledger-halved, namespace: shop}
spec:
  target: {policy: ledger}
  resources: {memory: 256Mi}
  cache: Follow
  timeout: 5m
`

const halved = 256 << 20

// shrink has the kubelet take half its memory from a MariaDB with more page cache than the rest
// has room for, which a kubelet refuses unless somebody has made it fit.
func (s *stage) shrink(ctx context.Context) error {
	if err := s.letIn(ctx); err != nil {
		return err
	}
	// The kubelet goes by what pods used when it last looked. Here that is when it starts, and
	// then only minutes later, which is not to be while there is too much page cache.
	if err := s.restartKubelet(ctx); err != nil {
		return err
	}
	if err := s.fillCache(ctx); err != nil {
		return err
	}
	pool, err := s.bufferPool(ctx)
	if err != nil {
		return err
	}
	before, err := s.restarts(ctx, "ledger-0")
	if err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(ledgerHalved)); err != nil {
		return err
	}
	r, err := s.resized(ctx, "ledger-halved")
	if err != nil {
		return err
	}
	if len(r.Status.Targets) != 1 {
		return fmt.Errorf("a resize of one pod has %d targets: %v", len(r.Status.Targets), r.Status.Conditions)
	}
	t := r.Status.Targets[0]
	s.say("%s: %s by %s: %s", t.Pod, t.State, t.Method, t.Message)
	s.figures.Equal("the kubelet took half its memory from ledger-0",
		truth(r.Status.Phase == v1alpha1.ResizeDone && t.Method == "kubelet"), "", 1)
	smaller, err := s.bufferPool(ctx)
	if err != nil {
		return err
	}
	s.say("its buffer pool went from %.0f to %.0f MiB", pool, smaller)
	s.figures.AtMost("what its buffer pool has of what it had", smaller/pool, "", 0.55)
	if err := s.hasHalf(ctx, "ledger-0 memory.max in the kernel"); err != nil {
		return err
	}
	after, err := s.restarts(ctx, "ledger-0")
	if err != nil {
		return err
	}
	s.figures.Equal("restarts of ledger-0 by that", float64(after-before), "", 0)

	if _, err := s.killServer(ctx, "ledger-0"); err != nil {
		return err
	}
	return s.hasHalf(ctx, "and of the container that is started after it")
}

// letIn gives the agent an account on ledger's server, and waits until it was let in.
func (s *stage) letIn(ctx context.Context) error {
	if _, err := s.MariaDB(ctx, "ledger-0",
		"CREATE USER mooring@localhost IDENTIFIED BY 'only-here'; GRANT SUPER, REPLICA MONITOR ON *.* TO mooring@localhost"); err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(ledgerLogin)); err != nil {
		return err
	}
	if err := s.patchPolicy(ctx, "ledger", `{"spec":{"probe":{"secretRef":{"name":"ledger-probe"}}}}`); err != nil {
		return err
	}

	up := regexp.MustCompile(`(?m)^db_up\{.*pod="ledger-0".*\} 1$`)
	return s.Eventually(ctx, "the agent to be let in", func(ctx context.Context) error {
		text, err := agentMetrics(ctx)
		if err == nil && !up.MatchString(text) {
			err = errors.New("its metrics do not say that the server answers")
		}
		return err
	})
}

// agentMetrics is what Prometheus would read.
func agentMetrics(ctx context.Context) (string, error) {
	return rig.Get(ctx, "http://"+node.IP+":9750/metrics")
}

// fillCache gives ledger-0 512 MiB, and more page cache than half of that.
func (s *stage) fillCache(ctx context.Context) error {
	if _, err := s.Kubectl(ctx, "patch", "pod", "ledger-0", "-n", cluster.Namespace, "--subresource", "resize", "-p",
		`{"spec":{"containers":[{"name":"mariadb","resources":{"limits":{"memory":"512Mi"}}}]}}`); err != nil {
		return err
	}
	if err := s.Eventually(ctx, "ledger-0 to have 512 MiB", func(ctx context.Context) error {
		values, err := s.control(ctx, "ledger-0", "memory.max")
		if err == nil && values[0] != strconv.Itoa(2*halved) {
			err = fmt.Errorf("it has %s bytes", values[0])
		}
		return err
	}); err != nil {
		return err
	}

	if _, err := s.Kubectl(ctx, "exec", "-n", cluster.Namespace, "ledger-0", "--",
		"dd", "if=/dev/zero", "of=/var/lib/mysql/large", "bs=1M", "count=300", "conv=fsync"); err != nil {
		return err
	}

	values, err := s.control(ctx, "ledger-0", "memory.current")
	if err != nil {
		return err
	}

	charged, err := strconv.ParseFloat(values[0], 64)
	if err != nil {
		return fmt.Errorf("read memory.current: %w", err)
	}

	s.figures.AtLeast("charged to ledger-0 with its page cache, of which it is to keep 256", charged/(1<<20), "MiB", halved>>20)
	return nil
}

// bufferPool is the size of that of ledger's server in MiB.
func (s *stage) bufferPool(ctx context.Context) (float64, error) {
	text, err := s.MariaDB(ctx, "ledger-0", "SELECT @@innodb_buffer_pool_size")
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseFloat(text, 64)
	return n / (1 << 20), err
}

func (s *stage) hasHalf(ctx context.Context, what string) error {
	values, err := s.control(ctx, "ledger-0", "memory.max")
	if err != nil {
		return err
	}
	s.figures.Equal(what, truth(values[0] == strconv.Itoa(halved)), "", 1)
	return nil
}
