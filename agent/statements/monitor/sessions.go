package monitor

import (
	"cmp"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/activity"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// NoteUnlisted is in the notes of an instance's sessions for a few ticks after the agent starts on a large node.
const NoteUnlisted = "sessions that were open before monitoring started are not counted yet: try again in a few seconds"

// sessionState is what a Monitor keeps to report sessions.
type sessionState struct {
	defaults  state.SessionsPolicy
	server    Server
	instances map[string]*instanceSessions
}

type instanceSessions struct {
	activity.Tracker
	// recorded has the transactions that already have a record, by connection.
	recorded map[uint64]uint64
	// These cache the results of backendPID.
	backends, silentBackends map[int]uint64
	needs                    needs
}

// ConfigureSessions sets the policy of instances that have none, and the active probe. Call it before Watch.
func (mo *Monitor) ConfigureSessions(defaults state.SessionsPolicy, server Server) {
	mo.activity.defaults = defaults
	mo.activity.server = server
}

// reportSessions adds the sessions to the instances whose counters have been read.
func (mo *Monitor) reportSessions(next *state.Snapshot, all probe.Sample) {
	kept := make(map[string]*instanceSessions, len(next.Instances))
	for i := range next.Instances {
		in := &next.Instances[i]
		own := mo.activity.instances[in.ID]
		if own == nil {
			own = &instanceSessions{}
		}

		kept[in.ID] = own
		if in.Statements == nil {
			continue
		}

		connections := listOrder(in.Engine, all.Activity[in.ID])
		sample := mo.sample(&in.Instance, connections, all.Running[in.ID])
		mo.recordLongTransactions(own, sample, connections)
		own.backends = mo.addBackendPIDs(in.Engine, own.backends, sample.Sessions, connections)
		silent, listed := all.Silent[in.ID]
		if silent > 0 {
			sample.Silent = silent
			sample.ListSilent = func(limit int) (list []activity.Session) {
				list, own.silentBackends = mo.silentSessions(&in.Instance, limit, own.silentBackends)
				return list
			}
		}

		sample.Load = in.Statements.Load
		in.Sessions = own.Update(sample, mo.activity.server)
		if !listed {
			in.Sessions.Notes = append(in.Sessions.Notes, NoteUnlisted)
		}

		in.Sessions.Logins = mo.records.recorder.TakeLogins(in.ID)
		mo.markUnknownPolicy(in)
		mo.reportAccess(in)
		matches, totals := mo.records.rules.take(in.ID)
		in.Sessions.Access = append(in.Sessions.Access, matches...)
		in.Sessions.Rules = totals
		in.Sessions.Notes = append(in.Sessions.Notes, mo.records.tags.notes(in.ID, sample.Time)...)
		mo.askServer(in, &own.needs, sample.Time)
		mo.readCatalog(&in.Instance, sample.Time)
	}
	mo.activity.instances = kept
}

// SilentSessions lists the silent sessions that a snapshot only counts, as far as its list has room. Any goroutine may
// call it.
func (mo *Monitor) SilentSessions(in *state.InstanceStatus) []activity.Session {
	s := in.Sessions
	room := min(s.Silent, s.Omitted, activity.MaxListed-len(s.List))
	if room <= 0 || mo.probe.timer == nil {
		return nil
	}
	list, _ := mo.silentSessions(&in.Instance, room, nil)
	return list
}

func (mo *Monitor) silentSessions(in *state.Instance, limit int, known map[int]uint64) ([]activity.Session, map[int]uint64) {
	connections := mo.probe.timer.Silent(in.ID)
	list := make([]activity.Session, min(limit, len(connections)))
	for i := range list {
		list[i] = mo.sessionOf(in, connections[i], "", map[uint64]digest.Known{})
	}
	return list, mo.addBackendPIDs(in.Engine, known, list, connections)
}

// listOrder sorts connections by age, and puts last those that may be idle. An idle Redis client holds nothing.
func listOrder(engine state.Engine, all []probe.Activity) []probe.Activity {
	if engine.Wire() == state.WireRedis {
		all = slices.DeleteFunc(all, func(a probe.Activity) bool { return a.Unreadable && !a.Running })
	}
	age := func(a probe.Activity) time.Duration {
		if !a.Running && a.Transaction == 0 {
			return -1
		}
		return max(a.Age, a.TransactionAge)
	}
	slices.SortFunc(all, func(a, b probe.Activity) int { return cmp.Or(cmp.Compare(age(b), age(a)), a.Client.Compare(b.Client)) })
	return all
}

// sample describes the connections of an instance, in the same order.
func (mo *Monitor) sample(in *state.Instance, all []probe.Activity, running []probe.RunningStatement) activity.Sample {
	p := mo.policyOf(in)
	out := activity.Sample{Time: time.Now(), Instance: in, Policy: mo.sessionsPolicyOf(in), NoText: p.NoText || p.DigestsOff}
	out.ApplicationAt = func(user string, client netip.AddrPort) string {
		return mo.records.recorder.ApplicationAt(in.ID, user, client)
	}
	out.Sessions = make([]activity.Session, 0, max(len(running), min(len(all), activity.MaxListed)))
	classes := make(map[uint64]state.WaitClass, len(running))
	texts := map[uint64]digest.Known{}
	for _, r := range running {
		classes[r.Connection] = state.TimeSplit(r.Waits).Largest()
	}

	for i, a := range all {
		if a.Unreadable {
			out.Unreadable++
		}
		if i < activity.MaxListed || a.Running || a.Transaction != 0 {
			out.Sessions = append(out.Sessions, mo.sessionOf(in, a, classes[a.Connection], texts))
		} else {
			out.Omitted++
		}
	}
	return out
}

// sessionOf describes a connection. texts caches the statements by hash.
func (mo *Monitor) sessionOf(in *state.Instance, a probe.Activity, class state.WaitClass,
	texts map[uint64]digest.Known) activity.Session {
	s := activity.Session{Session: mo.records.identity(in.ID, a.Connection, a.Client, a.Peer), Operation: a.Operation}
	s.State = state.SessionUnknown
	s.InFlight = a.Running
	s.Age = a.Age
	s.TransactionAge = a.TransactionAge
	if a.Running && a.Age >= activity.WaitingAfter {
		s.Class = class
	}
	if a.Running && addsLoad(in.Engine, a.Operation) || isWorking(in.Engine, s.Class) {
		s.State = state.SessionRunning
		s.Wait = string(s.Class)
	} else if a.Transaction != 0 {
		s.State = state.SessionIdleInTransaction
	}

	if a.Hash != 0 && !a.Unreadable {
		known, cached := texts[a.Hash]
		if !cached {
			known = mo.probe.digests.Describe(in.ID, mo.probe.timer.DigestOf(in.ID, a.Hash), a.Hash)
			texts[a.Hash] = known
		}
		s.Digest = known.Digest
		s.Text = known.Text
		if a.Running {
			s.Tags = mo.records.tags.of(in.ID, a.Hash, time.Now())
		}
	}
	return s
}

// identity returns who is behind a connection.
func (re *Records) identity(id string, connection uint64, client netip.AddrPort, peer probe.Peer) state.Session {
	s := re.recorder.Identity(id, connection, client)
	switch {
	case s.Client != "":
	case peer.Address.IsValid():
		s.Client = peer.Address.String()
	case peer.Local, re.probe.timer.SeesClients():
		s.Client = state.ClientLocal
	}
	return s
}

func (mo *Monitor) recordLongTransactions(own *instanceSessions, s activity.Sample, connections []probe.Activity) {
	if len(s.Sessions) == 0 {
		own.recorded = nil
		return
	}

	recorded := map[uint64]uint64{}
	for i, x := range s.Sessions {
		if a := connections[i]; s.Policy.LongTransaction > 0 && a.TransactionAge >= s.Policy.LongTransaction {
			recorded[a.Connection] = a.Transaction
			if own.recorded[a.Connection] != a.Transaction {
				mo.records.recorder.LongTransaction(s.Instance.ID, a.Connection, a.Client, x.Session)
			}
		}
	}
	own.recorded = recorded
}

// addBackendPIDs sets the IDs of PostgreSQL sessions. known is the result of the previous call.
func (mo *Monitor) addBackendPIDs(engine state.Engine, known map[int]uint64, sessions []activity.Session,
	connections []probe.Activity) map[int]uint64 {
	if engine != state.PostgreSQL || len(sessions) == 0 {
		return nil
	}

	backends := map[int]uint64{}
	for i := range min(len(sessions), activity.MaxListed) {
		pid := connections[i].PID
		id, ok := known[pid]
		if !ok {
			id = backendPID(mo.host.ProcRoot(), pid)
		}
		sessions[i].ID = id
		backends[pid] = id
	}
	return backends
}

var innermostPID = regexp.MustCompile(`\nNSpid:.*\t(\d+)\n`)

// backendPID returns the PID of a process inside its container, or 0 if it has exited.
func backendPID(procRoot string, pid int) (id uint64) {
	status, _ := os.ReadFile(filepath.Join(procRoot, strconv.Itoa(pid), "status"))
	if m := innermostPID.FindSubmatch(status); m != nil {
		id, _ = strconv.ParseUint(string(m[1]), 10, 32)
	}
	return id
}
