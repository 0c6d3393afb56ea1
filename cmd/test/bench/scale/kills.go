package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// between is how often people ask for something while the controller is being killed.
	between = 700 * time.Millisecond
	// longest is how long a controller lives before it is killed, at most.
	longest = 4 * time.Second
	// drill is the template of the workflows.
	drill = "replica-slow"
)

// turmoil is a cluster in which people break and resize databases while one controller
// after another is killed.
type turmoil struct {
	*measurement
	kubelets *kubelets
	// made is how many things people have asked for.
	made int
}

// kill kills the controller so many times and looks at what became of all that people
// asked for meanwhile.
func (m *measurement) kill(ctx context.Context, times int) error {
	t := &turmoil{measurement: m, kubelets: m.kubelets()}
	if err := t.kube.Create(ctx, slowReplica()); err != nil {
		return fmt.Errorf("make template: %w", err)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := t.kubelets.work(ctx, namespace(0)); err != nil {
			cancel(err)
		}
	}()
	asking, enough := context.WithCancel(ctx)
	defer enough()
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		if err := t.people(asking); err != nil && asking.Err() == nil {
			cancel(err)
		}
	}()
	for n := 1; n <= times; n++ {
		c, err := m.controller("controller", "--leader-elect=false")
		if err != nil {
			return err
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.Done():
			return m.api.Died()
		case <-time.After(time.Duration(rand.Int64N(int64(longest)))):
		}
		if err := c.Kill(); err != nil {
			return err
		}

		if n%10 == 0 {
			m.say("killed %d times", n)
		}
	}

	enough()
	<-asked
	if _, err := m.controller("controller", "--leader-elect=false"); err != nil {
		return err
	}

	m.say("the controller was killed %d times, and lives on; people had asked for %d things meanwhile", times, t.made)
	if err := t.drain(ctx); err != nil {
		return err
	}

	m.figures.AtLeast("the controller was killed", float64(times), "times", 1)
	return t.judge(ctx)
}

// people ask for one thing after another until ctx ends, and change their minds.
func (t *turmoil) people(ctx context.Context) error {
	for ; ; t.made++ {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(between):
		}

		o := t.wish(t.made)
		if err := t.kube.Create(ctx, o); err != nil {
			return fmt.Errorf("ask for something: %w", err)
		}
		if e, ok := o.(*v1alpha1.ChaosExperiment); ok && t.made%7 == 0 {
			// What deleted a pod is to be counted in the end.
			remove := t.made%2 == 0 && e.Spec.Fault.PodKill == nil
			time.AfterFunc(time.Duration(rand.Int64N(int64(5*time.Second))), func() { t.regret(ctx, e, remove) })
		}
	}
}

// regret aborts an experiment or deletes it.
func (t *turmoil) regret(ctx context.Context, e *v1alpha1.ChaosExperiment, remove bool) {
	// Where this fails the experiment goes on, which is as good.
	if remove {
		_ = t.kube.Delete(ctx, e)
		return
	}
	_ = t.kube.Patch(ctx, e, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"abort":true}}`)))
}

// wish is the nth thing that people ask for. Pods are deleted in one half of the database
// clusters and resized in the other.
func (t *turmoil) wish(n int) client.Object {
	name := metav1.ObjectMeta{Namespace: namespace(0), Name: fmt.Sprintf("wish-%04d", n)}
	clusters := len(t.databases) / clusterSize
	cluster := func(half int) string { return fmt.Sprintf("orders-%05d", half*clusters/2+rand.IntN(clusters/2)) }
	switch n % 10 {
	case 3, 8:
		cpu := resource.NewMilliQuantity(int64(1000*cpus+1+n/5), resource.DecimalSI)
		return &v1alpha1.InstanceResize{ObjectMeta: name, Spec: v1alpha1.InstanceResizeSpec{
			Target: v1alpha1.ResizeTarget{Policy: "orders", Cluster: cluster(0)}, Resources: v1alpha1.ResizeResources{CPU: cpu},
		}}
	case 5:
		return &v1alpha1.ChaosWorkflow{ObjectMeta: name, Spec: v1alpha1.ChaosWorkflowSpec{
			Experiments: []v1alpha1.WorkflowExperiment{
				{Name: "one", Template: drill, Policy: "orders", Cluster: cluster(0)},
				{Name: "other", Template: drill, Policy: "orders", Cluster: cluster(1)},
			},
			Steps: []v1alpha1.WorkflowStep{{Name: "first", Run: []string{"one"}}, {Name: "both", Run: []string{"one", "other"}}},
			// The simulated servers have no clients, so no step passes.
			OnFailure: v1alpha1.FailureContinue,
		}}
	case 7:
		return &v1alpha1.ChaosExperiment{ObjectMeta: name, Spec: v1alpha1.ChaosExperimentSpec{
			Target: v1alpha1.ChaosTarget{Policy: "orders", Cluster: cluster(1)},
			Fault:  v1alpha1.Fault{PodKill: &v1alpha1.PodKill{Unowned: true, Accept: v1alpha1.Damage}},
			// The simulated servers have no files and no login.
			AcceptRisks: []v1alpha1.Risk{v1alpha1.RiskUnconfirmedCopy, v1alpha1.RiskBlockedCommits},
			Duration:    metav1.Duration{Duration: time.Minute},
		}}
	}

	count := intstr.FromInt32(1 + rand.Int32N(2))
	e := &v1alpha1.ChaosExperiment{ObjectMeta: name, Spec: v1alpha1.ChaosExperimentSpec{
		Target:   v1alpha1.ChaosTarget{Policy: "orders", Cluster: cluster(rand.IntN(2)), Count: &count},
		Fault:    v1alpha1.Fault{CPUThrottle: &v1alpha1.CPUThrottle{CPU: *resource.NewMilliQuantity(500, resource.DecimalSI)}},
		Duration: metav1.Duration{Duration: time.Second + time.Duration(rand.IntN(15))*time.Second},
	}}
	if n%2 == 0 {
		e.Spec.Fault = v1alpha1.Fault{NetworkDelay: &v1alpha1.NetworkDelay{Delay: metav1.Duration{Duration: 100 * time.Millisecond}}}
	}
	return e
}

func slowReplica() *v1alpha1.ChaosTemplate {
	return &v1alpha1.ChaosTemplate{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace(0), Name: drill},
		Spec: v1alpha1.ChaosTemplateSpec{
			Guidance: v1alpha1.Guidance{
				Proves:    "clients tolerate a slow replica",
				Expect:    "nothing fails",
				Emergency: []string{"kubectl mooring chaos stop"},
			},
			Experiment: v1alpha1.TemplateExperiment{
				Target:   v1alpha1.TemplateTarget{Role: v1alpha1.Replica},
				Fault:    v1alpha1.Fault{NetworkDelay: &v1alpha1.NetworkDelay{Delay: metav1.Duration{Duration: 100 * time.Millisecond}}},
				Duration: metav1.Duration{Duration: 2 * time.Second},
			},
		},
	}
}
