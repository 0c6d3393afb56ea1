// Package outline says which changes of an agent's status cannot wait. It omits measurements, which change constantly;
// TestEveryFieldChangesTheOutline lists the omitted fields.
package outline

import (
	"hash/maphash"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Outline has hashes that are comparable within one process.
type Outline struct {
	// Urgent changes when the agent must send its status immediately, instead of at the next interval.
	Urgent uint64
	// Node and Faults change when the controller must reconcile. Faults are separate, because each hit changes them and
	// fewer reconcilers depend on them.
	Node, Faults uint64
}

var seed = maphash.MakeSeed()

// An effect is the hashes that a field is a part of.
type effect []*maphash.Hash

func add[T comparable](e effect, values ...T) {
	for _, h := range e {
		maphash.WriteComparable(h, len(values))
		for _, v := range values {
			maphash.WriteComparable(h, v)
		}
	}
}

// effects says what the change of a field does.
type effects struct{ sends, reconciles, both effect }

// Of returns the outline of a status.
func Of(r *agentpb.StatusReply) Outline {
	var urgent, node, faults maphash.Hash
	urgent.SetSeed(seed)
	node.SetSeed(seed)
	faults.SetSeed(seed)

	ofFaults := effects{effect{&urgent}, effect{&faults}, effect{&urgent, &faults}}
	faulted := map[string]bool{}
	for _, f := range r.GetFaults() {
		ofFaults.fault(f)
		if f.GetPhase() != "ended" {
			faulted[f.GetInstance()] = true
		}
	}

	e := effects{effect{&urgent}, effect{&node}, effect{&urgent, &node}}
	e.node(r)
	for _, in := range r.GetInstances() {
		e.instance(in)
		e.size(in)
		e.replication(in)
		e.health(in, faulted[in.GetId()])
		e.isolation(in.GetIsolation())
	}

	return Outline{Urgent: urgent.Sum64(), Node: node.Sum64(), Faults: faults.Sum64()}
}

func (e effects) fault(f *agentpb.Fault) {
	add(e.both, f.GetUid(), f.GetPhase(), f.GetReason(), f.GetError())
	add(e.both, f.GetResidue()...)
	add(e.both, f.GetVerified(), f.GetHits() > 0)
	add(e.reconciles, int64(f.GetHits()), f.GetDeadline().GetSeconds(), f.GetEnded().GetSeconds())
}

// node includes the policy's digest, which stands for all declarations.
func (e effects) node(r *agentpb.StatusReply) {
	add(e.both, r.GetPolicyDigest(), r.GetLimitsWriter(), r.GetIsolationPool())
	add(e.both, r.GetUnresolved()...)
	add(e.sends, r.GetJournal())
	add(e.reconciles, r.GetVersion())

	for _, c := range r.GetCapabilities() {
		add(e.both, c.GetName(), c.GetDetail())
		add(e.both, c.GetOk())
	}
}

func (e effects) instance(in *agentpb.Instance) {
	add(e.both, in.GetId(), in.GetPodUid(), in.GetShared(), in.GetPolicy(), in.GetRole(), in.GetCluster())
	add(e.sends, in.GetContainerId(), in.GetEngine(), in.GetCgroup())
	add(e.reconciles, in.GetContainer())

	add(e.both, in.GetNuma(), in.GetNumaNodes(), in.GetPlacementError(), in.GetCores(), in.GetCoresError())
	add(e.both, in.NumaNode != nil)
	add(e.both, in.GetNumaNode())
}

// size has the values that a resize waits to read back.
func (e effects) size(in *agentpb.Instance) {
	r := in.GetResources()
	add(e.both, r.GetCpuMillicores(), r.GetUsableMillicores(), r.GetMemoryLimitBytes())
	add(e.both, in.GetCacheProblem())
	add(e.sends, r.GetCpus(), r.GetMemoryNodes())

	// Only growth is urgent.
	add(e.both, max(in.GetAutoscale().GetCpu().GetWanted(), r.GetCpuMillicores()))
	add(e.both, max(in.GetAutoscale().GetMemory().GetWanted(), r.GetMemoryLimitBytes()))
}

// replication has what admission counts copies and voters by.
func (e effects) replication(in *agentpb.Instance) {
	a := in.GetActive()
	add(e.both, a.GetCopy(), in.GetConfigured().GetRole())
	add(e.both, a.GetVotes(), in.GetBackupRunning())
	add(e.both, a.GetVoters(), in.GetConfigured().GetNeeded())
	add(e.sends, a != nil, in.GetConfigured() != nil && in.GetConfigured().Needed != nil)
	add(e.reconciles, a.GetRole(), a.GetReplication().GetUpstream(), a.GetReplication().GetGroup())
	add(e.reconciles, a.GetReadOnly())

	d := a.GetDurability()
	add(e.both, d != nil, d.GetListed(), d.GetAcknowledges())
	add(e.both, d.GetRule())
	add(e.both, d.GetNeeded())
	add(e.reconciles, d.GetLog())

	for _, s := range d.GetStandbys() {
		add(e.both, s.GetName(), s.GetHost())
		add(e.both, s.GetPort())
		add(e.both, s.GetAcknowledges(), s.GetBehind())
		add(e.sends, s.GetConfirmed())
	}
}

func (e effects) health(in *agentpb.Instance, faulted bool) {
	add(e.sends, in.GetError() != "")
	add(e.reconciles, in.GetError())

	// A rejected login changes neither the role nor whether the server is up.
	a := in.GetActive()
	answered := a != nil && a.Up != nil
	add(e.reconciles, answered, a.GetUp())
	add(e.reconciles, a.Failure())
	add(e.reconciles, len(a.GetProbes()))

	// When a fault ends and its instance is still unhealthy, the liveness check must run.
	unhealthy := answered && !a.GetUp() || in.GetError() != "" || in.GetShared() != ""
	add(e.reconciles, unhealthy && faulted)

	d := in.GetDiagnosis()
	add(e.reconciles, d != nil)
	add(e.reconciles, d.GetLeading(), d.GetVerdict().GetValue(), d.GetVerdict().GetBasis())
	add(e.reconciles, d.GetSilenced()...)

	for _, f := range d.GetFindings() {
		add(e.reconciles, f.GetKind(), f.GetSeverity(), f.GetTitle())
		add(e.reconciles, f.GetUntil().GetSeconds(), f.GetRecovered().GetSeconds())
	}
}

func (e effects) isolation(is *agentpb.Isolation) {
	add(e.both, is.GetGrade())
	add(e.both, is.GetUnenforced()...)
	add(e.sends, is.GetCapped())

	for _, l := range is.GetLimits() {
		add(e.both, l.GetName())
		add(e.both, l.GetPerSecond())
		add(e.both, l.GetApplied())
	}

	for _, n := range is.GetNeighbors() {
		add(e.both, n.GetSince().GetSeconds(), n.GetUntil().GetSeconds())
		add(e.both, n.GetCapped(), n.GetSuspected())
		add(e.sends, n.GetResource(), n.GetPod(), n.GetEvidence(), n.GetAction())
	}
}
