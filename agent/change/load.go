package change

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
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
		what = fmt.Sprintf("consume %s CPUs in cgroup %s", thousandths(r.Millicores), paths(r.Groups))
	case Memory:
		what = fmt.Sprintf("allocate memory in cgroup %s up to %s of its limit, leaving at least %s free", paths(r.Groups), percent(r.PPM), FormatBytes(r.FreeBytes))
	case Reads:
		what = fmt.Sprintf("block file opens and reads by the instance of process %d on device %d:%d", r.PID, r.Major, r.Minor)
	case Port:
		what = fmt.Sprintf("bind port %d as soon as process %d releases it", r.Address.Port(), r.PID)
	case Lock:
		what = fmt.Sprintf("lock table %q.%q of process %d to block writes", r.Schema, r.Table, r.PID)
		if r.Exclusive {
			what += " and reads"
		}
	case Statements:
		weight := "light"
		if r.Heavy {
			weight = "heavy"
		}
		what = fmt.Sprintf("send process %d up to %d %s statements per second (sessions: %d)", r.PID, r.Rate, weight, r.Count)
	case Connections:
		what = fmt.Sprintf("open %d idle connections to %v (process %d)", r.Count, r.Address, r.PID)
	default:
		what = fmt.Sprintf("fill the file system on device %d:%d, leaving %s free", r.Major, r.Minor, FormatBytes(r.FreeBytes))
	}
	if r.Before > 0 {
		what += fmt.Sprintf(" (%s free now)", FormatBytes(r.Before))
	}
	return what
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
		return fmt.Errorf("load has invalid process IDs %d and %d", r.PID, r.Life)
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
		return errors.New("port load has no address")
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

// FormatBytes formats a size in the units of Kubernetes, rounded to two decimals: 512Mi, 1.5Gi, 100 bytes.
func FormatBytes(n int64) string {
	return state.FormatBytes(float64(n), func(v float64) string { return strconv.FormatFloat(math.Round(v*100)/100, 'f', -1, 64) })
}
