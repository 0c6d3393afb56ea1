package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func serviceStop() Kind {
	return Kind{
		Name:        "service-stop",
		Help:        "Stops the instance's systemd service and starts it at the end. For instances that run directly on a host.",
		Family:      Process,
		Symptom:     LostConnections,
		Needs:       "service-stop",
		OutsidePods: true,
		Ending:      Guarded,
		Ends:        EndsServer,
		graceful:    true,
		MaxDuration: MaxDuration,
		Params:      []Param{riskParam()},
		plan:        planServiceStop,
	}
}

func planServiceStop(*params) build {
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		unit, err := serviceOf(t.Instance)
		if err != nil {
			return nil, err
		}
		return []change.Change{
			{Class: change.Service, Service: &change.ServiceStop{Unit: unit, Group: t.Instance.Cgroup.Path, Deadline: deadline}},
		}, nil
	}
}

// criticalServices lists the services that a node needs to run or to be reachable for repair. The services of
// systemd and Mooring are recognized by prefix instead.
var criticalServices = []string{
	"kubelet", "containerd", "docker", "cri-docker", "crio", "k3s", "k3s-agent", "rke2-server", "rke2-agent", "k0scontroller", "k0sworker",
	"ssh", "sshd", "dbus", "dbus-broker", "NetworkManager", "networking",
}

// serviceOf derives an instance's systemd unit from its cgroup. systemd names a service's cgroup after
// the unit, and all its ancestors are slices.
func serviceOf(in state.Instance) (string, error) {
	if in.PodUID != "" {
		return "", fmt.Errorf("instance %q runs in a pod, not as a systemd service: use container-kill or start-denied", in.ID)
	}

	parts := strings.Split(strings.TrimPrefix(in.Cgroup.Path, "/"), "/")
	unit := parts[len(parts)-1]
	name, ok := strings.CutSuffix(unit, ".service")
	for _, above := range parts[:len(parts)-1] {
		ok = ok && strings.HasSuffix(above, ".slice")
	}
	if !ok || name == "" || parts[0] != "system.slice" {
		return "", fmt.Errorf("instance %q is not a systemd service: its cgroup is %q, not /system.slice/NAME.service", in.ID,
			in.Cgroup.Path)
	}

	// Ignore the instance name of a template unit.
	base, _, _ := strings.Cut(name, "@")
	if slices.Contains(criticalServices, base) || strings.HasPrefix(base, "systemd-") || strings.HasPrefix(base, "mooring") {
		return "", fmt.Errorf("cannot stop %s, the service of instance %q: the node depends on it", unit, in.ID)
	}
	return unit, nil
}
