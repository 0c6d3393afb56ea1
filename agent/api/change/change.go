package change

import (
	"fmt"
	"net/netip"
	"time"
)

// Class selects the Handler that applies a change.
type Class string

// The classes of changes.
const (
	// File is a write to a control file of a cgroup.
	File Class = "file"
	// Freeze stops all processes of a cgroup.
	Freeze Class = "freeze"
	// Stall freezes a cgroup briefly and repeatedly.
	Stall Class = "stall"
	// Net injects a network fault into one instance.
	Net Class = "net"
	// IO fails or alters file operations of one cgroup on one device.
	IO Class = "io"
	// Clock skews the wall clock of one server.
	Clock Class = "clock"
	// Signal sends a signal to one process. It cannot be reverted.
	Signal Class = "signal"
	// Process pauses one process.
	Process Class = "process"
	// Load consumes a resource of one instance.
	Load Class = "load"
	// Command runs a program that the node's administrator has allowed.
	Command Class = "command"
	// Table delays the requests to one device-mapper device.
	Table Class = "table"
	// Service stops a systemd service.
	Service Class = "service"
	// Machine restarts the node or powers it off temporarily.
	Machine Class = "machine"
)

// Lasts reports whether a change of this class stays active until it is reverted. For other classes,
// reverting does nothing.
func (c Class) Lasts() bool { return c != Signal }

// Change is one reversible change to the node. Only the field that matches Class is set. Freeze uses
// File.
type Change struct {
	Class   Class        `json:"class"`
	File    *FileChange  `json:"file,omitempty"`
	Stall   *StallRule   `json:"stall,omitempty"`
	Net     *NetRule     `json:"net,omitempty"`
	IO      *IORule      `json:"io,omitempty"`
	Clock   *ClockRule   `json:"clock,omitempty"`
	Signal  *SignalSent  `json:"signal,omitempty"`
	Process *ProcessStop `json:"process,omitempty"`
	Load    *LoadRule    `json:"load,omitempty"`
	Command *CommandRun  `json:"command,omitempty"`
	Table   *TableSwap   `json:"table,omitempty"`
	Service *ServiceStop `json:"service,omitempty"`
	Machine *MachineStop `json:"machine,omitempty"`
}

// FileChange is a write to one control file of a cgroup.
type FileChange struct {
	// Path is the absolute path of the file.
	Path string `json:"path"`
	// CgroupID is the inode number of the file's directory. It prevents writes to a cgroup that was
	// recreated under the same name.
	CgroupID uint64 `json:"cgroupId"`
	// New is the value to write. For a file with one line per device, it is one line and may omit keys.
	New string `json:"new"`
	// Old is the original value of the setting that New changes. Prepare sets it.
	Old string `json:"old"`
}

// NetRule describes a network fault on the packets that an instance receives and sends.
type NetRule struct {
	// Namespace is the network namespace on whose interfaces the rule acts. A stored rule without one
	// acted on the host's end of a veth pair, which Link and Name identify.
	Namespace *NetNamespace `json:"namespace,omitempty"`
	// Sockets selects the instance's traffic if Namespace is the host's.
	Sockets *NetSockets `json:"sockets,omitempty"`
	// Link is the interface index in the agent's network namespace.
	Link int `json:"link"`
	// Name is the name of that interface.
	Name string `json:"name"`
	// Place is the rule's slot on the interface, starting at 0. Concurrent rules use different slots.
	Place int `json:"place,omitempty"`
	// Delay is added to every packet received, varied by up to Jitter.
	Delay  time.Duration `json:"delay,omitempty"`
	Jitter time.Duration `json:"jitter,omitempty"`
	// Delayed selects the direction of the delay. Delaying sent packets requires Namespace.
	Delayed Direction `json:"delayed,omitempty"`
	// These are the fractions of received packets, in parts per million, that are dropped, duplicated,
	// reordered (by skipping Delay) and corrupted (by flipping one bit).
	LossPPM      uint32 `json:"lossPpm,omitempty"`
	DuplicatePPM uint32 `json:"duplicatePpm,omitempty"`
	ReorderPPM   uint32 `json:"reorderPpm,omitempty"`
	CorruptPPM   uint32 `json:"corruptPpm,omitempty"`
	// BytesPerSecond limits the ingress bandwidth. 0 means unlimited.
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
	// Sent is the action for outgoing packets, and SentPPM the fraction that it affects.
	Sent    Sent   `json:"sent,omitempty"`
	SentPPM uint32 `json:"sentPpm,omitempty"`
	// Statement restricts the ingress fault to requests that contain this statement. Protocol is the
	// wire protocol (see package sqlmatch). SpoiltPPM is the fraction of these requests whose text is
	// corrupted, so that the server cannot parse it.
	Statement string `json:"statement,omitempty"`
	Protocol  string `json:"protocol,omitempty"`
	// Server identifies the instance, for looking up its prepared statements.
	Server    string `json:"server,omitempty"`
	SpoiltPPM uint32 `json:"spoiltPpm,omitempty"`
	// DNSCode, if not 0, replaces the response code of all DNS responses over UDP.
	DNSCode uint8 `json:"dnsCode,omitempty"`
	// DNSAddress replaces the addresses in DNS responses over UDP: in A records if it is IPv4, in AAAA
	// records if it is IPv6.
	DNSAddress netip.Addr `json:"dnsAddress,omitzero"`
	// Peers and Ports restrict the rule to connections with these remote addresses and these local or
	// remote ports. An empty list matches everything.
	Peers []netip.Prefix `json:"peers,omitempty"`
	Ports []uint16       `json:"ports,omitempty"`
	// Spared lists the node and control plane addresses that are excluded from the fault. SparedPorts
	// excludes single TCP ports of addresses that also carry other traffic. Prepare sets both.
	Spared      []netip.Addr     `json:"spared,omitempty"`
	SparedPorts []netip.AddrPort `json:"sparedPorts,omitempty"`
	// Deadline is CLOCK_BOOTTIME at which the kernel stops applying the rule.
	Deadline time.Duration `json:"deadline"`
}

// Sent is an action on the packets that an instance sends.
type Sent string

// The actions on outgoing packets. With any other value, packets pass unchanged.
const (
	// Drop discards the packets.
	Drop Sent = "drop"
	// Refuse replaces the instance's SYN-ACK with a reset, so new connections are refused.
	Refuse Sent = "refuse"
	// Reset turns packets on established connections into TCP resets.
	Reset Sent = "reset"
)

// IORule makes file operations fail or return corrupted data, for one cgroup and its descendants on one
// device.
type IORule struct {
	// CgroupID identifies a memory cgroup on cgroup v1.
	CgroupID uint64 `json:"cgroupId"`
	Major    uint32 `json:"major"`
	Minor    uint32 `json:"minor"`
	// Place is the rule's slot among the cgroup's concurrent rules. The lowest slot is evaluated first.
	Place int `json:"place,omitempty"`
	// These select the operations. Descriptors selects every operation that needs a new file descriptor,
	// regardless of the device.
	Read        bool `json:"read,omitempty"`
	Write       bool `json:"write,omitempty"`
	Open        bool `json:"open,omitempty"`
	OpenToWrite bool `json:"openToWrite,omitempty"`
	Create      bool `json:"create,omitempty"`
	Delete      bool `json:"delete,omitempty"` // and rename
	Truncate    bool `json:"truncate,omitempty"`
	Descriptors bool `json:"descriptors,omitempty"`
	// Start selects program execution in the cgroup and its descendants.
	Start bool `json:"start,omitempty"`
	// Alter makes reads succeed with one byte corrupted. It requires Path and excludes other effects.
	Alter bool `json:"alter,omitempty"`
	// Numbered restricts Alter to files whose name and directory name both start with a digit. Below
	// PostgreSQL's "base" directory, this matches only tables and indexes.
	Numbered bool `json:"numbered,omitempty"`
	// Path restricts the rule to one file or directory, in the mount namespace of process PID. An empty
	// path matches all files. Prepare sets Inode.
	Path  string `json:"path,omitempty"`
	PID   int    `json:"pid,omitempty"`
	Inode uint64 `json:"inode,omitempty"`
	// Elsewhere allows Path to be on another device, such as a log volume. Prepare then updates Major
	// and Minor.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// Errno is the positive error number returned to the caller, 0 with Alter.
	Errno int `json:"errno"`
	// PPM is the share of operations that fail or are altered, in parts per million.
	PPM uint32 `json:"ppm"`
	// Deadline is CLOCK_BOOTTIME at which the kernel stops applying the rule.
	Deadline time.Duration `json:"deadline"`
}

// SignalSent is a signal to one process.
type SignalSent struct {
	PID int `json:"pid"`
	// Started is the process's start time from /proc/PID/stat, in clock ticks since boot. It protects
	// against PID reuse.
	Started uint64 `json:"started"`
	// Signal is the name without "SIG", such as "KILL".
	Signal string `json:"signal"`
}

// TableSwap replaces the table of a device-mapper device with one that delays I/O.
type TableSwap struct {
	Major uint32 `json:"major"`
	Minor uint32 `json:"minor"`
	// Read and Write are added to each request, in whole milliseconds.
	Read  time.Duration `json:"read,omitempty"`
	Write time.Duration `json:"write,omitempty"`
	// Name and UUID identify the device-mapper device. Old is its original table, one line per segment.
	// Prepare sets them.
	Name string   `json:"name"`
	UUID string   `json:"uuid"`
	Old  []string `json:"old"`
}

// Device returns the number of the device, such as "253:1".
func (t *TableSwap) Device() string { return fmt.Sprintf("%d:%d", t.Major, t.Minor) }

// Handler applies and reverts the changes of one class. Its methods are called from one goroutine at a
// time.
type Handler interface {
	// Prepare checks that the change is possible and saves the original state in c. It does not modify
	// the node.
	Prepare(c *Change) error
	// Apply makes the change and reads it back.
	Apply(c Change) error
	// Revert restores the original state and verifies it. It is idempotent and also works in a process
	// that did not apply the change. A target that no longer exists counts as reverted.
	Revert(c Change) error
}

// Verifier is implemented by a Handler whose changes another program may overwrite before the operation
// finishes.
type Verifier interface {
	// Verify checks that a change is still applied.
	Verify(c Change) error
}
