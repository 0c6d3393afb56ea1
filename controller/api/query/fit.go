package query

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// FitVerdict says whether a node can take a pod.
type FitVerdict string

// The verdicts, from the best to the worst.
const (
	Fits FitVerdict = "fits"
	// FitsRebuilt means that the pod's data cannot follow it, so it needs a new volume and a copy from another member.
	FitsRebuilt FitVerdict = "rebuild"
	FitUnknown  FitVerdict = "unknown"
	DoesNotFit  FitVerdict = "does-not-fit"
)

// FitAnswer is a verdict with its reason. With Fits, a reason is a drawback of the node. It never names another pod.
type FitAnswer struct {
	Verdict FitVerdict `json:"verdict"`
	Reason  string     `json:"reason,omitempty"`
}

// Fit answers a query of type Fit. It has InPlace and Nodes for an existing pod, and Pods for new workloads.
type Fit struct {
	// Time is when the cluster was read.
	Time    time.Time  `json:"time"`
	Verdict FitVerdict `json:"verdict"`
	// InPlace is whether the pod can grow on its own node. It is absent without a new size.
	InPlace *NodeFit `json:"inPlace,omitempty"`
	// Nodes has the other nodes, the best first.
	Nodes []NodeFit `json:"nodes,omitempty"`
	Pods  []PodFit  `json:"pods,omitempty"`
	// Quota is why the namespace does not admit the size or the workloads.
	Quota string `json:"quota,omitempty"`
}

// Summary completes a sentence that starts with the name of an existing pod.
func (f *Fit) Summary() string {
	count := map[FitVerdict]int{}
	for _, n := range f.Nodes {
		count[n.Verdict]++
	}

	var elsewhere string

	switch {
	case count[Fits] > 0:
		elsewhere = "can move to " + units.Counted(count[Fits], "other node")
	case count[FitsRebuilt] > 0:
		elsewhere = "can only be rebuilt from a copy, on " + units.Counted(count[FitsRebuilt], "other node")
	case count[FitUnknown] > 0:
		elsewhere = "is not known to fit on another node"
	default:
		elsewhere = "fits on no other node"
	}

	switch {
	case f.Quota != "":
		return "does not fit in its namespace."
	case f.InPlace == nil:
		return elsewhere + "."
	case f.InPlace.Verdict == Fits:
		return "can grow in place. It " + elsewhere + "."
	case f.InPlace.Verdict == FitUnknown:
		return "is not known to fit in place. It " + elsewhere + "."
	}

	return "cannot grow in place. It " + elsewhere + "."
}

// NodeFit is the answer for one node.
type NodeFit struct {
	Node string `json:"node"`
	Pool string `json:"pool,omitempty"`
	FitAnswer
}

// PodFit is the place that was found for one pod. Node is empty if there is none.
type PodFit struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Node      string `json:"node,omitempty"`
	FitAnswer
	// Contested is true for the lost pods that each fit, but not all together. Their order decides which stay Pending.
	Contested bool `json:"contested,omitempty"`
}

// MaxNewPods limits the pods of Workloads.
const MaxNewPods = 1000

// Workloads is the content of v1alpha1.FitRequest.Workloads.
type Workloads struct {
	Sets     []PodSet                       `json:"sets"`
	Claims   []corev1.PersistentVolumeClaim `json:"claims,omitempty"`
	Policies []v1alpha1.DatabasePolicy      `json:"policies,omitempty"`
}

// PodSet is a Pod, a Deployment or a StatefulSet.
type PodSet struct {
	Kind         string `json:"kind"`
	Replicas     int    `json:"replicas"`
	FirstOrdinal int    `json:"firstOrdinal,omitempty"`
	// Template has the name of the set, and only the fields that decide where a pod can run.
	Template       *corev1.Pod                    `json:"template"`
	ClaimTemplates []corev1.PersistentVolumeClaim `json:"claimTemplates,omitempty"`
}
