package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// KindMemberDown is the kind of finding for a member that does not serve.
	KindMemberDown = "member-down"
	// incidentRetention equals that of the agents' history.
	incidentRetention = 14 * 24 * time.Hour
)

// downTexts has the title and the advice for each state of a member that is down.
var downTexts = map[v1alpha1.MemberState]struct{ title, next string }{
	v1alpha1.MemberDead: {"the server is dead",
		"check that the shard has a primary, then check the pod and its node with kubectl describe"},
	v1alpha1.MemberHung: {"the server is hung",
		"check whether its process is stopped or waits for its disk; it can resume, so stop it before you promote another member"},
	v1alpha1.MemberCutOff: {"the server's node is cut off from the control plane",
		"check the node's kubelet and network; the server still accepts clients, so stop it before you promote another member"},
	v1alpha1.MemberUnknown: {"the server may be down",
		"check the pod and its node with kubectl describe; confirm that it has stopped before you promote another member"},
}

// incidentOf returns the incident that a verdict amounts to, or nil.
func incidentOf(pod *corev1.Pod, v verdict) *v1alpha1.Incident {
	if !v.Down && !v.lasting {
		return nil
	}

	in := &v1alpha1.Incident{
		Pod: pod.Name, Node: pod.Spec.NodeName, Kind: KindMemberDown, Severity: agentpb.HealthWarning, State: v.Is,
		Title: downTexts[v.Is].title, Evidence: []string{kube.Clip(v.Reason)}, Next: downTexts[v.Is].next,
		Since: metav1.NewTime(v.Since).Rfc3339Copy(),
	}
	if v.Down {
		in.Severity = agentpb.HealthCritical
	}
	return in
}

func openIncident(all []v1alpha1.Incident, pod, kind string) *v1alpha1.Incident {
	for i := range all {
		if all[i].Pod == pod && all[i].Kind == kind && all[i].Until == nil {
			return &all[i]
		}
	}
	return nil
}

// recordIncidents updates the incidents and the health in a status that has a row for each of own, and returns when
// to check again. A member is down until a pod of that name is up, or none exists. found has the incidents of
// copies and routes, by pod.
func recordIncidents(
	p *v1alpha1.DatabasePolicy, own []inventory.Member, lives map[types.UID]verdict,
	now time.Time, found ...map[string]*v1alpha1.Incident,
) time.Duration {
	st := &p.Status
	continues := map[[2]string]bool{}
	record := func(row *v1alpha1.InstanceStatus, was, is *v1alpha1.Incident) {
		in := *cmp.Or(was, is)
		if was == nil {
			st.Incidents = append(st.Incidents, in)
		}
		continues[[2]string{in.Pod, in.Kind}] = true
		if in.Severity == agentpb.HealthCritical || row.Health != agentpb.HealthCritical {
			row.Health = in.Severity
			row.Finding = fmt.Sprintf("%s (%s)", in.Title, in.Kind)
		}
	}
	for i, m := range own {
		row := &st.Instances[i]
		for _, byPod := range found {
			is := byPod[row.Pod]
			if is == nil {
				continue
			}

			was := openIncident(st.Incidents, row.Pod, is.Kind)
			if was != nil && is.Kind == v1alpha1.KindUnreachable {
				is.Since = was.Since
				*was = *is
			}
			record(row, was, is)
		}
		was := openIncident(st.Incidents, row.Pod, KindMemberDown)
		is := incidentOf(m.Pod, lives[m.Pod.UID])
		switch {
		case is == nil && (was == nil || row.State == v1alpha1.MemberUp):
			continue
		case was != nil && is != nil && is.State != was.State && is.State != v1alpha1.MemberUnknown:
			is.Since = was.Since
			*was = *is
		}
		record(row, was, is)
	}
	endOthers := func(ofShards bool) {
		for i := range st.Incidents {
			in := &st.Incidents[i]
			if in.Until == nil && IsShardIncident(*in) == ofShards && !continues[[2]string{in.Pod, in.Kind}] {
				in.Until = new(metav1.NewTime(now).Rfc3339Copy())
			}
		}
	}
	endOthers(false) // the shards depend on which members are down
	ongoing, again := shardIncidents(p, own, now)
	for _, in := range ongoing {
		continues[[2]string{in.Pod, in.Kind}] = true
	}
	endOthers(true)
	st.Incidents = pruneIncidents(st.Incidents, now)
	return again
}

// pruneIncidents removes those that have expired. To make room, it removes the oldest that have ended.
func pruneIncidents(all []v1alpha1.Incident, now time.Time) []v1alpha1.Incident {
	excess := len(all) - v1alpha1.MaxIncidents
	all = slices.DeleteFunc(all, func(in v1alpha1.Incident) bool {
		remove := in.Until != nil && (excess > 0 || now.Sub(in.Until.Time) > incidentRetention)
		if remove {
			excess--
		}
		return remove
	})
	return all[:min(len(all), v1alpha1.MaxIncidents)]
}

// incidentEvents emits the same events as an agent's findings cause. Those of a shard are on the policy if its pod
// is gone.
func (r *Reconciler) incidentEvents(ctx context.Context, before, after *v1alpha1.DatabasePolicy) {
	for _, in := range after.Status.Incidents {
		was := openIncident(before.Status.Incidents, in.Pod, in.Kind)
		kind := corev1.EventTypeWarning
		reason := "FindingStarted"
		target := in.Pod
		if IsShardIncident(in) {
			target = "--policy " + after.Name
		}

		message := fmt.Sprintf("%s (%s): %s; run: kubectl mooring diagnose -n %s %s",
			in.Kind, in.Severity, in.Title, after.Namespace, target)
		switch {
		case was == nil && in.Until == nil:
		case was == nil || !was.Since.Equal(&in.Since):
			continue
		case in.Until != nil:
			kind = corev1.EventTypeNormal
			reason = "FindingEnded"
			message = in.Kind + " is no longer found"
		case was.Severity != in.Severity:
			reason = "FindingEscalated"
		default:
			continue
		}

		action := fmt.Sprint(in.Kind, "-", in.Since.Unix())
		if pod := r.syncer.podOn(ctx, in.Node, after.Namespace, in.Pod); pod != nil {
			r.kube.Events.Eventf(pod, nil, kind, reason, action, "%s", message)
		} else if IsShardIncident(in) {
			r.kube.Events.Eventf(after, nil, kind, reason, action, "%s", message)
		}
	}
}
