package discovery

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// declaredGateway is a pod whose policy names the executable of its gateway.
type declaredGateway struct {
	engine    state.Engine
	cgroupUID string
}

// gatewaysByExecutable returns the declared gateways that have their own executable.
func (k *Kubernetes) gatewaysByExecutable() map[string][]declaredGateway {
	all := map[string][]declaredGateway{}
	for _, d := range k.declarations() {
		if name := d.Gateway.Executable; name != "" {
			all[name] = append(all[name], declaredGateway{d.Engine, k.cgroupUIDOf(d)})
		}
	}
	return all
}

// declaredEngineOf returns the engine that a policy gives a process, or "". The name of an executable means nothing
// outside the declared pods, where it can be any tenant's program.
func (v *view) declaredEngineOf(pid int, declared []declaredGateway) state.Engine {
	if len(declared) == 0 {
		return ""
	}

	cgroup, err := safefile.ReadKernelFile(v.proc.path(pid, "cgroup"))
	if err != nil {
		return "" // the process has exited
	}

	for _, g := range declared {
		if inPod(string(cgroup), g.cgroupUID) {
			return g.engine
		}
	}
	return ""
}

// LimitGatewayTexts replaces what Merge reports in Instance.GatewayTexts. The caller must not modify the list.
func (k *Kubernetes) LimitGatewayTexts(all []state.GatewayTexts) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.texts = all
}

func (k *Kubernetes) gatewayTexts() []state.GatewayTexts {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.texts
}

func addGatewayTexts(instances []state.Instance, all []state.GatewayTexts) {
	for i := range instances {
		in := &instances[i]
		at := slices.IndexFunc(all, func(t state.GatewayTexts) bool { return t.Namespace == in.Namespace && t.Pod == in.Pod })
		if at >= 0 && in.Engine.Gateway() {
			in.GatewayTexts = &all[at]
		}
	}
}
