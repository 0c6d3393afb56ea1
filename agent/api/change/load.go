package change

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// Resource is the resource that a LoadRule consumes or blocks.
type Resource string

// The resources.
const (
	Processor Resource = "processor"
	Memory    Resource = "memory"
	Space     Resource = "space"
	// Reads blocks file opens and reads on the instance's volume.
	Reads Resource = "reads"
	// Opens denies file opens, where the kernel cannot run an IORule.
	Opens Resource = "opens"
	// Connections opens idle connections to the server.
	Connections Resource = "connections"
	// Port binds the server's port after the server exits.
	Port Resource = "port"
	// Lock locks a table from a database session.
	Lock Resource = "lock"
	// Statements sends statements to the server.
	Statements Resource = "statements"
)

// LoadRule describes a helper process that consumes a resource of one instance. The process exits by
// itself, which releases the resource.
type LoadRule struct {
	Resource Resource `json:"resource"`
	// PID is the instance's main process. The load ends when process Life exits, which is either PID or
	// the pod's first process.
	PID  int `json:"pid"`
	Life int `json:"life"`
	// Groups are the cgroups that are charged for the load. For Processor, the process joins the
	// instance's cgroups. For Memory, it gets a new cgroup inside the pod's.
	Groups []Group `json:"groups,omitempty"`
	// Millicores is the amount of CPU to consume.
	Millicores int64 `json:"millicores,omitempty"`
	// PPM is the target memory usage, in parts per million of the memory limit.
	PPM uint32 `json:"ppm,omitempty"`
	// FreeBytes is the amount of memory or disk space to leave free.
	FreeBytes int64 `json:"freeBytes,omitempty"`
	// Count is the number of connections or, for Statements, sessions. Address is the server's address.
	Count   int64          `json:"count,omitempty"`
	Address netip.AddrPort `json:"address,omitzero"`
	// LogIn is true if the connections log in, for as long as the server admits them.
	LogIn bool `json:"logIn,omitempty"`
	// NodeBytes is the memory that the server may need for the connections. The node must have it
	// available.
	NodeBytes int64 `json:"nodeBytes,omitempty"`
	// Schema and Table are the exact names of the table to lock. Exclusive also blocks readers.
	Schema    string `json:"schema,omitempty"`
	Table     string `json:"table,omitempty"`
	Exclusive bool   `json:"exclusive,omitempty"`
	// Rows locks the existing rows instead of the table.
	Rows bool `json:"rows,omitempty"`
	// Rate is the total number of statements per second. Heavy selects CPU-intensive statements.
	Rate  int64 `json:"rate,omitempty"`
	Heavy bool  `json:"heavy,omitempty"`
	// Major and Minor identify the file system's device, for Space, Reads and Opens.
	Major uint32 `json:"major,omitempty"`
	Minor uint32 `json:"minor,omitempty"`
	// Directory is the data directory's path inside the instance. If it is empty, the main process's
	// working directory is used.
	Directory string `json:"directory,omitempty"`
	// Path and Elsewhere select the files of Opens, as in IORule. SharedMount is true if other programs use the data
	// directory's mount, so that a Path on it must be a single file.
	Path        string `json:"path,omitempty"`
	Elsewhere   bool   `json:"elsewhere,omitempty"`
	SharedMount bool   `json:"sharedMount,omitempty"`
	// Before is the free memory or disk space before the load. Prepare sets it.
	Before int64 `json:"before,omitempty"`
	// Deadline is CLOCK_BOOTTIME at which the process ends.
	Deadline time.Duration `json:"deadline"`
}

// Group is one directory of a cgroup file system.
type Group struct {
	// Path is absolute.
	Path string `json:"path"`
	// ID is the directory's inode number, which detects a cgroup that was recreated under the same name.
	ID uint64 `json:"id"`
}

func (r *LoadRule) describe() string {
	var what string
	switch r.Resource {
	case Processor:
		what = fmt.Sprintf("consume %s CPUs in cgroup %s", thousandths(r.Millicores), paths(r.Groups))
	case Memory:
		what = fmt.Sprintf("allocate memory in cgroup %s up to %s of its limit, leaving at least %s free", paths(r.Groups), percent(r.PPM),
			units.RoundedBytes(r.FreeBytes, 2))
	case Reads:
		what = fmt.Sprintf("block file opens and reads by the instance of process %d on device %d:%d", r.PID, r.Major, r.Minor)
	case Opens:
		where := fmt.Sprintf("on device %d:%d", r.Major, r.Minor)
		if r.Path != "" {
			where = fmt.Sprintf("in %q", r.Path)
		}
		what = fmt.Sprintf("fail opens by the instance of process %d %s with EPERM", r.PID, where)
	case Port:
		what = fmt.Sprintf("bind port %d as soon as process %d releases it", r.Address.Port(), r.PID)
	case Lock:
		what = fmt.Sprintf("lock table %q.%q of process %d to block writes", r.Schema, r.Table, r.PID)
		if r.Exclusive {
			what += " and reads"
		}
		if r.Rows {
			what = fmt.Sprintf("lock all rows of table %q.%q through process %d to block updates and deletes, "+
				"but not inserts, on every server of the database", r.Schema, r.Table, r.PID)
		}
	case Statements:
		weight := "light"
		if r.Heavy {
			weight = "heavy"
		}
		what = fmt.Sprintf("send process %d up to %d %s statements per second (sessions: %d)", r.PID, r.Rate, weight, r.Count)
	case Connections:
		what = fmt.Sprintf("open %d idle connections to %v (process %d)", r.Count, r.Address, r.PID)
		if r.LogIn {
			what += " with the probe's login"
		}
	default:
		what = fmt.Sprintf("fill the file system on device %d:%d, leaving %s free", r.Major, r.Minor, units.RoundedBytes(r.FreeBytes, 2))
	}

	if r.Before > 0 {
		what += fmt.Sprintf(" (%s free now)", units.RoundedBytes(r.Before, 2))
	}
	return what
}

// target names the consumed resource.
func (r *LoadRule) target() string {
	switch r.Resource {
	case Space:
		return fmt.Sprintf("space of device %d:%d", r.Major, r.Minor)
	case Opens:
		return fmt.Sprintf("opens of %q by process %d", r.Path, r.PID)
	case Reads, Connections, Port, Lock, Statements:
		return fmt.Sprintf("%s of process %d", r.Resource, r.PID)
	}
	return fmt.Sprintf("%s of %s", r.Resource, paths(r.Groups))
}

func (r *LoadRule) check() error {
	if !slices.Contains([]Resource{Processor, Memory, Space, Reads, Opens, Connections, Port, Lock, Statements}, r.Resource) {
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

// thousandths formats n/1000 without rounding.
func thousandths(n int64) string { return units.Decimal(float64(n)/1000, 3) }
