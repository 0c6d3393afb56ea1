package chaos

import (
	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// These families lower a limit of the instance's cgroup, or consume the limited resource.
const (
	// CPU faults reduce an instance's CPU time.
	CPU Family = "cpu"
	// Memory faults reduce an instance's available memory.
	Memory Family = "memory"
	// Threads faults limit how many threads and processes an instance can start.
	Threads Family = "threads"
	// Disk faults slow down or fill an instance's volume.
	Disk Family = "disk"
)

// Controls contains the current cgroup limits that faults can lower. If a limit cannot be lowered, its
// Err field has the reason and its other fields are empty.
type Controls struct {
	CPU     CPUControl
	Memory  UseControl
	Threads UseControl
	Disk    DiskControl
}

// CPUControl is the limit on CPU time.
type CPUControl struct {
	// File is the control file; a plan fills New.
	File change.FileChange
	// PeriodMicros is the period of the limit.
	PeriodMicros int64
	// Millicores is the instance's effective CPU limit, from any source.
	Millicores int64
	Err        error
}

// UseControl is a limit on a resource, such as memory or threads, with the current usage.
type UseControl struct {
	File change.FileChange
	// Limit is the value in File, or 0 if unlimited. Used is the current usage.
	Limit, Used int64
	Err         error
}

// DiskControl describes the I/O limits for a disk.
type DiskControl struct {
	// Files are the control files by limit: rbps, wbps, riops and wiops.
	Files map[string]change.FileChange
	// Device is the whole disk that contains the target volume.
	Device state.Device
	// Direct is true if all of the server's writes to the volume bypass the page cache. It matters only
	// on cgroup v1.
	Direct bool
	Err    error
}
