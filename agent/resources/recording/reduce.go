package recording

import (
	"math"
	"reflect"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
)

// Finer digits are noise, which does not compress. Counters are cumulative, so the errors do not add up.
const (
	durationUnit  = 10 * time.Microsecond
	timeUnit      = time.Millisecond
	podMemoryUnit = 64 << 10
)

// reduce removes what a replay derives, what describes the machine, and what only metrics show.
func reduce(ticks []Tick) {
	for i := range ticks {
		s := &ticks[i].Snapshot
		*s = state.Snapshot{
			Time: s.Time, Instances: s.Instances, Missing: s.Missing, Faults: s.Faults, LimitsWriter: s.LimitsWriter,
			Probe: state.Probe{Mode: s.Probe.Mode, Lost: s.Probe.Lost}, Machine: reduceMachine(s.Machine),
		}
		for j := range s.Instances {
			reduceInstance(&s.Instances[j])
		}
		if step := ticks[i].Step; step != nil {
			reduceStep(step)
		}
	}
	roundTimes(reflect.ValueOf(ticks))
}

func reduceMachine(m *state.Machine) *state.Machine {
	if m == nil || m.Conntrack == nil {
		return nil
	}
	return &state.Machine{Conntrack: m.Conntrack}
}

func reduceInstance(in *state.InstanceStatus) {
	in.Interval = state.Interval{}
	in.Changes = nil
	in.Diagnosis = nil
	in.Autoscale = nil
	in.Advice = nil
	in.PIDs = nil
	in.Cgroup.Paths = nil
	in.Disk = ""
	in.RuntimeSpec = nil
	in.WeeklyMillicores = nil
	if in.Err != "" {
		in.Err = "cannot read the instance" // the original has paths
	}

	if s := in.Isolation; s != nil {
		s.Neighbors = nil
		s.Causes = nil
		s.Unenforced = nil
	}
	if s := in.Sessions; s != nil {
		s.Load = nil
		s.Totals = nil
		s.LoadPeriod = 0 // sums of Sampled
	}

	reduceOperations(in.Operations)
	for _, u := range []*state.Usage{in.Usage, in.UsageBefore} {
		if u != nil {
			reduceOperations(u.IO)
		}
	}
}

func reduceOperations(all []state.Operation) {
	for i := range all {
		o := &all[i]
		o.Classic = nil
		o.FirstByte = state.Distribution{}
		o.Exemplars = nil
		o.RequestBytes = 0
		o.ResponseBytes = 0
	}
}

func reduceStep(s *Step) {
	s.Time = time.Time{}
	for _, p := range s.Pods {
		p.Interval = state.Interval{}
		p.Devices = nil
		p.RoundTrip = 0
		p.AtMemoryLimit = false
		p.Disturbed = false
	}

	for _, usage := range s.Node.PodUsage[state.SharedCPU] {
		usage[neighbor.Meter{}] = math.Round(usage[neighbor.Meter{}])
	}

	for _, byPod := range []map[string]float64{s.Node.PodMemory.Used, s.Node.PodMemory.Cached} {
		for uid, bytes := range byPod {
			byPod[uid] = podMemoryUnit * math.Round(bytes/podMemoryUnit)
		}
	}
}

// roundTimes skips maps, whose elements cannot be set.
func roundTimes(v reflect.Value) {
	switch kind := kindOf(v); {
	case v.Type() == reflect.TypeFor[time.Duration]():
		v.SetInt(int64(time.Duration(v.Int()).Round(durationUnit)))
	case kind == kindTime:
		v.Set(reflect.ValueOf(v.Interface().(time.Time).Round(timeUnit)))
	case kind == kindStruct:
		for i := range v.NumField() {
			roundTimes(v.Field(i))
		}
	case kind == kindList:
		for _, e := range elementsOf(v) {
			roundTimes(e.value)
		}
	}
}
