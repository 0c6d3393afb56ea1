package diagnosis

import (
	"cmp"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// terminationOf returns the last exit of a server's container if that was in the period, or if the container has been
// down since. If the container is unknown, it takes the pod's latest exit. It omits the termination message, which can
// be a part of the log.
func terminationOf(x inventory.Server, spec question, p period) (last *query.Termination) {
	container := cmp.Or(x.Instance.GetContainer(), x.Container)
	wanted := spec.Type == v1alpha1.QueryDiagnose || spec.Type == v1alpha1.QueryPeriod
	for _, c := range x.Pod.Status.ContainerStatuses {
		exit := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
		if exit == nil || !wanted || container != "" && c.Name != container {
			continue
		}

		t := &query.Termination{
			Pod: x.Pod.Name, Container: c.Name, Time: exit.FinishedAt.Time, Reason: exit.Reason, ExitCode: exit.ExitCode,
			Restarts: c.RestartCount, State: "terminated", Previous: c.State.Terminated == nil,
		}
		relevant := spec.At == nil || !t.Time.After(p.until)
		if s := c.State.Running; s != nil {
			t.State = "running"
			relevant = relevant && (x.Instance == nil || !s.StartedAt.Time.Before(p.since))
		} else if s := c.State.Waiting; s != nil {
			t.State = cmp.Or(s.Reason, "waiting")
		}

		if relevant && (last == nil || t.Time.After(last.Time)) {
			last = t
		}
	}
	return last
}
