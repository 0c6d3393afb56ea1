package fleet

import (
	"encoding/binary"
	"hash"
	"hash/fnv"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// fingerprint hashes the status fields whose changes trigger a reconciliation. It omits measurements,
// which change constantly; TestEveryFieldChangesTheFingerprint lists the omitted fields. Faults have a
// separate hash, because each hit changes it and fewer reconcilers depend on it.
func fingerprint(r *agentpb.StatusReply) (node, faults uint64) {
	h, faultHash := sum{fnv.New64a()}, sum{fnv.New64a()}
	faulted := map[string]bool{}
	for _, f := range r.GetFaults() {
		faultHash.text(f.GetUid(), f.GetPhase(), f.GetReason(), f.GetError())
		faultHash.text(f.GetResidue()...)
		faultHash.number(boolToInt(f.GetVerified()), int64(f.GetHits()), f.GetDeadline().GetSeconds(), f.GetEnded().GetSeconds())
		if f.GetPhase() != "ended" {
			faulted[f.GetInstance()] = true
		}
	}
	h.text(r.GetPolicyDigest(), r.GetLimitsWriter(), r.GetVersion(), r.GetIsolationPool())
	for _, in := range r.GetInstances() {
		h.text(in.GetId(), in.GetPodUid(), in.GetContainer(), in.GetShared(), in.GetError(), in.GetPolicy(), in.GetNuma(), in.GetNumaNodes(), in.GetPlacementError(), in.GetCores(), in.GetCoresError(), in.GetRole(), in.GetCluster(), in.GetActive().GetRole())
		h.text(in.GetActive().GetReplication().GetUpstream(), in.GetActive().GetReplication().GetGroup())
		h.text(in.GetActive().GetCopy())
		h.number(boolToInt(in.GetActive().GetVotes()), int64(in.GetActive().GetVoters()), boolToInt(in.GetActive().GetReadOnly()))
		h.durability(in.GetActive().GetDurability())
		h.text(in.GetConfigured().GetRole())
		h.number(boolToInt(in.GetBackupRunning()), int64(in.GetConfigured().GetNeeded()))
		// A rejected login changes neither the role nor whether the server is up.
		h.text(in.GetActive().Failure())
		h.number(int64(len(in.GetActive().GetProbes())))
		h.isolation(in.GetIsolation())
		h.text(in.GetCacheProblem())
		h.number(boolToInt(in.GetDiagnosis() != nil))
		h.text(in.GetDiagnosis().GetLeading(), in.GetDiagnosis().GetVerdict().GetValue(), in.GetDiagnosis().GetVerdict().GetBasis())
		h.text(in.GetDiagnosis().GetSilenced()...)
		for _, f := range in.GetDiagnosis().GetFindings() {
			h.text(f.GetKind(), f.GetSeverity(), f.GetTitle())
			h.number(f.GetUntil().GetSeconds(), f.GetRecovered().GetSeconds())
		}
		node := int64(-1)
		if in.NumaNode != nil {
			node = int64(in.GetNumaNode())
		}
		up := int64(-1)
		if a := in.GetActive(); a != nil && a.Up != nil {
			up = boolToInt(a.GetUp())
		}
		h.number(node, up, in.GetResources().GetCpuMillicores(), in.GetResources().GetMemoryLimitBytes())
		h.number(in.GetResources().GetUsableMillicores())
		// Only growth is urgent.
		h.number(max(in.GetAutoscale().GetCpu().GetWanted(), in.GetResources().GetCpuMillicores()),
			max(in.GetAutoscale().GetMemory().GetWanted(), in.GetResources().GetMemoryLimitBytes()))
		// When a fault ends and its instance is still unhealthy, the liveness check must run.
		h.number(boolToInt((up == 0 || in.GetError() != "" || in.GetShared() != "") && faulted[in.GetId()]))
	}
	for _, c := range r.GetCapabilities() {
		h.text(c.GetName(), c.GetDetail())
		if c.GetOk() {
			h.number(1)
		}
	}
	h.text(r.GetUnresolved()...)
	return h.Sum64(), faultHash.Sum64()
}

func (s sum) durability(d *agentpb.Durability) {
	s.text(d.GetRule(), d.GetLog())
	s.number(boolToInt(d != nil), int64(d.GetNeeded()), boolToInt(d.GetListed()), boolToInt(d.GetAcknowledges()))
	for _, x := range d.GetStandbys() {
		s.text(x.GetName(), x.GetHost())
		s.number(int64(x.GetPort()), boolToInt(x.GetAcknowledges()), boolToInt(x.GetBehind()))
	}
}

func (s sum) isolation(is *agentpb.Isolation) {
	s.text(is.GetGrade())
	s.text(is.GetUnenforced()...)
	for _, l := range is.GetLimits() {
		s.text(l.GetName())
		s.number(l.GetPerSecond(), boolToInt(l.GetApplied()))
	}
	for _, n := range is.GetNeighbors() {
		s.number(n.GetSince().GetSeconds(), n.GetUntil().GetSeconds(), boolToInt(n.GetCapped()), boolToInt(n.GetSuspected()))
	}
}

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// sum is a hash that prefixes each string with its length, so that adjacent fields stay distinct.
type sum struct{ hash.Hash64 }

func (s sum) text(all ...string) {
	for _, t := range all {
		s.number(int64(len(t)))
		s.Write([]byte(t))
	}
}

func (s sum) number(all ...int64) {
	for _, n := range all {
		var b [8]byte
		binary.LittleEndian.PutUint64(b[:], uint64(n))
		s.Write(b[:])
	}
}
