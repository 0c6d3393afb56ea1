package autoscale

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// The status is written at most once per statusPause. Measurements change constantly, so they alone cause a write only
// once per evidencePause.
const (
	statusPause   = 2 * time.Second
	evidencePause = 5 * time.Minute
)

func statusRows(clusters []*cluster, goals []*goal) map[*member]*v1alpha1.AutoscaleStatus {
	rows := map[*member]*v1alpha1.AutoscaleStatus{}
	for _, c := range clusters {
		for _, m := range c.members {
			rows[m] = &v1alpha1.AutoscaleStatus{Pod: m.Pod.Name}
		}
	}

	for _, g := range goals {
		row := rows[g.member]
		s := scalingStatus(g.dimension, g.current, g.Demand, g.obstacle)
		s.Warning = kube.Clip(g.warning)
		*pick(g.dimension, &row.CPU, &row.Memory) = s
	}
	return rows
}

func scalingStatus(unit dimension, current int64, d state.Demand, obstacle *kube.Rejection) *v1alpha1.ScalingStatus {
	s := &v1alpha1.ScalingStatus{
		Current: unit.quantity(current), Wanted: unit.quantity(d.Wanted),
		Reason: kube.Truncate(string(d.Reason), 64), Evidence: kube.Clip(d.Evidence),
	}
	if obstacle != nil {
		s.Obstacle = obstacle.Reason
		s.Message = kube.Clip(obstacle.Message)
	}
	return s
}

func (p *pass) writeStatus(
	ctx context.Context, byMember map[*member]*v1alpha1.AutoscaleStatus, sizes []v1alpha1.ClusterSize,
) error {
	var rows []v1alpha1.AutoscaleStatus
	for _, row := range byMember {
		rows = append(rows, *row)
	}

	slices.SortFunc(rows, func(a, b v1alpha1.AutoscaleStatus) int { return cmp.Compare(a.Pod, b.Pod) })
	for i := len(rows) - 1; i >= 0 && len(rows) > v1alpha1.MaxTargets; i-- {
		if !slices.ContainsFunc(resourcesOf(&rows[i]), suffers) { // the alert needs the others
			rows = slices.Delete(rows, i, i+1)
		}
	}

	rows = rows[:min(len(rows), v1alpha1.MaxTargets)]
	sameSizes := equality.Semantic.DeepEqual(p.policy.Status.Sizes, sizes)
	switch old, age := p.policy.Status.Autoscale, p.now().Sub(p.before.statusAt); {
	case sameSizes && (equality.Semantic.DeepEqual(old, rows) || outline(old) == outline(rows) && age < evidencePause):
		return nil
	case age < statusPause:
		p.requeue = statusPause
		return nil
	}

	after := p.policy.DeepCopy()
	after.Status.Autoscale = rows
	after.Status.Sizes = sizes
	if err := p.kube.WriteStatus(ctx, p.policy, after); err != nil {
		return err
	}

	p.after.statusAt = p.now()
	return nil
}

func resourcesOf(row *v1alpha1.AutoscaleStatus) []*v1alpha1.ScalingStatus {
	return []*v1alpha1.ScalingStatus{row.CPU, row.Memory, row.Volume, row.LogVolume}
}

// outline summarizes a status without its measurements.
func outline(rows []v1alpha1.AutoscaleStatus) string {
	var b strings.Builder
	for _, row := range rows {
		fmt.Fprintln(&b, row.Pod, row.VolumeFullAt == nil)
		for _, s := range resourcesOf(&row) {
			if s == nil {
				continue
			}

			fmt.Fprintln(&b, s.Current, s.Reason, s.Obstacle, s.Warning)
			if s.Reason != string(state.DemandLowUsage) {
				fmt.Fprintln(&b, s.Wanted)
			}
			if state.DemandReason(s.Reason).HidesSize() {
				fmt.Fprintln(&b, s.Evidence)
			}
			if s.Obstacle == obstacleResizing || s.Obstacle == obstacleExpanding {
				fmt.Fprintln(&b, s.Message)
			}
		}
	}
	return b.String()
}
