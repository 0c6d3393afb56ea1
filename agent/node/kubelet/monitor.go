package kubelet

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// APIServer reports what the API server last returned. pods.APIServer implements it.
type APIServer interface {
	Reachability() discovery.Reachability
}

// Monitor tracks the configuration of the node's kubelet. It is safe for concurrent use.
type Monitor struct {
	host  *host.Host
	log   *slog.Logger
	api   APIServer
	state atomic.Pointer[State]

	answer  lastAnswer
	newPass atomic.Bool
}

// NewMonitor returns a Monitor. api is nil outside Kubernetes.
func NewMonitor(h *host.Host, api APIServer, log *slog.Logger) *Monitor {
	return &Monitor{host: h, api: api, log: log}
}

// RefreshInterval is how often Refresh should run. The kubelet can restart with another CPU manager policy while the
// agent keeps running.
const RefreshInterval = time.Minute

// Refresh reads the kubelet settings that are not read before each pin. It keeps the previous values while the kubelet
// restarts.
func (mo *Monitor) Refresh() {
	mo.BeginPass()
	k := mo.State()
	k.driver = cgroupDriver(mo.host.CgroupRoot())
	switch m, err := mo.Assignments(); {
	case err != nil:
		k.PinDetail = "; unavailable for pods: " + err.Error()
	case m.seen:
		if k.Static != nil && *k.Static != m.Static {
			mo.log.Info("the kubelet's CPU manager policy changed", "component", "agent", "static", m.Static)
			k.Since = time.Now()
		}

		k.Static = &m.Static
		k.staticMemory = m.staticMemory
		k.Reserved = m.reserved
		k.PinDetail = ""
		if m.Static {
			k.PinDetail = "; pods are limited to CPUs " + m.Shared.Minus(m.reserved).String() +
				", the shared pool of the kubelet's static CPU manager"
		}
	}
	mo.state.Store(&k)
}

// State returns the result of the last Refresh.
func (mo *Monitor) State() State {
	if k := mo.state.Load(); k != nil {
		return *k
	}
	return State{}
}

// MinorVersion returns the kubelet's minor version, or 0 if it is unknown.
func (mo *Monitor) MinorVersion() (minor int) {
	if mo.api == nil {
		return 0
	}
	if _, err := fmt.Sscanf(mo.api.Reachability().Kubelet, "v1.%d", &minor); err != nil {
		return 0
	}
	return minor
}

// UsesSystemd reports whether the kubelet is known to use the systemd cgroup driver.
func (mo *Monitor) UsesSystemd() bool { return mo.State().driver == driverSystemd }

// InPod reports whether an instance runs in a pod, even if no policy declares it.
func (mo *Monitor) InPod(in *state.Instance) bool {
	return in.Source == "kubernetes" || mo.api != nil && discovery.InPod(in.Cgroup.Path)
}

// Values of LimitsWriter.
const (
	WriterKubelet = "kubelet"
	WriterAgent   = "agent"
)

// LimitsWriter returns the component that manages pod limits. It returns "" outside Kubernetes and until the API
// server has responded.
func (mo *Monitor) LimitsWriter() string {
	if mo.api == nil {
		return ""
	}
	switch serves := mo.api.Reachability().ServesResize; {
	case serves == nil:
		return ""
	case *serves && !tooOldToResize(mo.MinorVersion()):
		return WriterKubelet
	}
	return WriterAgent
}

// CheckPinLasts rejects a pin that the kubelet would overwrite within seconds.
func (mo *Monitor) CheckPinLasts(in *state.Instance) error {
	k := mo.State()
	k.minor = mo.MinorVersion()
	if o := k.cpusetOwner(); o.component == "the kubelet" && mo.InPod(in) {
		return reject.Refused(fmt.Errorf("pin %q: the kubelet manages the CPUs of pods: %s", in.ID, o.warning))
	}
	return nil
}

// Capabilities reports which component manages the limits and the cpusets of pods. runtimeMode is one of cri.Modes.
func (mo *Monitor) Capabilities(runtimeMode string) []state.Capability {
	if mo.api == nil {
		return nil
	}

	k := mo.State()
	r := mo.api.Reachability()
	k.resizes = r.ServesResize
	k.runtimeMode = runtimeMode
	k.minor = mo.MinorVersion()
	kubelet := "kubelet " + r.Kubelet
	if r.Kubelet == "" {
		kubelet = "the kubelet version is unknown: " + units.OneLine(r.KubeletErr)
	}

	return []state.Capability{
		k.limitsOwner().capability("limits-of-pods", "cgroup driver "+cmp.Or(k.driver, "unknown")+", "+kubelet),
		k.cpusetOwner().capability("places-of-pods", kubelet),
	}
}

// cgroupDriver detects the kubelet's cgroup driver from the name of the parent cgroup of all pods.
func cgroupDriver(root string) string {
	found := ""
	for name, driver := range map[string]string{"kubepods.slice": driverSystemd, "kubepods": driverCgroupfs} {
		for _, hierarchy := range []string{"", "unified", "memory"} {
			if _, err := os.Stat(filepath.Join(root, hierarchy, name)); err != nil {
				continue
			}
			if found != "" && found != driver {
				return "" // ambiguous: one of the cgroups is left over from an earlier kubelet
			}
			found = driver
		}
	}
	return found
}
