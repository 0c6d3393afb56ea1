package resize

import (
	"cmp"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Some operators delete a pod whose spec has changed. The controller then asks the agent to bypass a kubelet that could
// resize the pod. The kubelet compares the spec with its own checkpoint, not with the cgroup, so it keeps such limits
// until the spec changes (KEP-1287, "Actuating Resizes").

// specLimits returns the limits in the spec of a container, or nil if its pod is unknown.
func (ss *sizeStore) specLimits(podUID, container string) *cgroup.Amount {
	if ss.pods == nil {
		return nil
	}
	for _, pod := range ss.pods() {
		if pod.UID == podUID {
			millicores, bytes := pod.Limits(container)
			return &cgroup.Amount{CPUMillicores: millicores, MemoryBytes: bytes}
		}
	}
	return nil
}

// podExists reports whether a pod is on the node. Its server can be down for long, for example after a reboot.
func (ss *sizeStore) podExists(uid string) bool { return ss.specLimits(uid, "") != nil }

// bypassedSpec returns savedSize.Spec for a request. It is nil unless the request bypasses a kubelet.
func (ss *sizeStore) bypassedSpec(in *state.Instance, o Options) (*cgroup.Amount, error) {
	if !o.BypassKubelet || ss.kubelet.LimitsWriter() == kubelet.WriterAgent {
		return nil, nil
	}
	spec := ss.specLimits(in.PodUID, in.Container)
	if spec == nil {
		return nil, reject.Later(fmt.Errorf("resize %q: the agent has not read its pod yet: try again", in.ID))
	}
	return spec, nil
}

// enforces reports whether the agent writes the limits of a saved size, which may be nil for a pod without one.
func (ss *sizeStore) enforces(s *savedSize) bool {
	return s != nil && (s.Service != "" || s.Spec != nil) || ss.kubelet.LimitsWriter() == kubelet.WriterAgent
}

// followSpecs drops each limit that has changed in its pod's spec. It also keeps the sizes of a kubelet that has been
// upgraded to resize pods, because no spec has them. It reports whether anything has changed.
func (ss *sizeStore) followSpecs() (changed bool) {
	// A kubelet of unknown version may be older than its API server.
	upgraded := ss.kubelet.LimitsWriter() == kubelet.WriterKubelet && ss.kubelet.MinorVersion() > 0
	for i := range ss.all {
		s := &ss.all[i]
		if s.Spec == nil && !upgraded {
			continue
		}

		spec := ss.specLimits(s.PodUID, s.Container)
		if spec == nil || s.Spec != nil && *spec == *s.Spec {
			continue
		}

		was := cmp.Or(s.Spec, spec)
		if spec.CPUMillicores != was.CPUMillicores {
			s.WasCPU = spec.CPUMillicores
			s.CPUMillicores = nil
		}
		if spec.MemoryBytes != was.MemoryBytes {
			s.WasMemory = spec.MemoryBytes
			s.MemoryBytes = nil
			s.MemoryOwed = false
		}

		s.Spec = spec
		changed = true
	}
	return changed
}

// bypassEnded reports whether a container has the limits of its spec again. in is nil if the instance is absent.
func (s *savedSize) bypassEnded(in *state.InstanceStatus) bool {
	if s.Spec == nil || s.BurstPercent > 0 { // the burst must be cleared first
		return false
	}
	applied := in != nil && in.Cgroup.ID == s.CgroupID && !s.MemoryOwed
	return applied && s.matches(s.Spec.CPUMillicores, s.Spec.MemoryBytes)
}

// publishBypassed updates what BypassedPods returns. The caller holds the node lock.
func (ss *sizeStore) publishBypassed() {
	var uids []string
	for i := range ss.all {
		if ss.all[i].Spec != nil {
			uids = append(uids, ss.all[i].PodUID)
		}
	}
	ss.bypassed.Store(uids)
}

// BypassedPods returns the UIDs of the pods whose limits the agent keeps in place of the kubelet. It does not block.
func (m *Manager) BypassedPods() []string {
	uids, _ := m.resizer.sizes.bypassed.Load().([]string)
	return uids
}
