package change

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Resource is what a LoadRule uses up.
type Resource string

// The resources.
const (
	Processor Resource = "processor"
	Memory    Resource = "memory"
	Space     Resource = "space"
	// Reads are those of files on the instance's volume, and the opening of such: the
	// process takes the answers for which the kernel has them wait.
	Reads Resource = "reads"
	// Connections are those that the instance's server takes.
	Connections Resource = "connections"
	// Port is that of the instance's server, once this has ended.
	Port Resource = "port"
	// Lock is one on a table, in a session of the instance's server.
	Lock Resource = "lock"
	// Statements are what the instance's server is asked.
	Statements Resource = "statements"
)

// LoadRule has a process of Mooring's own use up a resource of one instance. The
// process ends by itself, and what it used is free again with it.
type LoadRule struct {
	Resource Resource `json:"resource"`
	// PID is the instance's main process, and Life the one with whose end the load
	// ends: the same one, or the first of its pod.
	PID  int `json:"pid"`
	Life int `json:"life"`
	// Groups are the cgroups in which the use is charged: for Processor those of
	// the instance, which the process joins; for Memory that of its pod, below
	// which one is made for the process.
	Groups []Group `json:"groups,omitempty"`
	// Millicores is the processor time to use, in thousandths of a CPU.
	Millicores int64 `json:"millicores,omitempty"`
	// PPM is the share of the memory limit up to which memory is taken, in parts
	// per million.
	PPM uint32 `json:"ppm,omitempty"`
	// FreeBytes is what is left free of Memory or Space.
	FreeBytes int64 `json:"freeBytes,omitempty"`
	// Count is how many Connections are held, and Address to where; for Statements it is
	// how many sessions ask.
	Count   int64          `json:"count,omitempty"`
	Address netip.AddrPort `json:"address,omitzero"`
	// NodeBytes is the node's memory that Connections may take, through the server.
	NodeBytes int64 `json:"nodeBytes,omitempty"`
	// Schema and Table name what the Lock is on, exactly as the server has them.
	// Exclusive keeps others from reading it, too.
	Schema    string `json:"schema,omitempty"`
	Table     string `json:"table,omitempty"`
	Exclusive bool   `json:"exclusive,omitempty"`
	// Rate is how many Statements a second there are in Count sessions; Heavy ones
	// take processor time.
	Rate  int64 `json:"rate,omitempty"`
	Heavy bool  `json:"heavy,omitempty"`
	// Major and Minor name the device of the file system whose Space is used, or whose
	// Reads are held up.
	Major uint32 `json:"major,omitempty"`
	Minor uint32 `json:"minor,omitempty"`
	// Directory is the data directory on it, as the instance sees it, where that is not
	// the one in which its main process works.
	Directory string `json:"directory,omitempty"`
	// Before is what was free of Memory or Space; Prepare fills it.
	Before int64 `json:"before,omitempty"`
	// Deadline is CLOCK_BOOTTIME at which the process ends.
	Deadline time.Duration `json:"deadline"`
}

// Group is one directory of a cgroup file system.
type Group struct {
	// Path is absolute.
	Path string `json:"path"`
	// ID is its inode number, by which another one of the same name is told.
	ID uint64 `json:"id"`
}

func (r *LoadRule) describe() string {
	var what string
	switch r.Resource {
	case Processor:
		what = fmt.Sprintf("use %s CPUs in %s", thousandths(r.Millicores), paths(r.Groups))
	case Memory:
		what = fmt.Sprintf("take memory below %s until %s of its limit are in use or %s are left", paths(r.Groups), percent(r.PPM), size(r.FreeBytes))
	case Reads:
		what = fmt.Sprintf("have process %d and its like wait for each file that they open or read on device %d:%d", r.PID, r.Major, r.Minor)
	case Port:
		what = fmt.Sprintf("take port %d of process %d once it is free", r.Address.Port(), r.PID)
	case Lock:
		what = fmt.Sprintf("lock table %q.%q of process %d, so that writes wait", r.Schema, r.Table, r.PID)
		if r.Exclusive {
			what += " and reads as well"
		}
	case Statements:
		weight := "light"
		if r.Heavy {
			weight = "heavy"
		}
		what = fmt.Sprintf("ask process %d up to %d %s statements a second, %d at a time", r.PID, r.Rate, weight, r.Count)
	case Connections:
		what = fmt.Sprintf("hold %d connections to %v of process %d", r.Count, r.Address, r.PID)
	default:
		what = fmt.Sprintf("fill the file system on device %d:%d until %s are left", r.Major, r.Minor, size(r.FreeBytes))
	}
	if r.Before > 0 {
		what += fmt.Sprintf(" (%s now)", size(r.Before))
	}
	return fmt.Sprintf("%s, until %v after boot", what, r.Deadline)
}

// target names what is used up.
func (r *LoadRule) target() string {
	switch r.Resource {
	case Space:
		return fmt.Sprintf("space of device %d:%d", r.Major, r.Minor)
	case Reads, Connections, Port, Lock, Statements:
		return fmt.Sprintf("%s of process %d", r.Resource, r.PID)
	}
	return fmt.Sprintf("%s of %s", r.Resource, paths(r.Groups))
}

func (r *LoadRule) check() error {
	if !slices.Contains([]Resource{Processor, Memory, Space, Reads, Connections, Port, Lock, Statements}, r.Resource) {
		return fmt.Errorf("unknown resource %q", r.Resource)
	}
	if r.PID <= 0 || r.Life <= 0 {
		return fmt.Errorf("load for processes %d and %d, which cannot be", r.PID, r.Life)
	}
	if charged := r.Resource == Processor || r.Resource == Memory; charged != (len(r.Groups) > 0) {
		return fmt.Errorf("load on %s with %d cgroups", r.Resource, len(r.Groups))
	}
	for _, g := range r.Groups {
		if !strings.HasPrefix(g.Path, "/") {
			return fmt.Errorf("path %q is not absolute", g.Path)
		}
	}
	if r.Resource == Connections && (r.Count <= 0 || !r.Address.IsValid()) {
		return fmt.Errorf("load of %d connections to %v", r.Count, r.Address)
	}
	if r.Resource == Port && !r.Address.IsValid() {
		return errors.New("load on a port that is not named")
	}
	if r.Resource == Lock && (r.Schema == "" || r.Table == "") {
		return fmt.Errorf("lock on table %q of schema %q", r.Table, r.Schema)
	}
	if r.Resource == Statements && (r.Count <= 0 || r.Rate <= 0) {
		return fmt.Errorf("load of %d statements a second in %d sessions", r.Rate, r.Count)
	}
	if r.Millicores < 0 || r.FreeBytes < 0 || r.NodeBytes < 0 || r.Before < 0 {
		return errors.New("load with a negative amount")
	}
	return nil
}

func paths(groups []Group) string {
	var all []string
	for _, g := range groups {
		all = append(all, strconv.QuoteToASCII(g.Path))
	}
	return strings.Join(all, ", ")
}

// thousandths writes n/1000 exactly.
func thousandths(n int64) string {
	s := fmt.Sprintf("%d.%03d", n/1000, n%1000)
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
}

// size writes bytes in MiB from one on, with the rest dropped.
func size(n int64) string {
	if n < 1<<20 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%d MiB", n>>20)
}
