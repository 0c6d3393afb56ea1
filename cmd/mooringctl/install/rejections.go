package install

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// A storedExperiment is an experiment that has yet to start, or that a schedule or a workflow will create.
type storedExperiment struct {
	// source names the object that a user must edit.
	source    string
	namespace string
	spec      v1alpha1.ChaosExperimentSpec
}

// printRejections lists the stored experiments that the new controller would reject.
func (c *Cluster) printRejections(ctx context.Context, wanted settings) {
	lines, err := c.rejections(ctx, wanted.has(optVerified))
	if err != nil {
		c.printf("Warning: stored experiments and schedules may be rejected after this change: %v", err)
		return
	}
	if len(lines) > 0 {
		c.printf("After this change, Mooring rejects these stored experiments:")
	}
	for _, line := range lines {
		c.printf("  %s", line)
	}
}

func (c *Cluster) rejections(ctx context.Context, requireVerified bool) (lines []string, err error) {
	experiments, err := c.storedExperiments(ctx)
	if err != nil || len(experiments) == 0 {
		return nil, err
	}
	policies, err := listTyped[v1alpha1.DatabasePolicy](ctx, c, "DatabasePolicy")
	if err != nil {
		return nil, err
	}
	byPolicy := map[types.NamespacedName][]storedExperiment{}
	for _, e := range experiments {
		key := types.NamespacedName{Namespace: e.namespace, Name: e.spec.Target.Policy}
		byPolicy[key] = append(byPolicy[key], e)
	}

	for _, policy := range policies {
		own := byPolicy[client.ObjectKeyFromObject(policy)]
		if len(own) == 0 {
			continue
		}
		pods, err := c.podsOf(ctx, policy)
		if err != nil {
			return nil, err
		}
		for _, e := range own {
			damage := faultspec.UnacceptedDamage(&e.spec, state.Engine(policy.Spec.Engine), pods, requireVerified)
			if damage != "" {
				lines = append(lines, e.source+": "+damage)
			}
			for _, reason := range faultspec.UnmetNeeds(&e.spec, policy) {
				lines = append(lines, e.source+": "+reason)
			}
		}
	}
	slices.Sort(lines)
	return lines, nil
}

func (c *Cluster) podsOf(ctx context.Context, policy *v1alpha1.DatabasePolicy) ([]corev1.Pod, error) {
	selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.Selector)
	if err != nil {
		return nil, nil // the installed controller rejects this policy too
	}
	var list corev1.PodList
	err = c.client.List(ctx, &list, client.InNamespace(policy.Namespace), client.MatchingLabelsSelector{Selector: selector})
	return list.Items, c.apiError("list the pods of policy "+policy.Namespace+"/"+policy.Name, err)
}

func (c *Cluster) storedExperiments(ctx context.Context) (all []storedExperiment, err error) {
	experiments, err := listTyped[v1alpha1.ChaosExperiment](ctx, c, "ChaosExperiment")
	if err != nil {
		return nil, err
	}
	schedules, err := listTyped[v1alpha1.ChaosSchedule](ctx, c, "ChaosSchedule")
	if err != nil {
		return nil, err
	}
	workflows, err := listTyped[v1alpha1.ChaosWorkflow](ctx, c, "ChaosWorkflow")
	if err != nil {
		return nil, err
	}
	templates, err := listTyped[v1alpha1.ChaosTemplate](ctx, c, "ChaosTemplate")
	if err != nil {
		return nil, err
	}
	library := templateLibrary{}
	for _, t := range templates {
		library[client.ObjectKeyFromObject(t)] = t
	}

	for _, e := range experiments {
		if e.Status.Phase == "" || e.Status.Phase == v1alpha1.ExperimentPending {
			all = append(all, storedExperiment{sourceOf(e), e.Namespace, e.Spec})
		}
	}
	for _, s := range schedules {
		if s.Spec.Experiment != nil {
			all = append(all, storedExperiment{sourceOf(s), s.Namespace, *s.Spec.Experiment})
		}
		if s.Spec.Workflow != nil {
			all = append(all, library.experimentsOf(s, s.Spec.Workflow)...)
		}
	}
	for _, w := range workflows {
		if !w.Status.Phase.Over() {
			all = append(all, library.experimentsOf(w, &w.Spec)...)
		}
	}
	return all, nil
}

func sourceOf(o client.Object) string {
	return fmt.Sprintf("%s %s/%s", o.GetObjectKind().GroupVersionKind().Kind, o.GetNamespace(), o.GetName())
}

type templateLibrary map[types.NamespacedName]*v1alpha1.ChaosTemplate

// experimentsOf omits the experiments whose template is missing or does not fit, which no version runs.
func (l templateLibrary) experimentsOf(owner client.Object, workflow *v1alpha1.ChaosWorkflowSpec) (all []storedExperiment) {
	for _, x := range workflow.Experiments {
		template := l[types.NamespacedName{Namespace: owner.GetNamespace(), Name: x.Template}]
		if template == nil {
			continue
		}
		if spec, err := faultspec.FromTemplate(template, &x); err == nil {
			all = append(all, storedExperiment{sourceOf(owner) + ", experiment " + x.Name, owner.GetNamespace(), spec})
		}
	}
	return all
}

// listTyped lists Mooring's objects of a kind. It omits those that cannot be decoded, which no version runs.
func listTyped[T any](ctx context.Context, c *Cluster, kind string) (all []*T, err error) {
	objects, err := c.list(ctx, mooringAPI, kind)
	for _, o := range objects {
		typed := new(T)
		if runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, typed) == nil {
			all = append(all, typed)
		}
	}
	return all, err
}
