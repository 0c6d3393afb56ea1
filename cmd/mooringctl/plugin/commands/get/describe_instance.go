package get

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// agentMetrics holds the metrics that the node's agent reports for an instance.
type agentMetrics struct {
	// CPUs and MemoryNodes are the instance's cpuset, in the kernel's list format.
	CPUs        string `json:"cpus,omitempty"`
	MemoryNodes string `json:"memoryNodes,omitempty"`
	// CPULimit (in cores) and MemoryLimit are the cgroup limits. They are nil if there is no limit.
	CPULimit    *float64 `json:"cpuLimit,omitempty"`
	MemoryLimit *float64 `json:"memoryLimitBytes,omitempty"`
	MemoryInUse *float64 `json:"memoryInUseBytes,omitempty"`
	// Local is the fraction of the instance's memory that is on its assigned NUMA nodes.
	Local *float64 `json:"localShare,omitempty"`
	// Faults lists all active faults, including those that no experiment started.
	Faults []activeFault `json:"faults"`
}

type activeFault struct {
	Kind string `json:"kind"`
	// Until is the deadline in Unix seconds.
	Until float64 `json:"until"`
}

func describeInstances(ctx context.Context, c *plugin.Client, s *plugin.Session, names []string) error {
	all, policies, err := listInstances(ctx, c, s, labels.Everything(), true)
	if err != nil {
		return err
	}
	all, err = selectByName(c, s, withUndeclared(ctx, c, s, all, policies, labels.Everything(), names), names)
	if len(all) == 0 {
		return err
	}
	for _, in := range all {
		var silent error

		in.Agent, silent = readAgentMetrics(ctx, c, s, in)
		if silent != nil {
			fmt.Fprintf(c.ErrOut, "cannot show agent measurements for %s: %v\n", in.Pod, silent)
		}
	}
	var v any = InstanceList{Items: all}
	if len(names) == 1 {
		v = all[0]
	}
	return errors.Join(c.Print(v, func() error {
		for i, in := range all {
			if i > 0 {
				fmt.Fprintln(c.Out)
			}
			describeInstance(c, in)
		}
		return printAutoscale(c, all)
	}), err)
}

func describeInstance(c *plugin.Client, in *instance) {
	line := func(about, format string, args ...any) {
		fmt.Fprintf(c.Out, "%-11s%s\n", about, screen.OneLine(fmt.Sprintf(format, args...)))
	}
	dash := func(s string) string { return cmp.Or(s, "-") }
	line("instance", "%s in namespace %s, container %s", in.Pod, in.Namespace, dash(in.Container))
	line("policy", "%s (%s)", cmp.Or(in.Policy, "none"), in.Engine)
	if in.Database != "" {
		line("database", "%s, shard %s", in.Database, cmp.Or(in.Shard, "unknown"))
	}

	line("cluster", "%s, role %s", dash(in.Cluster), cmp.Or(in.Role, "unknown"))
	line("ready", "%s", strings.TrimSuffix(in.state()+", "+in.Message, ", "))
	line("health", "%s%s", cmp.Or(in.Health, "unknown"), screen.Prefixed(": ", in.Finding))
	line("placement", "node %s, NUMA node %s", dash(in.Node), in.numa())
	line("limits", "CPU %s, memory %s", dash(screen.Quantity(in.CPU)), dash(screen.MemoryQuantity(in.Memory)))
	for _, x := range in.Operations {
		line("operation", "%s (%s): %s%s", x.Does, x.Object, strings.ToLower(x.State), screen.EndsSuffix(c.Now(), x.Until))
	}

	m := in.Agent
	if m == nil {
		return
	}

	place := fmt.Sprintf("CPUs %s, memory of NUMA nodes %s", dash(m.CPUs), dash(m.MemoryNodes))
	if m.Local != nil {
		place += fmt.Sprintf(" (%.0f%% of memory is local)", 100**m.Local)
	}

	line("kernel", "%s", place)
	line("", "CPU limit %s, memory limit %s, in use %s", screen.Cores(m.CPULimit), screen.Bytes(m.MemoryLimit), screen.Bytes(m.MemoryInUse))
	for _, x := range m.Faults {
		line("fault", "%s is active until %s", x.Kind, time.Unix(int64(x.Until), 0).Local().Format(time.TimeOnly))
	}
}

// readAgentMetrics reads the metrics of an instance from the agent on its node.
func readAgentMetrics(ctx context.Context, c *plugin.Client, s *plugin.Session, in *instance) (*agentMetrics, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	agent, err := system.AgentOn(ctx, c, s, in.Node)
	if err != nil {
		return nil, err
	}

	f, err := system.ReadMetrics(ctx, c, s, agent, "mooring_snapshot_", "mooring_fault_", "mooring_instance_info",
		"mooring_instance_cpu", "mooring_instance_memory_", "mooring_instance_numa_local_")
	if err != nil {
		return nil, err
	}
	if stale, _ := f.Value("mooring_snapshot_stale"); stale > 0 {
		return nil, plugin.Failf("the data of agent %s is stale; check its CPU usage and log", agent.Name)
	}
	if len(seriesOf(f, "mooring_instance_info", in)) == 0 {
		return nil, plugin.Failf("agent %s has not discovered this instance", agent.Name)
	}

	m := &agentMetrics{
		CPULimit:    gauge(f, "mooring_instance_cpu_limit_cores", in),
		MemoryLimit: gauge(f, "mooring_instance_memory_limit_bytes", in),
		MemoryInUse: gauge(f, "mooring_instance_memory_in_use_bytes", in),
		Local:       gauge(f, "mooring_instance_numa_local_ratio", in),
		Faults:      []activeFault{},
	}
	for _, x := range seriesOf(f, "mooring_instance_cpuset_info", in) {
		m.CPUs = system.Label(x, "cpus")
		m.MemoryNodes = system.Label(x, "mems")
	}

	until := map[string]float64{}
	for _, x := range seriesOf(f, "mooring_fault_deadline_timestamp_seconds", in) {
		until[system.Label(x, "kind")] = x.GetGauge().GetValue()
	}

	for _, x := range seriesOf(f, "mooring_fault_active", in) {
		if kind := system.Label(x, "kind"); x.GetGauge().GetValue() > 0 {
			m.Faults = append(m.Faults, activeFault{Kind: kind, Until: until[kind]})
		}
	}
	return m, nil
}

// seriesOf returns the series of a metric family that belong to one instance.
func seriesOf(f system.Metrics, family string, in *instance) []*dto.Metric {
	var some []*dto.Metric
	for _, m := range f[family].GetMetric() {
		if system.Label(m, "namespace") == in.Namespace && system.Label(m, "pod") == in.Pod &&
			(in.Container == "" || system.Label(m, "container") == in.Container) {
			some = append(some, m)
		}
	}
	return some
}

// gauge returns the value of a gauge for one instance, or nil if the agent does not report it.
func gauge(f system.Metrics, family string, in *instance) *float64 {
	for _, m := range seriesOf(f, family, in) {
		return new(m.GetGauge().GetValue())
	}
	return nil
}
