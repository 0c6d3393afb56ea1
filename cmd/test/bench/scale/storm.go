package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// atOnce is how many databases fail or return at a time. With many more an API server on this
// machine would not answer the controller in time, which is not what is measured.
const atOnce = 16

// storm has every database fail and return again and again, as fast as the API server takes
// it. Each time its pod changes, and its agent has something new to say: two events. The
// controller has to bear them, whatever their number, and to be right in the end.
func (m *measurement) storm(ctx context.Context) error {
	err := m.failAll(ctx)
	if err != nil {
		return err
	}

	c := m.leader
	before, err := m.costs(ctx, c)
	if err != nil {
		return err
	}
	if err := forgetHighest(c.PID()); err != nil {
		return err
	}
	begun := time.Now()
	changes := 0
	connected := m.connections()
	for ; 2*changes < m.events; changes += 2 * len(m.databases) {
		for _, up := range []bool{false, true} {
			if err := m.write(ctx, atOnce, func(first int) error { return m.turn(ctx, first, up) }); err != nil {
				return errors.Join(err, m.api.Died())
			}
		}
	}
	stormy := time.Since(begun).Seconds()
	after, err := m.costs(ctx, c)
	if err != nil {
		return err
	}
	peak, err := highest(c.PID())
	if err != nil {
		return err
	}
	m.say("%d events in %.0f s, as databases failed and returned", 2*changes, stormy)
	m.most("connections to agents that the controller lost in a storm of events", float64(m.connections()-connected), "", 0)
	m.most("writes to the API server by the controller in a storm of events", (after.writes-before.writes)/stormy, "per s", 50)
	m.most("the most memory that it had then", peak/(1<<20), "MiB", 1024)
	calm := time.Now()
	if err := until(ctx, patience, func(ctx context.Context) error {
		return errors.Join(m.allSayAlive(ctx, metav1.ConditionTrue), m.api.Died())
	}); err != nil {
		return err
	}
	m.most("until the policies' status said that all databases are well again", time.Since(calm).Seconds(), "s", 30)
	if err := rest(ctx, m.quiet); err != nil {
		return err
	}

	after, err = m.costs(ctx, c)
	if err != nil {
		return err
	}

	m.most("resident memory of the controller some time after that", after.memory/(1<<20), "MiB", 300)
	return nil
}

// failAll waits until each policy has noticed a failure, which a short one in the storm does not guarantee.
func (m *measurement) failAll(ctx context.Context) error {
	err := m.write(ctx, atOnce, func(first int) error { return m.turn(ctx, first, false) })
	if err != nil {
		return err
	}
	return m.await(ctx, func(ctx context.Context) error { return m.allSayAlive(ctx, metav1.ConditionFalse) })
}

// allSayAlive is nil once the condition Alive of every policy has that status.
func (m *measurement) allSayAlive(ctx context.Context, status metav1.ConditionStatus) error {
	var all v1alpha1.DatabasePolicyList
	if err := m.kube.List(ctx, &all); err != nil {
		return err
	}
	for i := range all.Items {
		if p := &all.Items[i]; !meta.IsStatusConditionPresentAndEqual(p.Status.Conditions, v1alpha1.PolicyAlive, status) {
			return fmt.Errorf("policy of %s: %v", p.Namespace, meta.FindStatusCondition(p.Status.Conditions, v1alpha1.PolicyAlive))
		}
	}
	return nil
}

// turn has some databases fail, or work again, for their kubelets and for their agents.
func (m *measurement) turn(ctx context.Context, first int, up bool) error {
	ready := corev1.ConditionFalse
	if up {
		ready = corev1.ConditionTrue
	}

	for i := first; i < len(m.databases); i += atOnce {
		p := m.bank.front.Pods.Get(client.ObjectKeyFromObject(m.databases[i])).(*corev1.Pod).DeepCopy()
		p.Status.Conditions[0].Status = ready
		if err := m.kube.Status().Update(ctx, p); err != nil {
			return fmt.Errorf("have a database fail, or work again: %w", err)
		}
		on := slices.IndexFunc(m.nodes, func(n *node) bool { return n.name == p.Spec.NodeName })
		m.nodes[on].answers(string(p.UID), up)
	}
	return nil
}

// connections is how often agents were connected to.
func (m *measurement) connections() int {
	all := 0
	for _, n := range m.nodes {
		n.mu.Lock()
		all += n.connections
		n.mu.Unlock()
	}
	return all
}

// forgetHighest has the kernel measure anew what highest returns (proc(5), clear_refs).
func forgetHighest(pid int) error {
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
		return fmt.Errorf("have the controller's memory measured anew: %w", err)
	}
	return nil
}
