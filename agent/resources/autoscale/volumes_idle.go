package autoscale

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	idleInterval  = 5 * time.Second
	statfsTimeout = 2 * time.Second
)

// podVolume matches where the kubelet mounts a volume: the pod's UID, the plugin and the volume's name.
var podVolume = regexp.MustCompile(`/pods/([^/]+)/volumes/kubernetes\.io~([^/]+)/([^/]+)(?:/mount)?$`)

// ephemeralPlugins never mount a PersistentVolume.
var ephemeralPlugins = []string{"configmap", "downward-api", "empty-dir", "projected", "secret"}

// IdleVolumes measures the volumes of autoscaled pods in which no server runs, because a full volume stops a server.
// It keeps no file open, which would prevent an unmount.
type IdleVolumes struct {
	host  *host.Host
	files safefile.Files
	// devices has the device of each pod's data directory, by UID.
	devices  map[string]string
	measured time.Time
	result   atomic.Pointer[[]*agentpb.IdleVolume]
}

// NewIdleVolumes returns an IdleVolumes without measurements.
func NewIdleVolumes(h *host.Host) *IdleVolumes { return &IdleVolumes{host: h} }

// All returns the last measurements. It is safe for concurrent use.
func (v *IdleVolumes) All() []*agentpb.IdleVolume {
	return *cmp.Or(v.result.Load(), new([]*agentpb.IdleVolume))
}

// Measure updates the measurements. It can wait for a file system, so it must not run in the tick.
func (v *IdleVolumes) Measure(_ context.Context, snap *state.Snapshot) {
	known := v.devices
	v.devices = map[string]string{}
	for i := range snap.Instances {
		if in := &snap.Instances[i]; in.Autoscale != nil {
			v.devices[in.PodUID] = known[in.PodUID]
			if known[in.PodUID] == "" {
				v.devices[in.PodUID] = v.deviceOf(in)
			}
		}
	}

	for _, d := range snap.Missing {
		v.devices[d.PodUID] = known[d.PodUID]
	}
	if snap.Time.Sub(v.measured) < idleInterval {
		return
	}

	var all []*agentpb.IdleVolume
	for _, d := range snap.Missing {
		if autoscaled(&d) {
			all = append(all, v.measurePod(d.PodUID)...)
		}
	}

	v.measured = snap.Time
	v.result.Store(&all)
}

func (v *IdleVolumes) deviceOf(in *state.InstanceStatus) string {
	for _, d := range surveyOf(in).Directories {
		if d.Name != dataDirectory {
			continue
		}
		if st, err := v.host.StatFile(in.MainPID, d.Path); err == nil {
			return fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
		}
	}
	return ""
}

// mountsOf returns the paths of a pod's volumes by name. The name "" is any mount of the data directory's device,
// which also finds the volumes that the kubelet does not mount, such as host paths.
func (v *IdleVolumes) mountsOf(uid string) map[string]string {
	paths := map[string]string{}
	for _, pid := range []int{os.Getpid(), 1} {
		// Some hosts hide process 1. A volume that is not found is reported as not measured.
		_ = host.EachMount(v.host.ProcRoot(), pid, func(device, _, at string) {
			path := filepath.Join(v.host.ProcRoot(), strconv.Itoa(pid), "root", at)
			if m := podVolume.FindStringSubmatch(at); m == nil && device == v.devices[uid] {
				paths[""] = path
			} else if m != nil && m[1] == uid && !slices.Contains(ephemeralPlugins, m[2]) {
				paths[m[3]] = path
			}
		})
	}
	return paths
}

func (v *IdleVolumes) measurePod(uid string) (all []*agentpb.IdleVolume) {
	for name, path := range v.mountsOf(uid) {
		st, err := safefile.Await(&v.files, statfsTimeout, path, func() (st unix.Statfs_t, err error) {
			err = unix.Statfs(path, &st)
			return st, err
		})
		unit := cmp.Or(st.Frsize, st.Bsize)
		d := state.Directory{
			SizeBytes: int64(st.Blocks) * unit, AvailableBytes: int64(st.Bavail) * unit,
			Inodes: int64(st.Files), FreeInodes: int64(st.Ffree),
		}
		if err == nil && d.SizeBytes > 0 {
			all = append(all, &agentpb.IdleVolume{PodUid: uid, Name: name, SizeBytes: d.SizeBytes,
				Demand: demandMessage(sizing.IdleVolume(d))})
		}
	}
	return all
}
