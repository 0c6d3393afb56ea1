package measure

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxSteps limits the steps read from a reply. A correct agent returns fewer.
const maxSteps = 4096

// Steps converts an agent's history of an instance to measurements.
func Steps(h *agentpb.HistoryReply) []Measured {
	var all []Measured
	for _, s := range h.GetSteps()[:min(maxSteps, len(h.GetSteps()))] {
		m := Measured{Start: s.GetStart().AsTime(), Step: stepOf(s, h.GetEngine())}

		role := roleAt(h.GetRoles(), m.Start.Add(m.Length()))
		m.LagUnknown = s.Replication == nil && role != nil && role.GetRole() != state.RolePrimary

		all = append(all, m)
	}
	return all
}

// roleAt returns what the active probe had last found at a time, or nil if it had no result yet.
func roleAt(roles []*agentpb.RoleStep, at time.Time) *agentpb.RoleStep {
	for _, role := range slices.Backward(roles) {
		if !role.GetSince().AsTime().After(at) {
			return role
		}
	}
	return nil
}

// stepOf converts an agent's counters to rates, and omits metrics that were not measured.
func stepOf(s *agentpb.HistoryStep, engine string) Step {
	length := s.GetLength().AsDuration().Seconds()
	f := Figures{}
	unknown := ""
	if s.GetStatements() && length > 0 {
		errors := Errors

		unknown = whyErrorsUnknown(s, engine)
		if unknown != "" {
			errors = ErrorsSeen
		}

		f[Rate] = float64(s.GetCalls()) / length
		f[errors] = float64(s.GetErrors()) / length
		f[Connections] = float64(s.GetConnections())
		if s.OldestRunning != nil {
			f[OldestRunning] = s.GetOldestRunning().AsDuration().Seconds()
		}
		if t := s.GetTimeSplit(); t != nil {
			split := t.State()
			for _, class := range state.WaitClasses() {
				f[Load+Figure(class)] = split.Of(class).Seconds() / length
			}
			f[DiskReads] = float64(split.DiskReadBytes) / length
			f[Abandoned] = float64(s.GetAbandoned()) / length
		}
		if s.GetCalls() > 0 {
			f[P50] = s.GetP50().AsDuration().Seconds()
			f[P99] = s.GetP99().AsDuration().Seconds()
		}
	}
	if s.CpuUsed != nil && length > 0 {
		f[CPU] = s.GetCpuUsed().AsDuration().Seconds() / length
	}
	if s.MemoryInUseBytes != nil {
		f[MemoryInUse] = float64(s.GetMemoryInUseBytes())
	}
	if s.Replication != nil {
		f[Lag] = s.GetReplication().GetDelay().AsDuration().Seconds()
	}
	for name, d := range bounded(s.GetWaits()) {
		if length > 0 {
			f[Waiting+Figure(name)] = d.AsDuration().Seconds() / length
		}
	}
	step := Step{
		Seconds: length, Figures: f, Restarts: int(s.GetRestarts()), OOMKills: int(s.GetOomKills()),
		Codes: bounded(s.GetErrorCodes()), ErrorsUnknown: unknown,
	}
	if t := s.GetLoad(); t != nil && f[OldestRunning] >= LongStatement {
		step.Elapsed = new(t.State())
	}
	return step
}

// bounded limits the number and length of the keys in a map from an agent.
func bounded[V any](all map[string]V) map[string]V {
	const (
		most    = 32
		longest = 64
	)
	out := map[string]V{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if len(name) <= longest && len(out) < most {
			out[name] = all[name]
		}
	}
	return out
}

// whyErrorsUnknown explains why a step has no error rate and how to fix that. It returns "" if the rate
// is known.
func whyErrorsUnknown(s *agentpb.HistoryStep, engine string) string {
	if s.GetCalls() == 0 {
		return ""
	}
	if s.GetUnread() == nil {
		return "errors are unknown because the agent did not report which requests it could read"
	}

	unread := state.Unread{Encrypted: s.GetUnread().GetEncrypted(), Compressed: s.GetUnread().GetCompressed()}
	unread.Paused = s.GetUnread().GetPaused()
	unread.Missed = s.GetUnread().GetMissed()
	if !unread.HidesErrors(s.GetCalls()) {
		return ""
	}

	var reasons []string
	for _, gap := range unread.Gaps(s.GetCalls(), state.Engine(engine)) {
		reasons = append(reasons, gap.String())
	}
	return strings.Join(reasons, "; ")
}
