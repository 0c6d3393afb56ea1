package discovery

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// ErrNotSynced is returned by Kubernetes.Synced until the pod informer has synced. Instances also
// returns it during that time if no pods are declared.
var ErrNotSynced = errors.New("pods of this node not received yet")

// Source yields the instances on this node now. Instances blocks for one scan
// and may be called from several goroutines.
type Source interface {
	Instances(ctx context.Context) (Result, error)
}

// Result is what one scan found. It belongs to the caller.
type Result struct {
	// Instances is sorted by ID.
	Instances []state.Instance
	// UnknownListeners is the number of processes that listen on a TCP port and are not a known engine.
	// The Kubernetes source leaves it 0.
	UnknownListeners int
	// Missing lists the declared pods that are running on this node, are not terminating, and have no
	// listening server. It is sorted by namespace and pod. Container is the expected container, or "" if
	// unknown. Only the Kubernetes source sets it, after its first sync.
	Missing []state.Declared
	// Unresolved has one message for each possible database that is not listed, with the reason. It is
	// sorted.
	Unresolved []string

	// containers names the pod of each container that runs a server, by container ID. Merge uses it.
	containers map[string]podContainer
	// gatewayTexts also applies to the gateways that only the standalone source finds.
	gatewayTexts []state.GatewayTexts
}

// Options configures a source. The zero value scans the local machine.
type Options struct {
	// ProcRoot is where the host's procfs is mounted; "" means /proc.
	ProcRoot string
	// CgroupRoot is the mount point of the cgroup file systems. The default is /sys/fs/cgroup. Cgroup v1
	// controllers are in its subdirectories. Cgroup v2 is in the directory itself or in "unified".
	CgroupRoot string
	// HostPID is a process in the host's network namespace; 0 means 1.
	HostPID int
	// KubepodsRoots lists the kubelet's possible cgroup roots in addition to "/", such as "/kubelet".
	KubepodsRoots []string
	// PeerLink returns the host-side interface index of the only veth in a process's network namespace,
	// or 0. The default queries the kernel, which needs CAP_SYS_ADMIN.
	PeerLink func(pid int) (int, error)
	// Guest reports whether a process is a helper that the agent temporarily placed in an instance's
	// cgroup. Scans ignore such processes. Guest may be nil.
	Guest func(pid int) bool
}

func (o Options) withDefaults() Options {
	if o.ProcRoot == "" {
		o.ProcRoot = "/proc"
	}
	if o.CgroupRoot == "" {
		o.CgroupRoot = "/sys/fs/cgroup"
	}
	if o.HostPID == 0 {
		o.HostPID = 1
	}

	if o.PeerLink == nil {
		o.PeerLink = peerLink(o.ProcRoot, o.HostPID)
	}
	if o.Guest == nil {
		o.Guest = func(int) bool { return false }
	}
	return o
}

// Merge combines the results of both sources without modifying them. If both list a cgroup, the
// Kubernetes result wins, even if the standalone source found more servers in it. A database does not hide a gateway.
func Merge(k8s, standalone Result) Result {
	type key struct {
		version int
		path    string
		gateway bool
	}
	taken := make(map[key]bool, len(k8s.Instances))
	out := Result{UnknownListeners: max(k8s.UnknownListeners, standalone.UnknownListeners), Missing: slices.Clone(k8s.Missing)}
	for _, in := range k8s.Instances {
		taken[key{in.Cgroup.Version, in.Cgroup.Path, in.Engine.Gateway()}] = true
		out.Instances = append(out.Instances, in)
	}

	for _, in := range standalone.Instances {
		if !taken[key{in.Cgroup.Version, in.Cgroup.Path, in.Engine.Gateway()}] {
			out.Instances = append(out.Instances, in)
		}
	}

	namePods(out.Instances, k8s.containers)
	addGatewayTexts(out.Instances, k8s.gatewayTexts)
	sortInstances(out.Instances)
	out.Unresolved = append(slices.Clone(k8s.Unresolved), standalone.Unresolved...)
	slices.Sort(out.Unresolved)
	out.Unresolved = slices.Compact(out.Unresolved)
	return out
}

func sortInstances(in []state.Instance) {
	slices.SortFunc(in, func(a, b state.Instance) int { return strings.Compare(a.ID, b.ID) })
}
