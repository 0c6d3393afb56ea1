package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// The deletions are many, because one costs less than the noise of the controller's periodic work.
	deletions        = 1000
	deletionInterval = 10 * time.Millisecond
	switchovers      = 9
)

// deletion measures the CPU time that the deletion of a job's pod adds in a large namespace.
func (m *measurement) deletion(ctx context.Context) error {
	var jobs []*corev1.Pod
	ticks := time.Tick(deletionInterval)
	for i := range deletions {
		jobs = append(jobs, m.bank.startJob(i))
		<-ticks
	}

	err := m.awaitCalm(ctx, m.leader)
	if err != nil {
		return err
	}

	idle, err := m.cpuTimeOf(ctx, func(int) {})
	if err != nil {
		return err
	}

	busy, err := m.cpuTimeOf(ctx, func(i int) { m.bank.deleteJob(jobs[i]) })
	if err != nil {
		return err
	}

	m.most("CPU time for the deletion of an unrelated pod", 1000*(busy-idle).Seconds()/deletions, "ms", 1)
	m.note("the same with all other work of that time", 1000*busy.Seconds()/deletions, "ms")
	return nil
}

// cpuTimeOf calls step at the pace of the deletions, and returns the leader's CPU time until it is calm again.
func (m *measurement) cpuTimeOf(ctx context.Context, step func(int)) (time.Duration, error) {
	before, err := m.leader.cpuTime()
	if err != nil {
		return 0, err
	}

	begun := time.Now()
	for i := range deletions {
		step(i)
		time.Sleep(time.Until(begun.Add(time.Duration(i+1) * deletionInterval)))
	}

	err = m.awaitCalm(ctx, m.leader)
	if err != nil {
		return 0, err
	}

	after, err := m.leader.cpuTime()
	return after - before, err
}

// switchover times how long the policies of a large namespace take to show a new primary. The slowest counts.
func (m *measurement) switchover(ctx context.Context) error {
	stopJobs := m.bank.runJobs(ctx)
	defer stopJobs()

	err := rest(ctx, runningJobs*jobInterval)
	if err != nil {
		return err
	}

	var slowest time.Duration
	division := m.bank.divisions[0]
	for _, c := range division[:min(switchovers, len(division))] {
		err = rest(ctx, time.Second)
		if err != nil {
			return err
		}

		begun := time.Now()
		m.bank.setRole(c[0], "replica")
		m.bank.setRole(c[1], "primary")

		err = until(ctx, patience, func(ctx context.Context) error { return m.showsPrimary(ctx, c, c[1].Name) })
		if err != nil {
			return err
		}
		slowest = max(slowest, time.Since(begun))
	}

	m.most("a switchover in the policy's status, beside ten job pods a second", slowest.Seconds(), "s", 3)
	return nil
}

func (b *bank) setRole(of *corev1.Pod, role string) {
	pod := *b.front.Pods.Get(client.ObjectKeyFromObject(of)).(*corev1.Pod)
	pod.Labels = maps.Clone(pod.Labels)
	pod.Labels["role"] = role
	b.front.Pods.Put(&pod)
}

func (m *measurement) showsPrimary(ctx context.Context, c cluster, pod string) error {
	var p v1alpha1.DatabasePolicy
	err := m.kube.Get(ctx, client.ObjectKey{Namespace: c.namespace(), Name: c.name()}, &p)
	if err != nil {
		return err
	}

	isPrimary := func(row v1alpha1.InstanceStatus) bool { return row.Pod == pod && row.Role == string(v1alpha1.Primary) }
	if !slices.ContainsFunc(p.Status.Instances, isPrimary) {
		return fmt.Errorf("policy %q does not show %q as its primary", p.Name, pod)
	}
	return nil
}
