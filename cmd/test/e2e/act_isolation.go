package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// tenant is a database of the highest grade, without a CPU limit.
const tenant = `
apiVersion: v1
kind: Pod
metadata: {name: teller, namespace: shop, labels: {app: teller}}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: postgresql
      image: mooring.local/postgres:15
      imagePullPolicy: Never
      command: [/entry]
      env: [{name: ROLE, value: primary}]
      resources: {requests: {cpu: 25m, memory: 64Mi}, limits: {memory: 256Mi}}
      volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
  volumes: [{name: data, emptyDir: {}}]
---
apiVersion: mooring.dev/v1alpha1
kind: DatabasePolicy
metadata: {name: teller, namespace: shop}
spec:
  selector: {matchLabels: {app: teller}}
  engine: postgresql
  grade: Core
  limits: {egress: 10Mi}
`

func isolatingPool(settings string) []byte {
	return fmt.Appendf(nil, `
apiVersion: mooring.dev/v1alpha1
kind: NodePool
metadata: {name: isolating}
spec:
  nodeSelector: {matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}
  density: Dense
  isolation: {gradeNamespaces: [shop], %s}
`, settings)
}

// isolationCase is the state of the isolation case.
type isolationCase struct {
	*stage
	teller *corev1.Pod
}

// isolate has a NodePool protect a database by its grade. The scenarios check how neighbors are named and capped.
func (s *stage) isolate(ctx context.Context) (err error) {
	c := &isolationCase{stage: s}
	pool := isolatingPool("noisyNeighbors: Report")
	err = errors.Join(s.Apply(ctx, []byte(tenant)), s.Apply(ctx, pool))
	for _, step := range []func(context.Context) error{c.awaitTeller, c.protect} {
		if err == nil {
			err = step(ctx)
		}
	}
	if err != nil {
		c.diagnose(ctx)
	}

	err = errors.Join(err, s.Delete(ctx, pool), s.Delete(ctx, []byte(tenant)))
	return errors.Join(err, c.await(ctx, "teller to be deleted", func(ctx context.Context) error {
		var pods corev1.PodList
		err := s.Client.List(ctx, &pods)
		if slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return p.Name == "teller" }) {
			return errors.New("it still exists")
		}
		return err
	}))
}

// await polls slowly, because most checks cost the emulated node CPU time.
func (c *isolationCase) await(ctx context.Context, what string, check func(context.Context) error) error {
	return rig.Poll(ctx, 3*time.Minute, what, func(ctx context.Context) error {
		time.Sleep(time.Second)
		return check(ctx)
	})
}

func (c *isolationCase) awaitTeller(ctx context.Context) error {
	api, err := c.mooring()
	if err != nil {
		return err
	}

	return c.await(ctx, "teller to have its limit", func(attempt context.Context) (err error) {
		var p v1alpha1.DatabasePolicy
		if err := api.Get(attempt, types.NamespacedName{Namespace: cluster.Namespace, Name: "teller"}, &p); err != nil {
			return err
		}
		if p.Status.Ready != 1 || condition(p.Status.Conditions, v1alpha1.ConditionIsolated).Reason != "Enforced" {
			return fmt.Errorf("the policy has the conditions %v", p.Status.Conditions)
		}
		c.teller, err = c.Pod(attempt, "teller")
		return err
	})
}

// protect checks that the weight of a grade reaches the kernel and systemd, and leaves both with the pool.
func (c *isolationCase) protect(ctx context.Context) error {
	slice := podSlice(c.teller)
	file := slice + "/cpu.weight"
	property := "CPUWeight"
	core := "10000"
	if c.Profile.Cgroup == 1 {
		file = "cpu/" + slice + "/cpu.shares"
		property = "CPUShares"
		core = "262144"
	}

	original, err := c.Node.ReadFile(ctx, "/sys/fs/cgroup/"+file)
	script := fmt.Sprintf("cat /sys/fs/cgroup/%s; systemctl show --value -p %s $(basename %s)", file, property, slice)
	awaitWeight := func(want string) error {
		return c.await(ctx, "teller to have the weight "+want, func(ctx context.Context) error {
			out, err := c.Node.Must(ctx, script)
			if err == nil && !slices.Equal(strings.Fields(out), []string{want, want}) {
				return fmt.Errorf("the kernel and systemd have %q", out)
			}
			return err
		})
	}
	pool := isolatingPool("noisyNeighbors: Report, protect: [CPU]")
	if err := errors.Join(err, c.Apply(ctx, pool)); err != nil {
		return err
	}

	if err := awaitWeight(core); err != nil {
		return err
	}
	if err := errors.Join(c.reload(ctx), awaitWeight(core)); err != nil {
		return err
	}
	return errors.Join(c.Delete(ctx, pool), awaitWeight(strings.TrimSpace(string(original))))
}

func (c *isolationCase) diagnose(ctx context.Context) {
	for _, command := range []string{
		"get pods -n shop -o wide", "get nodepool/isolating databasepolicy/teller -n shop -o yaml",
		"get events -n default", "get events -n shop --field-selector involvedObject.name=teller",
	} {
		out, err := c.Kubectl(ctx, strings.Fields(command)...)
		c.show("kubectl "+command, fmt.Sprintln(out, err))
	}
	errCopy := c.bringCtl(ctx)
	out, err := c.Node.Must(ctx, "cat /proc/loadavg; "+c.guestCtl()+" explain teller")
	c.show("mooringctl explain teller", fmt.Sprintln(out, errors.Join(errCopy, err)))
}
