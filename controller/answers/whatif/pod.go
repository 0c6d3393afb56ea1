package whatif

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/quota"
)

// fitPod says where an existing pod can grow or move.
func (s *Service) fitPod(ctx context.Context, q *question, name string, want *v1alpha1.FitRequest) (*query.Fit, error) {
	for _, size := range query.SizesOf(want) {
		err := size.Check()
		if err != nil {
			return nil, fmt.Errorf("invalid spec.fit.%s: %w", size.Name, err)
		}
	}

	before, current, err := s.readPod(ctx, q, name)
	if err != nil {
		return nil, err
	}
	if want.Memory != nil && current.Member != nil && want.Memory.CmpInt64(current.Member.MemoryInUse) < 0 {
		return nil, fmt.Errorf("pod %q uses %s of memory, which is more than %s: check the size and its unit",
			name, units.Bytes(current.Member.MemoryInUse), want.Memory)
	}

	request := fit.Request{
		Pod:     current.WithSpec(before, fit.Amounts{}),
		Purpose: fit.Move,
		Accept:  q.accept,
	}
	if before.Spec.NodeName == "" {
		request.Purpose = fit.Create
		request.Pod.Node = ""
	}

	var replaced, added quota.Objects
	resize := query.FitAnswer{Verdict: query.Fits}
	if want.CPU != nil || want.Memory != nil {
		preview, err := s.Resizes.Preview(ctx, before, current.Member, &v1alpha1.ResizeResources{
			CPU:    want.CPU,
			Memory: want.Memory,
		})
		if err != nil {
			return nil, err
		}
		request.Pod = request.Pod.WithSpec(preview.Pod, preview.Limits)
		resize = preview.Preflight
		replaced.Pods = []corev1.Pod{*before}
		added.Pods = []corev1.Pod{*preview.Pod}
	}
	if want.Storage != nil {
		request.Storage = want.Storage.Value()
		replaced.Claims, added.Claims, err = q.expandedClaim(current, *want.Storage)
		if err != nil {
			return nil, err
		}
	}

	search := fit.NewPlan(q.snapshot.Cluster).Search(request)
	reply := &query.Fit{
		Time:  q.snapshot.Time,
		Nodes: search.All(),
	}
	own := q.snapshot.Node(before.Spec.NodeName)
	if own != nil && *want != (v1alpha1.FitRequest{}) {
		reply.InPlace = &query.NodeFit{
			Node:      own.Name,
			Pool:      own.PoolName(),
			FitAnswer: slices.MaxFunc([]query.FitAnswer{search.CheckInPlace(), resize}, fit.Compare),
		}
	}

	reply.Verdict = bestVerdict(reply)
	q.admit(reply, replaced, added)
	return reply, nil
}

// readPod returns a pod as it is now, and as the snapshot has it.
func (s *Service) readPod(ctx context.Context, q *question, name string) (*corev1.Pod, *fit.Pod, error) {
	pod := &corev1.Pod{}
	err := s.Kube.Live.Get(ctx, types.NamespacedName{Namespace: q.namespace, Name: name}, pod)
	if apierrors.IsNotFound(err) {
		return nil, nil, fmt.Errorf("pod %q not found in namespace %q", name, q.namespace)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read pod %q: %w", name, err)
	}

	current := q.snapshot.Pod(q.namespace, name)
	switch {
	case kube.PodTerminated(pod):
		return nil, nil, fmt.Errorf("pod %q has terminated", name)
	case current == nil || current.UID != pod.UID:
		return nil, nil, fmt.Errorf("pod %q is newer than the last reading of the cluster: try again in a minute", name)
	}
	return pod, current, nil
}

// expandedClaim returns a pod's data claim before and after an expansion, if that claim can be read.
func (q *question) expandedClaim(pod *fit.Pod, size resource.Quantity) (before, after []corev1.PersistentVolumeClaim, err error) {
	if pod.DataClaim() == "" {
		return nil, nil, errors.New("the pod's data is not known to be on a PersistentVolumeClaim: omit --storage")
	}
	claim := q.snapshot.Storage.Claim(pod.Namespace, pod.DataClaim())
	if claim == nil {
		return nil, nil, nil
	}

	expanded := claim.DeepCopy()
	expanded.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: size}
	return []corev1.PersistentVolumeClaim{*claim}, []corev1.PersistentVolumeClaim{*expanded}, nil
}

func bestVerdict(reply *query.Fit) query.FitVerdict {
	answers := []query.FitAnswer{{Verdict: query.DoesNotFit}}
	if reply.InPlace != nil {
		answers = append(answers, reply.InPlace.FitAnswer)
	}
	if len(reply.Nodes) > 0 {
		answers = append(answers, reply.Nodes[0].FitAnswer)
	}
	return slices.MinFunc(answers, fit.Compare).Verdict
}
