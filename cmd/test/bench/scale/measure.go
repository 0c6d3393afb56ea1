package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// goalNodes is the size from which on the goals hold; a smaller cluster meets them all
	// the more, a larger one is measured without.
	goalNodes = 1000
	// broken is how many targets the experiment has, each in another database cluster.
	broken = 50
	// patience is how long anything may take before the measurement is given up.
	patience = 2 * time.Minute
)

// measurement is one size.
type measurement struct {
	api *apiserver.Server
	*crowd
	figures *lab.Figures
	say     func(string, ...any)
	// bin holds the controller; quiet is for how long it is watched while nothing happens.
	bin   string
	quiet time.Duration
	// kills is how often the controller is killed; else its costs are measured, also while
	// so many events happen.
	kills, events int
	port          int
}

// instance is a controller that runs.
type instance struct {
	*rig.Process
	metrics string
}

func (m *measurement) run(ctx context.Context) error {
	if err := m.connect(m.api.Kubeconfig); err != nil {
		return err
	}
	begun := time.Now()
	if err := m.settle(ctx); err != nil {
		return err
	}
	port, stop, err := serve(m.crowd, m.api.Authority)
	if err != nil {
		return err
	}
	defer stop()
	m.port = port
	m.say("%d nodes with %d instances, declared by %d policies, and %d other pods: written in %.0f s",
		len(m.nodes), len(m.databases), m.policies, m.others*len(m.nodes), time.Since(begun).Seconds())
	if m.kills > 0 {
		return m.kill(ctx, m.kills)
	}
	first, err := m.coldStart(ctx)
	if err != nil {
		return err
	}
	if err := m.inspect(ctx, first); err != nil {
		return err
	}
	if err := m.capacity(ctx); err != nil {
		return err
	}
	err = m.losses(ctx)
	if err != nil {
		return err
	}
	if err := m.fleetPage(ctx); err != nil {
		return err
	}
	if err := m.nothingHappens(ctx, first); err != nil {
		return err
	}
	if err := m.storm(ctx, first, m.events); err != nil {
		return err
	}
	if err := m.experiment(ctx, first); err != nil {
		return err
	}
	return m.halt(ctx)
}

// most records a value with its goal, where this size has to meet one.
func (m *measurement) most(name string, value float64, unit string, goal float64) {
	name = fmt.Sprintf("%d nodes: %s", len(m.nodes), name)
	if len(m.nodes) > goalNodes {
		m.figures.Noted(name, unit, value)
		return
	}
	m.figures.AtMost(name, value, unit, goal)
}

func (m *measurement) controller(name string, more ...string) (*instance, error) {
	port, err := rig.FreePort()
	if err != nil {
		return nil, err
	}
	at := fmt.Sprintf("127.0.0.1:%d", port)
	p, err := m.api.Start(name, exec.Command(filepath.Join(m.bin, controllerName), append([]string{
		"--kubeconfig=" + m.api.Kubeconfig, "--identity=" + name, "--namespace=" + system,
		"--metrics=" + at, fmt.Sprintf("--agent-port=%d", m.port), "--tls-dir=" + m.api.Path("tls"),
	}, more...)...))
	return &instance{p, "http://" + at + "/metrics"}, err
}

// coldStart starts a controller that finds everything undone, and waits until it is done.
func (m *measurement) coldStart(ctx context.Context) (*instance, error) {
	begun := time.Now()
	c, err := m.controller("first")
	if err != nil {
		return nil, err
	}
	if err := until(ctx, patience, func(context.Context) error {
		missing := 0
		for _, n := range m.nodes {
			if !n.declared() {
				missing++
			}
		}
		if missing > 0 {
			return errors.Join(fmt.Errorf("%d agents have not been told of their instances", missing), m.api.Died())
		}
		return nil
	}); err != nil {
		return nil, err
	}
	m.most("from the controller's start until each agent had its policy", time.Since(begun).Seconds(), "s", 10)
	if err := until(ctx, patience, m.applied); err != nil {
		return nil, err
	}
	m.figures.Noted(fmt.Sprintf("%d nodes: until the policies' status said so", len(m.nodes)), "s", time.Since(begun).Seconds())
	return c, nil
}

// applied is nil once every policy says that all agents go by it.
func (m *measurement) applied(ctx context.Context) error {
	var all v1alpha1.DatabasePolicyList
	if err := m.kube.List(ctx, &all); err != nil {
		return err
	}
	for i := range all.Items {
		p := &all.Items[i]
		if !meta.IsStatusConditionTrue(p.Status.Conditions, v1alpha1.PolicyApplied) {
			return fmt.Errorf("policy of %s: %d of %d instances are ready", p.Namespace, p.Status.Ready, p.Status.Matched)
		}
	}
	return nil
}

// nothingHappens measures what the controller costs while agents only say that they are there.
func (m *measurement) nothingHappens(ctx context.Context, c *instance) error {
	// What the start left to do is not what is measured.
	if err := rest(ctx, m.quiet/4); err != nil {
		return err
	}
	before, err := m.costs(ctx, c)
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := rest(ctx, m.quiet); err != nil {
		return err
	}
	after, err := m.costs(ctx, c)
	if err != nil {
		return err
	}
	seconds := time.Since(begun).Seconds()
	m.most("processor time of the controller, nothing happens", (after.cpu-before.cpu)/seconds, "cores", 0.3)
	m.most("resident memory of the controller", after.memory/(1<<20), "MiB", 300)
	peak, err := highest(c.PID())
	if err != nil {
		return err
	}
	m.figures.Noted(fmt.Sprintf("%d nodes: the most that it ever had", len(m.nodes)), "MiB", peak/(1<<20))
	m.most("writes to the API server by anybody", (after.writes-before.writes)/seconds, "per s", 20)
	return nil
}

// rest lets time pass.
func rest(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

type costs struct{ cpu, memory, writes float64 }

func (m *measurement) costs(ctx context.Context, c *instance) (costs, error) {
	own, err := scrape(ctx, c.metrics)
	if err != nil {
		return costs{}, err
	}
	server, err := m.api.Kubectl(ctx, "get", "--raw", "/metrics")
	if err != nil {
		return costs{}, err
	}
	out := costs{cpu: sum(own, "process_cpu_seconds_total"), memory: sum(own, "process_resident_memory_bytes")}
	for _, verb := range []string{"POST", "PUT", "PATCH", "APPLY", "DELETE"} {
		out.writes += sum(server, "apiserver_request_total", `verb="`+verb+`"`)
	}
	return out, nil
}

// experiment breaks fifty replicas at once, kills the controller that leads while the
// fault is in force, and sees whether the next one keeps it in force.
func (m *measurement) experiment(ctx context.Context, leader *instance) error {
	second, err := m.controller("second")
	if err != nil {
		return err
	}
	if err := until(ctx, patience, func(ctx context.Context) error {
		_, err := scrape(ctx, strings.TrimSuffix(second.metrics, "metrics")+"readyz")
		return errors.Join(err, m.api.Died())
	}); err != nil {
		return err
	}
	e := m.lag(0)
	targets := map[string]*node{}
	for _, name := range e.Spec.Target.Pods {
		for _, n := range m.nodes {
			for _, p := range n.pods {
				if p.Name == name {
					targets[name] = n
				}
			}
		}
	}
	begun := time.Now()
	if err := m.kube.Create(ctx, e); err != nil {
		return fmt.Errorf("make experiment: %w", err)
	}
	var last time.Time
	if err := until(ctx, patience, func(ctx context.Context) error {
		inForce := 0
		for _, n := range targets {
			active, _, at := n.under()
			inForce += min(active, 1)
			if at.After(last) {
				last = at
			}
		}
		if inForce < len(targets) {
			return errors.Join(fmt.Errorf("the fault is active on %d of %d targets", inForce, len(targets)), m.stands(ctx, e, v1alpha1.ExperimentActive), m.api.Died())
		}
		return nil
	}); err != nil {
		return err
	}
	m.most(fmt.Sprintf("from an experiment's creation until its fault is in force on %d targets", len(targets)), last.Sub(begun).Seconds(), "s", 1)
	if err := until(ctx, patience, func(ctx context.Context) error { return m.stands(ctx, e, v1alpha1.ExperimentActive) }); err != nil {
		return err
	}
	return m.takeover(ctx, e, leader, targets)
}

// stands is nil when an experiment is in that phase.
func (m *measurement) stands(ctx context.Context, e *v1alpha1.ChaosExperiment, phase v1alpha1.ExperimentPhase) error {
	var now v1alpha1.ChaosExperiment
	if err := m.kube.Get(ctx, client.ObjectKeyFromObject(e), &now); err != nil {
		return err
	}
	if now.Status.Phase == phase {
		return nil
	}
	text := fmt.Sprintf("the experiment is %s and not %s", now.Status.Phase, phase)
	for _, c := range now.Status.Conditions {
		text += "; " + c.Reason + ": " + c.Message
	}
	return errors.New(text)
}

// takeover kills the controller that leads. No fault may end before its deadline for that.
func (m *measurement) takeover(ctx context.Context, e *v1alpha1.ChaosExperiment, leader *instance, targets map[string]*node) error {
	epoch := uint64(0)
	for _, n := range targets {
		epoch = max(epoch, n.told())
	}
	killed := time.Now()
	if err := leader.Kill(); err != nil {
		return err
	}
	if err := until(ctx, patience, func(context.Context) error {
		heard := 0
		for _, n := range targets {
			if n.told() > epoch {
				heard++
			}
		}
		if heard < len(targets) {
			return errors.Join(fmt.Errorf("%d of %d targets' agents have heard the next controller", heard, len(targets)), m.api.Died())
		}
		return nil
	}); err != nil {
		return err
	}
	m.most("from the leader's death until the next controller has renewed every lease", time.Since(killed).Seconds(), "s", 15)
	if err := until(ctx, patience, func(ctx context.Context) error { return m.stands(ctx, e, v1alpha1.ExperimentRecovered) }); err != nil {
		return err
	}
	early := 0
	for _, n := range targets {
		if _, reasons, _ := n.under(); len(reasons) != 1 || reasons[0] != "deadline" {
			early++
		}
	}
	m.figures.Equal(fmt.Sprintf("%d nodes: faults that ended before their deadline by that", len(m.nodes)), float64(early), "", 0)
	return nil
}

// lag delays the first replica of fifty database clusters of one policy.
func (m *measurement) lag(policy int) *v1alpha1.ChaosExperiment {
	var pods []string
	for _, p := range m.databases {
		if p.Namespace == namespace(policy) && p.Name[len(p.Name)-2:] == "-1" && len(pods) < broken {
			pods = append(pods, p.Name)
		}
	}
	all := percent(100)
	return &v1alpha1.ChaosExperiment{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace(policy), Name: "lag"},
		Spec: v1alpha1.ChaosExperimentSpec{
			Target:   v1alpha1.ChaosTarget{Policy: "orders", Role: v1alpha1.Replica, Pods: pods, Count: &all},
			Fault:    v1alpha1.Fault{NetworkDelay: &v1alpha1.NetworkDelay{Delay: metav1.Duration{Duration: 100 * time.Millisecond}}},
			Duration: metav1.Duration{Duration: 45 * time.Second},
		},
	}
}
