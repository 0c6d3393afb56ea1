package change

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// String returns the change on one line, without its deadline. The old value of a
// file is empty before Prepare has read it.
func (c Change) String() string { return c.Describe(time.Time{}) }

// Describe returns the change on one line, for a dry run and the audit log. Deadlines
// count from boot, so it needs the node's boot time to print one as a time of day.
// With the zero time it omits the deadline.
func (c Change) Describe(boot time.Time) string {
	if err := c.check(); err != nil {
		return "invalid change: " + err.Error()
	}

	until := func(deadline time.Duration) string {
		if boot.IsZero() {
			return ""
		}
		return " until " + boot.Add(deadline).UTC().Format("15:04:05Z")
	}
	switch c.Class {
	case File:
		return fmt.Sprintf("write %s: %q -> %q%s", c.File.Path, c.File.Old, c.File.New, c.File.memorySize())
	case Freeze:
		return fmt.Sprintf("freeze %s: %q -> %q", c.File.Path, c.File.Old, c.File.New)
	case Stall:
		return c.Stall.describe()
	case Net:
		return c.Net.describe() + until(c.Net.Deadline) + c.Net.scope()
	case Clock:
		return c.Clock.describe() + until(c.Clock.Deadline)
	case Signal:
		return fmt.Sprintf("send signal %q to process %d", c.Signal.Signal, c.Signal.PID)
	case Process:
		return c.Process.describe()
	case Load:
		return c.Load.describe() + until(c.Load.Deadline)
	case Command:
		return c.Command.describe()
	case Table:
		return c.Table.describe()
	case Service:
		return c.Service.describe() + until(c.Service.Deadline)
	case Machine:
		return c.Machine.describe(until(c.Machine.Deadline))
	default:
		return c.IO.describe() + until(c.IO.Deadline)
	}
}

// memorySize repeats the new value of a memory limit in human units.
func (f *FileChange) memorySize() string {
	n, err := strconv.ParseInt(f.New, 10, 64)
	if err != nil || n < 1<<20 || n >= 1<<60 || !strings.HasPrefix(path.Base(f.Path), "memory.") {
		return ""
	}
	return " (" + units.RoundedBytes(n, 2) + ")"
}

func (r *NetRule) describe() string {
	var effects []string
	if r.Delay != 0 || r.Jitter != 0 {
		packets := map[Direction]string{Ingress: "ingress", Egress: "egress", BothDirections: "ingress and egress"}[r.Delayed]
		e := "delay " + packets + " packets by " + r.Delay.String()
		if r.Jitter != 0 {
			e += " (jitter " + r.Jitter.String() + ")"
		}
		effects = append(effects, e)
	}

	for _, share := range []struct {
		verb string
		ppm  uint32
	}{{"drop", r.LossPPM}, {"duplicate", r.DuplicatePPM}, {"reorder", r.ReorderPPM}, {"corrupt", r.CorruptPPM}} {
		if share.ppm != 0 {
			effects = append(effects, fmt.Sprintf("%s %s of ingress packets", share.verb, percent(share.ppm)))
		}
	}
	if r.BytesPerSecond != 0 {
		effects = append(effects, fmt.Sprintf("limit ingress to %s per second", units.RoundedBytes(r.BytesPerSecond, 2)))
	}

	switch r.Sent {
	case Drop:
		effects = append(effects, fmt.Sprintf("drop %s of egress packets", percent(r.SentPPM)))
	case Refuse:
		effects = append(effects, fmt.Sprintf("refuse %s of new connections", percent(r.SentPPM)))
	case Reset:
		effects = append(effects, fmt.Sprintf("replace %s of egress packets with a TCP reset", percent(r.SentPPM)))
	}
	if r.SpoiltPPM != 0 {
		effects = append(effects, fmt.Sprintf("corrupt the text of %s of statements", percent(r.SpoiltPPM)))
	}

	if r.DNSCode != 0 {
		effects = append(effects, fmt.Sprintf("fail DNS queries with response code %d", r.DNSCode))
	}
	if r.DNSAddress.IsValid() {
		effects = append(effects, fmt.Sprintf("answer DNS queries with %v", r.DNSAddress))
	}
	if len(effects) == 0 {
		effects = []string{"leave packets unchanged"}
	}
	return series(effects) + " on " + r.link()
}

// scope lists the filters and exclusions of a rule that does not apply to all packets.
func (r *NetRule) scope() string {
	var out string
	if len(r.Peers) > 0 {
		out += "; peers: " + list(r.Peers)
	}
	if len(r.Ports) > 0 {
		out += "; ports: " + list(r.Ports)
	}
	if r.Statement != "" {
		out += fmt.Sprintf("; %s statement: %s", r.Protocol, strconv.QuoteToASCII(r.Statement))
	}

	var excluded []string
	if len(r.Spared) > 0 {
		excluded = append(excluded, "node and control plane addresses")
	}
	if len(r.SparedPorts) > 0 {
		excluded = append(excluded, "the API server at "+list(r.SparedPorts))
	}
	if len(excluded) > 0 {
		out += "; excluded: " + strings.Join(excluded, ", ")
	}
	return out
}

// series joins a non-empty list as "a, b and c".
func series(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

func list[T any](all []T) string {
	var words []string
	for _, one := range all {
		words = append(words, fmt.Sprint(one))
	}
	return strings.Join(words, ", ")
}

func (r *NetRule) link() string {
	if r.Name == "" {
		return r.Where()
	}
	return strings.Trim(strconv.QuoteToASCII(r.Name), `"`) // escapes control characters
}

func (r *IORule) describe() string {
	if r.Alter {
		files := ""
		if r.Numbered {
			files = " of table and index files"
		}
		return fmt.Sprintf("corrupt one byte in %s of reads%s by %s%s", percent(r.PPM), files, r.cgroup(), r.where())
	}

	var ops []string
	for _, o := range []struct {
		is   bool
		name string
	}{
		{r.Read, "reads"}, {r.Write, "writes"}, {r.Open, "opens"}, {r.OpenToWrite && !r.Open, "opens for writing"}, {r.Create, "creates"},
		{r.Delete, "deletes"}, {r.Delete, "renames"}, {r.Truncate, "truncates"}, {r.Descriptors, "new file descriptors"},
		{r.Start, "program starts"},
	} {
		if o.is {
			ops = append(ops, o.name)
		}
	}

	if len(ops) == 0 {
		ops = []string{"no operations"}
	}

	name := unix.ErrnoName(syscall.Errno(r.Errno))
	if name == "" {
		name = fmt.Sprintf("errno %d", r.Errno)
	}
	return fmt.Sprintf("fail %s of %s by %s%s with %s", percent(r.PPM), series(ops), r.cgroup(), r.where(), name)
}

// where describes the files that the rule applies to, if any.
func (r *IORule) where() string {
	switch {
	case r.Descriptors || r.Start:
		return ""
	case r.Path != "":
		return fmt.Sprintf(" on device %d:%d in %s", r.Major, r.Minor, strconv.QuoteToASCII(r.Path))
	case r.Inode != 0:
		return fmt.Sprintf(" on device %d:%d in inode %d", r.Major, r.Minor, r.Inode)
	}
	return fmt.Sprintf(" on device %d:%d", r.Major, r.Minor)
}

func (t *TableSwap) describe() string {
	name := ""
	if t.Name != "" {
		name = " (" + strconv.QuoteToASCII(t.Name) + ")"
	}
	return fmt.Sprintf("delay reads on device %s%s by %v and writes by %v", t.Device(), name, t.Read, t.Write)
}

func (s *SignalSent) process() string {
	return fmt.Sprintf("process %d (start tick %d)", s.PID, s.Started)
}

func (r *IORule) cgroup() string { return fmt.Sprintf("cgroup %d", r.CgroupID) }

// percent formats parts per million as a percentage without rounding.
func percent(ppm uint32) string { return units.Decimal(float64(ppm)/10_000, 4) + "%" }

// Target names the resource that the change modifies. Two open operations must not share a target.
func (c Change) Target() string {
	switch c.Class {
	case Stall:
		return c.Stall.File.Path
	case Net:
		if c.Net.Place > 0 {
			return fmt.Sprintf("rule %d of %s", c.Net.Place, c.Net.Where())
		}
		return c.Net.Where()
	case IO:
		return fmt.Sprintf("I/O rule %d of %s", c.IO.Place, c.IO.cgroup())
	case Clock:
		return c.Clock.target()
	case Signal:
		return c.Signal.process()
	case Process:
		return c.Process.target()
	case Load:
		return c.Load.target()
	case Command:
		return c.Command.target()
	case Table:
		return "table of device " + c.Table.Device()
	case Service:
		return c.Service.Unit
	case Machine:
		return "the node"
	default:
		return c.File.Path
	}
}

// check validates the change's structure.
func (c Change) check() error {
	set := map[Class]bool{
		File:    c.File != nil,
		Stall:   c.Stall != nil,
		Net:     c.Net != nil,
		IO:      c.IO != nil,
		Clock:   c.Clock != nil,
		Signal:  c.Signal != nil,
		Process: c.Process != nil,
		Load:    c.Load != nil,
		Command: c.Command != nil,
		Table:   c.Table != nil,
		Service: c.Service != nil,
		Machine: c.Machine != nil,
	}
	member := c.Class
	if member == Freeze {
		member = File
	}

	if _, known := set[member]; !known {
		return fmt.Errorf("unknown class %q", c.Class)
	}

	for class, is := range set {
		if is != (class == member) {
			return fmt.Errorf("the data of the change does not match its class %q", c.Class)
		}
	}
	if member == File && !strings.HasPrefix(c.File.Path, "/") {
		return fmt.Errorf("path %q is not absolute", c.File.Path)
	}

	switch c.Class {
	case Stall:
		return c.Stall.check()
	case Clock:
		return c.Clock.check()
	case Process:
		return c.Process.check()
	case Load:
		return c.Load.check()
	case Command:
		return c.Command.check()
	case Service:
		return c.Service.check()
	case Machine:
		return c.Machine.check()
	}
	return nil
}
