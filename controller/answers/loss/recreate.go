package loss

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// maxOrders limits the orders in which the pods of one loss are placed.
const maxOrders = 8

// recreate finds new nodes for the lost pods.
func (m *Model) recreate(nodes []*fit.Node) map[*fit.Pod]query.PodFit {
	var pods []*fit.Pod
	for _, n := range nodes {
		for _, pod := range n.Pods {
			if pod.Member != nil || pod.IsReplaced() {
				pods = append(pods, pod)
			}
		}
	}
	slices.SortFunc(pods, recreationOrder)

	placed := m.place(nodes, pods)
	contested := m.contested(nodes, pods, placed)

	for _, pod := range pods {
		row := placed[pod]
		row.Contested = contested[pod]
		switch {
		case row.Contested && row.Node == "":
			row.Reason = "it competes with other lost pods, and not all of them fit"
		case row.Contested:
			row.Verdict = query.FitUnknown
			row.Reason = "it fits only if it is scheduled before other lost pods"
		case row.Verdict == query.Fits && pod.Owner == "":
			row.Reason = cmp.Or(row.Reason, "no controller recreates the pod")
		}
		placed[pod] = row
	}
	return placed
}

// podRows has the namespace's database pods, and its other pods without a place.
func (m *Model) podRows(placed map[*fit.Pod]query.PodFit) []query.PodFit {
	var rows []query.PodFit
	for pod, row := range placed {
		if m.shows(pod.Namespace) && (pod.Member != nil || row.Node == "") {
			rows = append(rows, row)
		}
	}

	slices.SortFunc(rows, func(a, b query.PodFit) int {
		return cmp.Or(fit.Compare(b.FitAnswer, a.FitAnswer), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})
	return rows
}

// recreationOrder puts databases after other pods of the same priority. A Deployment replaces a pod at once, while a
// StatefulSet waits until the old one is deleted by force.
func recreationOrder(a, b *fit.Pod) int {
	return cmp.Or(
		cmp.Compare(b.Priority, a.Priority),
		ordering.TrueFirst(a.Member == nil, b.Member == nil),
		cmp.Compare(b.Requests.Memory, a.Requests.Memory),
		cmp.Compare(a.Namespace, b.Namespace),
		cmp.Compare(a.Name, b.Name),
	)
}

func (m *Model) without(nodes []*fit.Node) *fit.Plan {
	plan := fit.NewPlan(m.snapshot.Cluster)
	for _, n := range nodes {
		plan.Lose(n)
	}
	return plan
}

func recreation(pod *fit.Pod) fit.Request {
	return fit.Request{
		Pod:     pod,
		Purpose: fit.Recreate,
	}
}

func recreations(pods []*fit.Pod) []fit.Request {
	var requests []fit.Request
	for _, pod := range pods {
		requests = append(requests, recreation(pod))
	}
	return requests
}

// place schedules pods in their order.
func (m *Model) place(lost []*fit.Node, pods []*fit.Pod) map[*fit.Pod]query.PodFit {
	return m.without(lost).PlaceAll(recreations(pods))
}

// contested finds the pods whose result depends on the order, which no one can predict. It lets those that have lost
// go first, until no other pod loses.
func (m *Model) contested(lost []*fit.Node, pods []*fit.Pod, first map[*fit.Pod]query.PodFit) map[*fit.Pod]bool {
	contested := map[*fit.Pod]bool{}
	alone := m.without(lost)
	for _, pod := range pods {
		if first[pod].Node == "" {
			n, _ := alone.Search(recreation(pod)).Best()
			contested[pod] = n != nil
		}
	}

	// The first order starts with the large pods, which is the lucky one.
	placeable := slices.DeleteFunc(slices.Clone(pods), func(pod *fit.Pod) bool { return first[pod].Node == "" })
	for _, other := range fit.Orders(recreations(placeable), 0)[1:] {
		for pod, row := range m.without(lost).PlaceAll(other) {
			contested[pod] = contested[pod] || row.Node == ""
		}
	}

	order := slices.Clone(pods)
	more := slices.ContainsFunc(pods, func(pod *fit.Pod) bool { return contested[pod] })
	for i := 0; more && i < maxOrders; i++ {
		slices.SortStableFunc(order, func(a, b *fit.Pod) int {
			return cmp.Or(cmp.Compare(b.Priority, a.Priority), ordering.TrueFirst(contested[a], contested[b]))
		})

		more = false
		for pod, row := range m.place(lost, order) {
			if row.Node == "" && first[pod].Node != "" && !contested[pod] {
				contested[pod] = true
				more = true
			}
		}
	}

	// Without an end, no place is certain.
	for _, pod := range pods {
		contested[pod] = contested[pod] || more && first[pod].Node != ""
	}
	return contested
}
