package injector

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxDescriptors limits how many open files of a server are inspected.
const maxDescriptors = 65536

// writesDirectly reports whether a process writes to a volume with O_DIRECT, and has no file open there that the
// kernel would write back later. cgroup v1 charges such writeback to the root, so it bypasses the limits.
// It reads only procfs, so a file system that hangs cannot block it.
func writesDirectly(procRoot string, pid int, volume state.Device) bool {
	process := filepath.Join(procRoot, strconv.Itoa(pid))
	mountinfo, err := os.ReadFile(filepath.Join(process, "mountinfo"))
	if err != nil {
		return false
	}

	onVolume := map[string]bool{} // by mount ID
	for line := range strings.Lines(string(mountinfo)) {
		if f := strings.Fields(line); len(f) > 2 {
			onVolume[f[0]] = f[2] == volume.String()
		}
	}

	dir, err := os.Open(filepath.Join(process, "fdinfo"))
	if err != nil {
		return false
	}
	defer dir.Close()
	names, err := dir.Readdirnames(maxDescriptors)
	if err != nil || len(names) == maxDescriptors {
		return false
	}

	direct := false
	for _, name := range names {
		info, _ := os.ReadFile(filepath.Join(dir.Name(), name)) // empty if it was closed meanwhile
		flags, err := strconv.ParseUint(fdinfoField(string(info), "flags"), 8, 64)
		switch {
		case err != nil || flags&unix.O_ACCMODE == unix.O_RDONLY || !onVolume[fdinfoField(string(info), "mnt_id")]:
		case flags&unix.O_DIRECT != 0:
			direct = true
		case flags&unix.O_DSYNC == 0: // with O_DSYNC or O_SYNC, the process submits its own block requests
			return false
		}
	}
	return direct
}

func fdinfoField(info, name string) string {
	_, rest, _ := strings.Cut(info, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}
