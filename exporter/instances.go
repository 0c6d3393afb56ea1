package exporter

import (
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// instances exports the instances that were discovered on the node.
func instances() family {
	var (
		count = gauge("mooring_instances",
			"Database instances discovered on this node. Absent for an engine and source without instances.",
			"engine", "source")
		unknown = gauge("mooring_unknown_listeners",
			"Listening processes that match no known engine and are ignored.")
		info = gauge("mooring_instance_info",
			"Always 1. Attributes of the instance. cgroup_version is the hierarchy that limits it. cluster, role and policy come from its DatabasePolicy and are empty without one.",
			instanceLabels("db_system_name", "source", "cgroup_version", "cluster", "role", "policy")...)
		readable = gauge("mooring_instance_read_success",
			"1 if the agent read the instance's cgroup in the last tick. 0 after a failure or if the cgroup is shared; the CPU, memory, NUMA and cpuset series are then absent.",
			instanceLabels()...)
		unresolved = gauge("mooring_unresolved",
			"Discovered or declared instances that the agent could not identify exactly and does not manage. See mooringctl status for the reasons.")
		shared = gauge("mooring_instance_cgroup_shared",
			"1 if the instance shares its cgroup with other processes. The agent does not modify a shared cgroup.",
			instanceLabels()...)
		found = gauge("mooring_declared_instance_found",
			"1 if the agent found the server of a pod declared by a DatabasePolicy. 0 if the pod is running but no server listens: it has exited, is restarting or is initializing. Absent if the pod is not running or is being deleted.",
			instanceLabels("db_system_name", "policy")...)
	)
	type group struct{ engine, source string }
	return family{
		name:    "instances",
		metrics: []*metric{count, unknown, unresolved, info, readable, shared, found},
		collect: func(s *scrape) {
			groups := make(map[group]int)
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				groups[group{string(in.Engine), in.Source}]++
				var d state.Declared
				if in.Declared != nil {
					d = *in.Declared
				}

				s.set(info, 1, labelValues(&in.Instance,
					string(in.Engine), in.Source, strconv.Itoa(in.Cgroup.Version), d.Cluster, d.Role, d.Policy)...)
				s.set(readable, boolean(wasRead(in)), labelValues(&in.Instance)...)
				s.set(shared, boolean(in.Cgroup.Shared != ""), labelValues(&in.Instance)...)
				if in.Declared != nil {
					s.set(found, 1, labelValues(&in.Instance, string(in.Engine), d.Policy)...)
				}
			}

			for i := range s.snap.Missing {
				d := &s.snap.Missing[i]
				s.set(found, 0, labelValues(placeholderInstance(d), string(d.Engine), d.Policy)...)
			}

			for g, n := range groups {
				s.set(count, float64(n), g.engine, g.source)
			}

			s.set(unknown, float64(s.snap.UnknownListeners))
			s.set(unresolved, float64(len(s.snap.Unresolved)))
		},
	}
}

// placeholderInstance returns a placeholder instance for a declared pod without a server, so that its series keeps
// the same labels. If the container is unknown, the ID names only the pod.
func placeholderInstance(d *state.Declared) *state.Instance {
	id := d.Namespace + "/" + d.Pod
	if d.Container != "" {
		id += "/" + d.Container
	}
	return &state.Instance{ID: id, Namespace: d.Namespace, Pod: d.Pod, Container: d.Container}
}
