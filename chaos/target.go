package chaos

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// checkTarget rejects a target if the fault would miss it or would affect other workloads.
func (k Kind) checkTarget(t Target) error {
	in := t.Instance
	if in.Cgroup.Shared != "" {
		return fmt.Errorf("instance %q shares its cgroup %q (%s): run it in its own container or service", in.ID, in.Cgroup.Path,
			in.Cgroup.Shared)
	}

	switch k.Family {
	case Net:
		if err := checkNetTarget(in, t.Others); err != nil || !k.forStatement() {
			return err
		}
		return checkPlaintextClients(t)
	case IO:
		return checkIOTarget(in)
	case Process, Start, Clock, Node:
		return nil // each kind checks its own requirements
	case CPU, Memory, Threads, Disk, Connections, Locks:
		return nil // each kind checks Target.Controls and Target.Charge
	case Custom:
		return nil // the administrator is responsible for the command's scope
	}
	return fmt.Errorf("%s: fault family %q has no target check", k.Name, k.Family)
}

// checkMainProcess requires the PID and start time of the server's main process, which identify it uniquely.
func checkMainProcess(in state.Instance) error {
	// PID 1 is the node's init process, and kill(2) treats lower values as process groups.
	if in.MainPID <= 1 || in.MainStarted == 0 {
		return fmt.Errorf("the main process of instance %q is not identified: retry after the next discovery scan", in.ID)
	}
	return nil
}

// checkNetTarget requires traffic that is the instance's alone: its own network namespace, or its own sockets on the host.
func checkNetTarget(in state.Instance, others []state.Instance) error {
	if err := identifiesTraffic(in); err != nil || in.HostNetwork {
		return err
	}
	for _, o := range others {
		if o.ID != in.ID && o.NetNS == in.NetNS {
			return fmt.Errorf("instance %q shares its network namespace with instance %q, which a network fault would also affect: run them in separate pods", in.ID, o.ID)
		}
	}
	return nil
}

// checkIOTarget requires the cgroup ID and the device that the BPF programs match.
func checkIOTarget(in state.Instance) error {
	if in.Cgroup.ID == 0 {
		return fmt.Errorf("the cgroup ID of instance %q is unknown, so the kernel cannot identify its processes: retry after the next discovery scan", in.ID)
	}
	if in.DataDevice == (state.Device{}) {
		return fmt.Errorf("the data device of instance %q is unknown, so an I/O fault would affect all its files: check why discovery did not find its data directory", in.ID)
	}
	return nil
}

// checkFreezer requires a cgroup that can be frozen without affecting other processes.
func checkFreezer(t Target) error {
	in := t.Instance
	if t.Freezer.Path == "" {
		return fmt.Errorf("cannot freeze the cgroup of instance %q: this requires the cgroup v1 freezer controller, or cgroup v2 on Linux 5.2 or later", in.ID)
	}
	if t.Freezer.CgroupID == 0 {
		return fmt.Errorf("the cgroup ID of instance %q is unknown, so the rollback could thaw another cgroup with the same name: retry after the next discovery scan", in.ID)
	}
	if in.Cgroup.Version == 2 && t.Freezer.CgroupID != in.Cgroup.ID {
		return fmt.Errorf("the cgroup of instance %q was recreated after the instance was discovered: retry in a few seconds", in.ID)
	}

	// On cgroup v1, each controller has its own hierarchy. A freezer cgroup with a different path can
	// contain other processes.
	if own := in.Cgroup.Paths["freezer"]; in.Cgroup.Version == 1 && own != in.Cgroup.Path {
		return fmt.Errorf("instance %q is in freezer cgroup %q but is accounted in %q, so the fault could freeze other processes: run it in a container", in.ID, own, in.Cgroup.Path)
	}
	return nil
}
