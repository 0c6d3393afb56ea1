package policy

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

type instanceFinding struct{ instance, kind string }

type startedFinding struct {
	*agentpb.Finding
	pod *corev1.Pod
}

// announceFindings emits an event on a pod when a finding starts, becomes critical or ends. A new leader
// repeats the active ones.
func (sy *Syncer) announceFindings(ctx context.Context, node string, s *agentpb.StatusReply) {
	stored, _ := sy.findings.LoadAndDelete(node)
	before, _ := stored.(map[instanceFinding]startedFinding)
	active := map[instanceFinding]startedFinding{}
	diagnosed := map[string]*agentpb.Diagnosis{}
	for _, in := range s.GetInstances() {
		diagnosed[in.GetId()] = in.GetDiagnosis()
		for _, f := range in.GetDiagnosis().GetFindings() {
			if f.GetUntil() != nil || f.GetKind() == explain.KindNeighbor { // neighbors have their own events
				continue
			}

			key := instanceFinding{in.GetId(), f.GetKind()}
			was, known := before[key]
			reason := "FindingStarted"
			if known {
				reason = "FindingEscalated"
			}
			if known && (f.GetSeverity() == was.GetSeverity() || f.GetSeverity() != agentpb.HealthCritical) {
				active[key] = startedFinding{f, was.pod}
			} else if pod := sy.podOn(ctx, node, in.GetNamespace(), in.GetPod()); pod != nil {
				active[key] = startedFinding{f, pod}
				message := fmt.Sprintf("%s (%s): %s; run: kubectl mooring diagnose -n %s %s",
					f.GetKind(), f.GetSeverity(), f.GetTitle(), pod.Namespace, pod.Name)
				sy.kube.Events.Eventf(pod, nil, corev1.EventTypeWarning, reason, actionOf(f), "%s", kube.Clip(message))
			}
		}
	}

	for key, was := range before {
		if _, continues := active[key]; continues {
			continue
		}

		switch pod := sy.podOn(ctx, node, was.pod.Namespace, was.pod.Name); {
		case pod == nil:
		case diagnosed[key.instance] == nil: // the agent or the server is restarting
			active[key] = was
		case slices.Contains(diagnosed[key.instance].GetSilenced(), key.kind):
			sy.kube.Events.Eventf(pod, nil, corev1.EventTypeNormal, "FindingEnded", actionOf(was.Finding),
				"%s is found only where the policy silences it", key.kind)
		case diagnosed[key.instance].Worst() != nil: // it may have become an effect of that one
			sy.kube.Events.Eventf(pod, nil, corev1.EventTypeNormal, "FindingEnded", actionOf(was.Finding),
				"%s is no longer found by itself; %s continues", key.kind, diagnosed[key.instance].Worst().GetKind())
		default:
			sy.kube.Events.Eventf(pod, nil, corev1.EventTypeNormal, "FindingEnded", actionOf(was.Finding),
				"%s is no longer found", key.kind)
		}
	}

	if len(active) > 0 {
		sy.findings.Store(node, active)
	}
}

// actionOf distinguishes findings, because the recorder merges events that differ only in their text.
func actionOf(f *agentpb.Finding) string {
	return fmt.Sprint(f.GetKind(), "-", f.GetSince().GetSeconds())
}

// podOn returns nil unless the pod exists on the node.
func (sy *Syncer) podOn(ctx context.Context, node, namespace, name string) *corev1.Pod {
	pod := &corev1.Pod{}
	if sy.kube.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, pod) != nil || pod.Spec.NodeName != node {
		return nil
	}
	return pod
}
