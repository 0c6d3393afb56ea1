package whatif

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
	"github.com/mooring-dev/mooring/controller/resources/quota"
)

// newRevision is the value of the labels with which controllers tell the versions of a template apart.
const newRevision = "new"

// newPod is a pod of a workload.
type newPod struct {
	spec *corev1.Pod
	set  *query.PodSet
}

// fitWorkloads places all pods of some workloads. One with the name of an existing pod replaces it.
func (s *Service) fitWorkloads(ctx context.Context, q *question, encoded string) (*query.Fit, error) {
	var workloads query.Workloads
	err := json.Unmarshal([]byte(encoded), &workloads)
	if err != nil {
		return nil, fmt.Errorf("decode spec.fit.workloads: %w", err)
	}
	pods, err := q.expand(workloads.Sets)
	if err != nil {
		return nil, err
	}
	replaced, err := s.readReplaced(ctx, q, pods)
	if err != nil {
		return nil, err
	}

	var added quota.Objects
	var requests []fit.Request
	policies := q.policies(workloads.Policies)
	for _, pod := range pods {
		request := fit.Request{
			Pod:     fit.NewPod(pod.spec),
			Purpose: fit.Create,
			Accept:  q.acceptFor(pod.spec),
		}
		request.Pod.Member = newMember(policies, pod)
		q.addClaims(request.Pod, pod, workloads.Claims, &added)
		added.Pods = append(added.Pods, *pod.spec)
		requests = append(requests, request)
	}

	reply, err := q.place(ctx, requests)
	if err != nil {
		return nil, err
	}
	q.admit(reply, replaced, added)
	return reply, nil
}

// expand returns the pods that the controllers and the API server would create.
func (q *question) expand(sets []query.PodSet) ([]newPod, error) {
	var pods []newPod
	for i := range sets {
		set := &sets[i]
		if set.Template == nil || set.Replicas > query.MaxNewPods-len(pods) {
			return nil, fmt.Errorf("the workloads lack a template, or have more than %d pods", query.MaxNewPods)
		}
		for replica := range set.Replicas {
			spec := podOf(set, set.FirstOrdinal+replica)
			spec.Namespace = q.namespace
			q.rules.SetDefaults(spec)
			pods = append(pods, newPod{spec, set})
		}
	}

	if len(pods) == 0 {
		return nil, errors.New("the workloads have no pods")
	}
	return pods, nil
}

func podOf(set *query.PodSet, ordinal int) *corev1.Pod {
	pod := set.Template.DeepCopy()
	pod.Labels = labels.Merge(pod.Labels, nil)
	switch set.Kind {
	case "Deployment":
		pod.Name = fmt.Sprintf("%s-%s-%d", pod.Name, newRevision, ordinal)
		pod.Labels["pod-template-hash"] = newRevision
	case "StatefulSet":
		pod.Name = fmt.Sprintf("%s-%d", pod.Name, ordinal)
		pod.Labels["controller-revision-hash"] = newRevision
		pod.Labels["statefulset.kubernetes.io/pod-name"] = pod.Name
		pod.Labels["apps.kubernetes.io/pod-index"] = strconv.Itoa(ordinal)
	}

	for _, template := range set.ClaimTemplates {
		volume := corev1.Volume{Name: template.Name}
		volume.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: template.Name + "-" + pod.Name}
		pod.Spec.Volumes = slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == template.Name })
		pod.Spec.Volumes = append(pod.Spec.Volumes, volume)
	}
	return pod
}

// readReplaced returns the existing pods with the same names.
func (s *Service) readReplaced(ctx context.Context, q *question, pods []newPod) (quota.Objects, error) {
	var replaced quota.Objects
	for _, pod := range pods {
		var cached corev1.Pod
		found, err := s.Kube.Fetch(ctx, "pod", client.ObjectKeyFromObject(pod.spec), &cached)
		if err != nil {
			return replaced, err
		}
		if !found || kube.PodTerminated(&cached) {
			continue
		}

		spec, err := podspec.Unpack(&cached)
		if err != nil {
			return replaced, err
		}
		replaced.Pods = append(replaced.Pods, *spec)
	}
	return replaced, nil
}

// acceptFor also honors a node's name in the pod's spec.
func (q *question) acceptFor(pod *corev1.Pod) func(*fit.Node) bool {
	return func(n *fit.Node) bool { return q.accept(n) && cmp.Or(pod.Spec.NodeName, n.Name) == n.Name }
}

// policies returns those of the namespace after some have been applied.
func (q *question) policies(applied []v1alpha1.DatabasePolicy) []v1alpha1.DatabasePolicy {
	for i := range applied {
		applied[i].Namespace = q.namespace
	}
	for _, d := range q.snapshot.Databases {
		sameName := func(p v1alpha1.DatabasePolicy) bool { return p.Name == d.Policy.Name }
		if d.Policy.Namespace == q.namespace && !slices.ContainsFunc(applied, sameName) {
			applied = append(applied, *d.Policy)
		}
	}
	return applied
}

// newMember takes a set without a policy, or the sets of one release of a database's chart, for one shard.
func newMember(policies []v1alpha1.DatabasePolicy, pod newPod) *fit.Member {
	policy := inventory.PolicyOf(policies, pod.spec)
	undeclared := policy == nil
	if undeclared {
		policy = likelyPolicy(pod)
	}

	member := clusters.NewMember(policy, inventory.NewMember(policy, pod.spec), fit.SizeOf(pod.spec, policy))
	member.Undeclared = undeclared
	return member
}

func likelyPolicy(pod newPod) *v1alpha1.DatabasePolicy {
	_, engine := operators.ByLabels(pod.spec.Labels)

	policy := &v1alpha1.DatabasePolicy{}
	policy.Namespace = pod.spec.Namespace
	policy.Name = pod.set.Kind + "/" + pod.set.Template.Name
	policy.Spec.Engine = v1alpha1.Engine(engine)

	release := pod.spec.Labels["app.kubernetes.io/instance"]
	if engine != "" && release != "" {
		policy.Name = string(engine) + "/" + release
	}
	return policy
}

// addClaims gives a pod the claims that do not exist yet, and adds them to the objects for the quota.
func (q *question) addClaims(target *fit.Pod, pod newPod, declared []corev1.PersistentVolumeClaim, added *quota.Objects) {
	claims := slices.Clone(declared)
	for _, template := range pod.set.ClaimTemplates {
		template.Name += "-" + target.Name
		claims = append(claims, template)
	}

	for _, claim := range claims {
		if !slices.Contains(target.Claims, claim.Name) || q.snapshot.Storage.Claim(q.namespace, claim.Name) != nil {
			continue
		}
		claim.Spec.StorageClassName = q.snapshot.Storage.ClassName(&claim)
		target.AddClaim(claim.Name, claim.Spec)
		if !slices.ContainsFunc(added.Claims, func(other corev1.PersistentVolumeClaim) bool { return other.Name == claim.Name }) {
			added.Claims = append(added.Claims, claim)
		}
	}
}
