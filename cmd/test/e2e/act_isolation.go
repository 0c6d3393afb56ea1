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

	"github.com/mooring-dev/mooring/cmd/internal/rig"
	"github.com/mooring-dev/mooring/cmd/test/e2e/testbed"
	"github.com/mooring-dev/mooring/cmd/test/internal/steady"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// tenants are a database without a CPU limit, and a pod with eight times its weight that spins after SIGUSR1. Both use
// only CPU 1, which leaves CPU 0 to the kubelet and the agent.
const tenants = `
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
      command: [/usr/bin/taskset, -c, "1", /entry]
      env: [{name: ROLE, value: primary}]
      resources: {requests: {cpu: 25m, memory: 64Mi}, limits: {memory: 256Mi}}
      volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
  volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Pod
metadata: {name: burner, namespace: shop}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  automountServiceAccountToken: false
  containers:
    - name: burner
      image: mooring.local/redis:7
      imagePullPolicy: Never
      command: [/usr/bin/taskset, -c, "1", /bin/sh, -c, "trap : USR1; sleep infinity & wait; while :; do :; done"]
      resources: {requests: {cpu: 200m, memory: 16Mi}}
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
  isolation: {gradeNamespaces: [shop], throttleNamespaces: [shop], %s}
`, settings)
}

// isolationCase is the state of the isolation case.
type isolationCase struct {
	*stage
	teller, burner *corev1.Pod
	workload       *steady.Client
	// alone and exposed are the median latencies without and with the neighbor, in milliseconds.
	alone, exposed float64
}

// isolate has a NodePool report a noisy neighbor, throttle it, and then protect the victim by its grade.
func (s *stage) isolate(ctx context.Context) (err error) {
	c, pool := &isolationCase{stage: s}, isolatingPool("noisyNeighbors: Report")
	err = errors.Join(s.Apply(ctx, []byte(tenants)), s.Apply(ctx, pool))
	for _, step := range []func(context.Context) error{c.startWorkload, c.nameNeighbor, c.throttle, c.protect} {
		if err == nil {
			err = step(ctx)
		}
	}
	if err != nil {
		c.diagnose(ctx)
	}
	if c.workload != nil {
		c.workload.Stop()
	}
	err = errors.Join(err, s.Delete(ctx, pool), s.Delete(ctx, []byte(tenants)))
	return errors.Join(err, c.await(ctx, "the pods to be deleted", func(ctx context.Context) error {
		var pods corev1.PodList
		err := s.Client.List(ctx, &pods)
		if slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return p.Name == "teller" || p.Name == "burner" }) {
			return errors.New("one still exists")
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

func (c *isolationCase) startWorkload(ctx context.Context) error {
	api, err := c.mooring()
	if err != nil {
		return err
	}
	return c.await(ctx, "teller to serve with its limit", func(attempt context.Context) (err error) {
		var p v1alpha1.DatabasePolicy
		if err := api.Get(attempt, types.NamespacedName{Namespace: testbed.Namespace, Name: "teller"}, &p); err != nil {
			return err
		}
		if p.Status.Ready != 1 || condition(p.Status.Conditions, v1alpha1.ConditionIsolated).Reason != "Enforced" {
			return fmt.Errorf("the policy has the conditions %v", p.Status.Conditions)
		}
		if c.burner, err = c.Pod(attempt, "burner"); err != nil || c.burner.Status.Phase != corev1.PodRunning {
			return errors.Join(errors.New("burner is not running"), err)
		}
		if c.teller, err = c.Pod(attempt, "teller"); err == nil {
			c.workload, err = steady.Start(ctx, c.teller.Status.PodIP, steady.Compute)
		}
		return err
	})
}

func (c *isolationCase) nameNeighbor(ctx context.Context) error {
	time.Sleep(30 * time.Second)
	alone, err := c.workload.Median(time.Now().Add(-20 * time.Second))
	if err != nil {
		return err
	}
	if _, err := c.Node.Must(ctx, "kill -USR1 $(cat "+c.containerFile(c.burner, "cgroup.procs")+")"); err != nil {
		return err
	}
	started := time.Now()
	c.alone = alone
	c.say("alone, the median latency is %.1f ms; burner starts", alone)
	if err := c.awaitEvents(ctx, "NoisyNeighbor"); err != nil {
		return err
	}
	time.Sleep(5 * time.Second)
	c.exposed, err = c.workload.Median(started.Add(time.Second))
	c.say("with the neighbor, it is %.1f ms", c.exposed)
	return errors.Join(err, c.awaitCap(ctx, false))
}

// awaitEvents waits for an event of the pool that names the neighbor, and one of the policy, which must not.
func (c *isolationCase) awaitEvents(ctx context.Context, reason string) error {
	return c.await(ctx, "the events "+reason, func(ctx context.Context) error {
		var events corev1.EventList
		if err := c.Client.List(ctx, &events); err != nil {
			return err
		}
		var pool, policy string
		for _, e := range events.Items {
			switch {
			case e.Reason != reason || !strings.Contains(e.Message, "shop/teller for the CPU"):
			case e.InvolvedObject.Kind == "DatabasePolicy":
				policy = e.Message
			case e.InvolvedObject.Kind == "NodePool" && strings.Contains(e.Message, "shop/burner"):
				pool = e.Message
			}
		}
		if pool == "" || policy == "" {
			return fmt.Errorf("the pool has %q, and the policy %q", pool, policy)
		}
		c.say("%s: %s", reason, pool)
		c.figures.Equal("the victim's event "+reason+" omits the neighbor", truth(!strings.Contains(policy, "burner")), "", 1)
		return nil
	})
}

func (c *isolationCase) awaitCap(ctx context.Context, want bool) error {
	cgroup := podSlice(c.burner)
	if c.Profile.Cgroup == 1 {
		cgroup = c.containerCgroup(c.burner)
	}
	return c.await(ctx, fmt.Sprintf("capped=%t", want), func(ctx context.Context) error {
		quota, err := c.readCgroup(ctx, cgroup, "cpu.max")
		if err == nil && want == (strings.HasPrefix(quota[0], "max") || strings.HasPrefix(quota[0], "-1")) {
			return fmt.Errorf("burner has the quota %q", quota[0])
		}
		return err
	})
}

func (c *isolationCase) throttle(ctx context.Context) error {
	if err := c.Apply(ctx, isolatingPool("noisyNeighbors: Throttle")); err != nil {
		return err
	}
	if err := c.awaitEvents(ctx, "NeighborCapped"); err != nil {
		return err
	}
	if err := c.awaitCap(ctx, true); err != nil {
		return err
	}
	return c.await(ctx, "teller to recover", func(context.Context) error {
		median, err := c.workload.Median(time.Now().Add(-5 * time.Second))
		if err != nil || median > (c.alone+c.exposed)/2 {
			return errors.Join(fmt.Errorf("its median latency is %.1f ms, and was %.1f ms", median, c.exposed), err)
		}
		c.figures.AtMost("median latency with a capped neighbor", median, "ms", (c.alone+c.exposed)/2)
		return nil
	})
}

// protect checks that the weight of a grade reaches the kernel and systemd, and leaves both with the pool.
func (c *isolationCase) protect(ctx context.Context) error {
	slice := podSlice(c.teller)
	file, property, core := slice+"/cpu.weight", "CPUWeight", "10000"
	if c.Profile.Cgroup == 1 {
		file, property, core = "cpu/"+slice+"/cpu.shares", "CPUShares", "262144"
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
	if err := errors.Join(c.awaitCap(ctx, false), awaitWeight(core)); err != nil {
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
