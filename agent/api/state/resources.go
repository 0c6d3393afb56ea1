package state

import "time"

// Usage contains an instance's detailed resource usage, in addition to Resources. Values that the kernel
// does not provide are nil or absent from their map.
type Usage struct {
	// Time is when the usage was read.
	Time time.Time `json:"time"`
	// Group is the cgroup's usage. It is nil if the cgroup is shared.
	Group *GroupUsage `json:"group,omitempty"`
	// Tasks are the instance's processes and threads.
	Tasks TaskUsage `json:"tasks"`
	// Network contains the counters of the instance's network namespace. It is nil with host networking,
	// where the counters include other processes.
	Network *NetworkUsage `json:"network,omitempty"`
	// Survey is the result of the latest background survey, or nil before the first.
	Survey *Survey `json:"survey,omitempty"`
	// IO contains the latencies of block requests ("read", "write") and "fsync". It is empty if the
	// kernel probes could not be attached.
	IO []Operation `json:"io,omitempty"`
	// HungVolume is zero while the data and log volumes respond.
	HungVolume HungVolume `json:"hungVolume,omitzero"`
}

// HungVolume is the evidence that a volume does not respond. A network volume has no block requests or I/O pressure.
type HungVolume struct {
	// Unanswered is how long the agent's own request for the volume's size has been waiting.
	Unanswered time.Duration `json:"unanswered"`
	// Threads counts the server's threads that wait for a file system.
	Threads int `json:"threads"`
}

// GroupUsage is the usage of one cgroup. Counters start when the cgroup is created.
type GroupUsage struct {
	CPU CPUUsage `json:"cpu"`
	// MemoryBytes is all memory charged to the cgroup. WorkingSetBytes excludes inactive file pages.
	MemoryBytes     int64 `json:"memoryBytes"`
	WorkingSetBytes int64 `json:"workingSetBytes"`
	SwapBytes       int64 `json:"swapBytes"`
	// MemoryKinds breaks down MemoryBytes by the cgroup v2 names, such as "anon", "file", "shmem" and
	// "slab_reclaimable".
	MemoryKinds map[string]int64 `json:"memoryKinds,omitempty"`
	// MemoryEvents counts by the names of memory.events: "low", "high", "max",
	// "oom", "oom_kill".
	MemoryEvents map[string]int64 `json:"memoryEvents,omitempty"`
	MajorFaults  int64            `json:"majorFaults"`
	// Pressure is nil on cgroup v1 or if PSI is disabled.
	Pressure *Pressure   `json:"pressure,omitempty"`
	Disks    []DiskUsage `json:"disks,omitempty"`
	// TaskLimit is the maximum number of threads. 0 means no limit.
	TaskLimit int64 `json:"taskLimit,omitempty"`
}

// CPUUsage contains CPU time and throttling counters.
type CPUUsage struct {
	Usage            time.Duration `json:"usage"`
	User             time.Duration `json:"user"`
	System           time.Duration `json:"system"`
	Periods          int64         `json:"periods"`
	ThrottledPeriods int64         `json:"throttledPeriods"`
	Throttled        time.Duration `json:"throttled"`
}

// Pressure contains pressure stall information (PSI).
type Pressure struct {
	CPU    Stall `json:"cpu"`
	Memory Stall `json:"memory"`
	IO     Stall `json:"io"`
}

// Stall is the pressure on one resource. Some is the time during which at least one task waited. Full is
// the time during which all non-idle tasks waited.
type Stall struct {
	Some time.Duration `json:"some"`
	Full time.Duration `json:"full"`
}

// DiskUsage is what a cgroup read and wrote on one device.
type DiskUsage struct {
	// Device is "/dev/NAME", or "major:minor" if the name is unknown.
	Device     string `json:"device"`
	ReadBytes  int64  `json:"readBytes"`
	WriteBytes int64  `json:"writeBytes"`
	Reads      int64  `json:"reads"`
	Writes     int64  `json:"writes"`
}

// TaskUsage describes an instance's processes and threads.
type TaskUsage struct {
	Processes int `json:"processes"`
	Threads   int `json:"threads"`
	// Uninterruptible counts the threads that were in state D at the last check.
	Uninterruptible int `json:"uninterruptible"`
	// RunDelay is the time threads were ready and waited for a CPU, added up
	// since they were first seen.
	RunDelay time.Duration `json:"runDelay"`
}

// NetworkUsage contains the cumulative TCP counters of one network namespace.
type NetworkUsage struct {
	SentSegments          int64 `json:"sentSegments"`
	RetransmittedSegments int64 `json:"retransmittedSegments"`
	// SentResets counts sent RST segments. ReceivedResets counts connections that ended with a reset.
	SentResets     int64 `json:"sentResets"`
	ReceivedResets int64 `json:"receivedResets"`
	// ListenOverflows counts connections dropped because a listen queue was full. ListenDrops counts
	// those dropped for any reason.
	ListenOverflows int64 `json:"listenOverflows"`
	ListenDrops     int64 `json:"listenDrops"`
}

// Survey contains measurements that are too expensive, or may block too long, to collect on every tick.
type Survey struct {
	Time        time.Time    `json:"time"`
	Directories []Directory  `json:"directories,omitempty"`
	Connections *Connections `json:"connections,omitempty"`
	// DeletedOpenBytes is the disk space of deleted files that the instance still has open.
	DeletedOpenBytes int64 `json:"deletedOpenBytes"`
	// Descriptors counts the file descriptors of all processes. Fullest describes the process that is
	// closest to its limit.
	Descriptors int             `json:"descriptors"`
	Fullest     DescriptorUsage `json:"fullest"`
	// Standby is true if PostgreSQL's data directory has standby.signal.
	Standby bool `json:"standby,omitempty"`
	// Complete is false if the survey stopped at its descriptor limit. DeletedOpenBytes then covers only
	// the inspected descriptors.
	Complete bool `json:"complete"`
	// Err describes the measurements that failed.
	Err string `json:"error,omitempty"`
}

// DescriptorUsage is one process's use of descriptors.
type DescriptorUsage struct {
	Open int `json:"open"`
	// Limit is 0 if there is no limit.
	Limit int64 `json:"limit"`
}

// Directory is one of an instance's directories, and the file system that holds it.
type Directory struct {
	// Name is "data" or "log"; Path is in the instance's mount namespace.
	Name           string `json:"name"`
	Path           string `json:"path"`
	SizeBytes      int64  `json:"sizeBytes"`
	UsedBytes      int64  `json:"usedBytes"`
	AvailableBytes int64  `json:"availableBytes"`
	// Inodes is 0 on a file system that allocates inodes dynamically.
	Inodes     int64 `json:"inodes"`
	FreeInodes int64 `json:"freeInodes"`
	// Device and SizeBytes identify the file system on its node. A directory with a quota has the size of that.
	Device uint64 `json:"-"`
	// Target is where Path leads if it is a symbolic link, as pg_wal is on a volume of its own.
	Target string `json:"-"`
	// Contents is the disk usage of the directory itself. It is nil until the first scan completes.
	Contents *Contents `json:"contents,omitempty"`
}

// Contents is the disk usage of a directory tree, excluding other mounts.
type Contents struct {
	// Time is when the scan completed.
	Time time.Time `json:"time"`
	// Bytes is the allocated space. A file's size is divided among its hard links.
	Bytes  int64 `json:"bytes"`
	Inodes int64 `json:"inodes"`
}

// Connections are the established TCP connections to an instance's ports.
type Connections struct {
	Count int `json:"count"`
	// MeanRoundTrip and MaxRoundTrip are based on the kernel's smoothed RTT estimates.
	MeanRoundTrip time.Duration `json:"meanRoundTrip"`
	MaxRoundTrip  time.Duration `json:"maxRoundTrip"`
	// Unacknowledged is the number of segments in flight.
	Unacknowledged int64 `json:"unacknowledged"`
	// Retransmissions is cumulative. It misses connections that opened and closed between two surveys.
	Retransmissions int64 `json:"retransmissions"`
}

// Machine is the resource usage of the whole node.
type Machine struct {
	CPUs            []CPUModes `json:"cpus,omitempty"`
	Load            [3]float64 `json:"load"`
	ContextSwitches uint64     `json:"contextSwitches"`
	Running         int        `json:"running"`
	Blocked         int        `json:"blocked"`
	BootTime        time.Time  `json:"bootTime"`
	// Memory contains sizes in bytes, keyed by their names in /proc/meminfo.
	Memory map[string]int64 `json:"memory,omitempty"`
	// Counts contains selected counters, keyed by their names in /proc/vmstat.
	Counts    map[string]int64 `json:"counts,omitempty"`
	Pressure  *Pressure        `json:"pressure,omitempty"`
	Disks     []DiskStats      `json:"disks,omitempty"`
	Backlogs  []Backlog        `json:"backlogs,omitempty"`
	Clock     *Clock           `json:"clock,omitempty"`
	Conntrack *Conntrack       `json:"conntrack,omitempty"`
	// Network covers the host's network namespace. Pods with their own namespace have separate counters.
	Network *NetworkUsage `json:"network,omitempty"`
	// IOProbes describes how block requests and fsync are timed. IOLost counts the operations that could
	// not be timed, by reason.
	IOProbes []IOProbe         `json:"ioProbes,omitempty"`
	IOLost   map[string]uint64 `json:"ioLost,omitempty"`
}

// IOProbe is how one kind of I/O is timed.
type IOProbe struct {
	// Name is "block" or "fsync".
	Name string `json:"name"`
	// Mode is "tracepoint", "fentry" or "off", and Detail says why.
	Mode   string `json:"mode"`
	Detail string `json:"detail"`
}

// CPUModes is one CPU's time by mode. The mode names match node_exporter.
type CPUModes struct {
	CPU   int                      `json:"cpu"`
	Modes map[string]time.Duration `json:"modes"`
}

// DiskStats are the counters of one block device.
type DiskStats struct {
	Device       string        `json:"device"`
	Reads        uint64        `json:"reads"`
	ReadBytes    uint64        `json:"readBytes"`
	ReadTime     time.Duration `json:"readTime"`
	Writes       uint64        `json:"writes"`
	WrittenBytes uint64        `json:"writtenBytes"`
	WriteTime    time.Duration `json:"writeTime"`
	InFlight     uint64        `json:"inFlight"`
	Busy         time.Duration `json:"busy"`
	WeightedBusy time.Duration `json:"weightedBusy"`
	Flushes      uint64        `json:"flushes"`
	FlushTime    time.Duration `json:"flushTime"`
	FlushesKnown bool          `json:"flushesKnown"`
}

// Backlog is one CPU's queue of received packets.
type Backlog struct {
	CPU      int    `json:"cpu"`
	Dropped  uint64 `json:"dropped"`
	Squeezed uint64 `json:"squeezed"`
}

// Clock is the synchronization status of the system clock.
type Clock struct {
	Offset       time.Duration `json:"offset"`
	MaxError     time.Duration `json:"maxError"`
	Synchronised bool          `json:"synchronised"`
}

// Conntrack is the usage of the connection tracking table.
type Conntrack struct {
	Entries int64 `json:"entries"`
	Limit   int64 `json:"limit"`
}
