package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// A cluster can have thousands of finished objects, so work is found through indexes. The functions here read from the
// cache or from kube.Client.Current, and their results must not be modified. An empty namespace stands for all.

// IndexName is the name of all Indexes.
const IndexName = "lifecycle"

const unfinished = "unfinished"

// An Index computes the terms by which the objects of one kind are found.
type Index struct {
	Object client.Object
	Terms  client.IndexerFunc
}

// Indexes returns those that the cache needs.
func Indexes() []Index {
	return []Index{
		{&v1alpha1.ChaosExperiment{}, experimentTerms},
		{&v1alpha1.ChaosWorkflow{}, workflowTerms},
		{&v1alpha1.InstanceResize{}, resizeTerms},
	}
}

func hourTerm(t time.Time) string { return strconv.FormatInt(t.Truncate(time.Hour).Unix(), 10) }

func ownerTerms(o client.Object) []string {
	owner := metav1.GetControllerOfNoCopy(o)
	if owner == nil {
		return nil
	}
	return []string{"owner=" + owner.Name}
}

func experimentTerms(o client.Object) []string {
	e := o.(*v1alpha1.ChaosExperiment)
	terms := ownerTerms(e)
	if !Finished(e.Status.Phase) {
		terms = append(terms, unfinished)
	}
	if Running(e) {
		terms = append(terms, "running="+e.Spec.Target.Policy)
	}

	times := []time.Time{e.CreationTimestamp.Time, AdmittedAt(e)}
	for i := range e.Status.Targets {
		times = append(times, kube.TimeOf(e.Status.Targets[i].EndedAt))
	}
	for _, t := range slices.DeleteFunc(times, time.Time.IsZero) {
		terms = append(terms, hourTerm(t.Add(-time.Hour)), hourTerm(t), hourTerm(t.Add(time.Hour)), hourTerm(t.Add(2*time.Hour)))
	}

	slices.Sort(terms)
	return slices.Compact(terms)
}

func workflowTerms(o client.Object) []string {
	if o.(*v1alpha1.ChaosWorkflow).Status.Phase.Over() {
		return ownerTerms(o)
	}
	return append(ownerTerms(o), unfinished)
}

func resizeTerms(o client.Object) []string {
	z := o.(*v1alpha1.InstanceResize)
	terms := []string{"policy=" + z.Spec.Target.Policy}
	if !ResizeFinished(z.Status.Phase) {
		terms = append(terms, unfinished)
	}

	for i := range z.Status.Targets {
		terms = append(terms, "pod="+z.Status.Targets[i].Pod)
	}
	return terms
}

func listTerm(ctx context.Context, reader client.Reader, list client.ObjectList, namespace, term string) error {
	return reader.List(ctx, list, client.InNamespace(namespace), client.MatchingFields{IndexName: term}, kube.NoCopy)
}

func experimentsWith(ctx context.Context, reader client.Reader, namespace, term string) ([]v1alpha1.ChaosExperiment, error) {
	var list v1alpha1.ChaosExperimentList
	err := listTerm(ctx, reader, &list, namespace, term)
	if err != nil {
		return nil, fmt.Errorf("list experiments: %w", err)
	}

	return slices.DeleteFunc(list.Items, func(e v1alpha1.ChaosExperiment) bool { return !slices.Contains(experimentTerms(&e), term) }), nil
}

func workflowsWith(ctx context.Context, reader client.Reader, namespace, term string) ([]v1alpha1.ChaosWorkflow, error) {
	var list v1alpha1.ChaosWorkflowList
	err := listTerm(ctx, reader, &list, namespace, term)
	if err != nil {
		return nil, fmt.Errorf("list workflows: %w", err)
	}

	return list.Items, nil
}

func resizesWith(ctx context.Context, reader client.Reader, namespace, term string) ([]v1alpha1.InstanceResize, error) {
	var list v1alpha1.InstanceResizeList
	err := listTerm(ctx, reader, &list, namespace, term)
	if err != nil {
		return nil, fmt.Errorf("list resizes: %w", err)
	}

	return slices.DeleteFunc(list.Items, func(z v1alpha1.InstanceResize) bool { return !slices.Contains(resizeTerms(&z), term) }), nil
}

// UnfinishedExperiments lists the experiments that wait or run.
func UnfinishedExperiments(ctx context.Context, reader client.Reader, namespace string) ([]v1alpha1.ChaosExperiment, error) {
	return experimentsWith(ctx, reader, namespace, unfinished)
}

// RunningExperiments lists the experiments of a policy that are Running.
func RunningExperiments(ctx context.Context, reader client.Reader, namespace, policy string) ([]v1alpha1.ChaosExperiment, error) {
	return experimentsWith(ctx, reader, namespace, "running="+policy)
}

// RecentExperiments lists the unfinished experiments, and at least those that were created, admitted or ended on a target
// in the last two hours.
func RecentExperiments(ctx context.Context, reader client.Reader, namespace string, now time.Time) ([]v1alpha1.ChaosExperiment, error) {
	// In this order, one that finishes between the two lists is in both.
	all, err := UnfinishedExperiments(ctx, reader, namespace)
	if err != nil {
		return nil, err
	}

	recent, err := experimentsWith(ctx, reader, namespace, hourTerm(now))
	if err != nil {
		return nil, err
	}

	listed := map[client.ObjectKey]bool{}
	for i := range recent {
		listed[client.ObjectKeyFromObject(&recent[i])] = true
	}

	all = slices.DeleteFunc(all, func(e v1alpha1.ChaosExperiment) bool { return listed[client.ObjectKeyFromObject(&e)] })
	return append(recent, all...), nil
}

// ExperimentsOf lists the experiments that a workflow or a schedule controls.
func ExperimentsOf(ctx context.Context, reader client.Reader, owner client.Object) ([]v1alpha1.ChaosExperiment, error) {
	all, err := experimentsWith(ctx, reader, owner.GetNamespace(), "owner="+owner.GetName())
	return slices.DeleteFunc(all, func(e v1alpha1.ChaosExperiment) bool { return !metav1.IsControlledBy(&e, owner) }), err
}

// UnfinishedWorkflows lists the workflows that are not over.
func UnfinishedWorkflows(ctx context.Context, reader client.Reader, namespace string) ([]v1alpha1.ChaosWorkflow, error) {
	return workflowsWith(ctx, reader, namespace, unfinished)
}

// WorkflowsOf lists the workflows that a schedule controls.
func WorkflowsOf(ctx context.Context, reader client.Reader, owner client.Object) ([]v1alpha1.ChaosWorkflow, error) {
	all, err := workflowsWith(ctx, reader, owner.GetNamespace(), "owner="+owner.GetName())
	return slices.DeleteFunc(all, func(w v1alpha1.ChaosWorkflow) bool { return !metav1.IsControlledBy(&w, owner) }), err
}

// UnfinishedResizes lists the resizes that wait or run.
func UnfinishedResizes(ctx context.Context, reader client.Reader, namespace string) ([]v1alpha1.InstanceResize, error) {
	return resizesWith(ctx, reader, namespace, unfinished)
}

// ResizesOfPolicy lists the resizes that name a policy.
func ResizesOfPolicy(ctx context.Context, reader client.Reader, namespace, policy string) ([]v1alpha1.InstanceResize, error) {
	return resizesWith(ctx, reader, namespace, "policy="+policy)
}

// ResizesOfPod lists the resizes that have a target with a pod's name.
func ResizesOfPod(ctx context.Context, reader client.Reader, namespace, pod string) ([]v1alpha1.InstanceResize, error) {
	return resizesWith(ctx, reader, namespace, "pod="+pod)
}
