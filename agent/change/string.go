package change

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// String returns the change on one line, for a dry run and the audit log. The
// old value of a file is empty before Prepare has read it.
func (c Change) String() string {
	if err := c.check(); err != nil {
		return "invalid change: " + err.Error()
	}
	switch c.Class {
	case File:
		return fmt.Sprintf("write %s: %q -> %q", c.File.Path, c.File.Old, c.File.New)
	case Freeze:
		return fmt.Sprintf("freeze %s: %q -> %q", c.File.Path, c.File.Old, c.File.New)
	case Stall:
		return c.Stall.describe()
	case Net:
		return c.Net.describe()
	case Clock:
		return c.Clock.describe()
	case Signal:
		return fmt.Sprintf("send signal %q to %s", c.Signal.Signal, c.Signal.process())
	case Process:
		return c.Process.describe()
	case Load:
		return c.Load.describe()
	case Command:
		return c.Command.describe()
	case Table:
		return c.Table.describe()
	case Service:
		return c.Service.describe()
	case Machine:
		return c.Machine.describe()
	default:
		return c.IO.describe()
	}
}

func (r *NetRule) describe() string {
	var effects []string
	if r.Delay != 0 || r.Jitter != 0 {
		e := "delay " + r.Delay.String()
		if r.Jitter != 0 {
			e += " varied by " + r.Jitter.String()
		}
		effects = append(effects, e)
	}
	for _, share := range []struct {
		verb string
		ppm  uint32
	}{{"lose", r.LossPPM}, {"duplicate", r.DuplicatePPM}, {"do not delay", r.ReorderPPM}, {"corrupt", r.CorruptPPM}} {
		if share.ppm != 0 {
			effects = append(effects, share.verb+" "+percent(share.ppm))
		}
	}
	if r.BytesPerSecond != 0 {
		effects = append(effects, fmt.Sprintf("let through %d bytes a second", r.BytesPerSecond))
	}
	switch r.Sent {
	case Drop:
		effects = append(effects, fmt.Sprintf("lose %s of what the instance sends", percent(r.SentPPM)))
	case Refuse:
		effects = append(effects, fmt.Sprintf("refuse %s of new connections", percent(r.SentPPM)))
	case Reset:
		effects = append(effects, fmt.Sprintf("reset connections by %s of what the instance sends", percent(r.SentPPM)))
	}
	if r.SpoiltPPM != 0 {
		effects = append(effects, "spoil the text of "+percent(r.SpoiltPPM))
	}
	if r.DNSCode != 0 {
		effects = append(effects, fmt.Sprintf("fail answers of DNS with code %d", r.DNSCode))
	}
	if r.DNSAddress.IsValid() {
		effects = append(effects, fmt.Sprintf("give all names in answers of DNS the address %v", r.DNSAddress))
	}
	if len(effects) == 0 {
		effects = []string{"no effect"}
	}
	// The deadline is not a time of day; in a log it tells one rule from
	// the next, and it is what the kernel compares.
	return fmt.Sprintf("disturb packets through %s%s: %s, until %v after boot", r.link(), r.narrowed(), strings.Join(effects, ", "), r.Deadline)
}

// narrowed says of which packets a rule speaks, if it is not for all.
func (r *NetRule) narrowed() string {
	var out string
	if len(r.Peers) > 0 {
		out += " with " + list(r.Peers)
	}
	if len(r.Ports) > 0 {
		out += " on port " + list(r.Ports)
	}
	if r.Statement != "" {
		out += fmt.Sprintf(" that carry the %s statement %s", r.Protocol, strconv.QuoteToASCII(r.Statement))
	}
	if len(r.Spared) > 0 {
		out += fmt.Sprintf(" but those with %d addresses of the node and the control plane", len(r.Spared))
	}
	if len(r.SparedPorts) > 0 {
		out += " but those with the API server at " + list(r.SparedPorts)
	}
	return out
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
		return fmt.Sprintf("link %d", r.Link)
	}
	return fmt.Sprintf("link %d (%s)", r.Link, strconv.QuoteToASCII(r.Name))
}

func (r *IORule) describe() string {
	if r.Alter {
		files := ""
		if r.Numbered {
			files = " of numbered files"
		}
		return fmt.Sprintf("have %s of reads%s by %s%s bring a wrong byte, until %v after boot", percent(r.PPM), files, r.cgroup(), r.where(), r.Deadline)
	}
	var ops []string
	for _, o := range []struct {
		is   bool
		name string
	}{
		{r.Read, "reads"}, {r.Write, "writes"}, {r.Open, "opens"}, {r.OpenToWrite && !r.Open, "opens for writing"}, {r.Create, "new names"},
		{r.Delete, "deletes and renames"}, {r.Truncate, "truncates"}, {r.Descriptors, "new descriptors"},
		{r.Start, "starts of programs"},
	} {
		if o.is {
			ops = append(ops, o.name)
		}
	}
	if len(ops) == 0 {
		ops = []string{"no operations"}
	}
	if n := len(ops); n > 1 {
		ops = []string{strings.Join(ops[:n-1], ", ") + " and " + ops[n-1]}
	}
	name := unix.ErrnoName(syscall.Errno(r.Errno))
	if name == "" {
		name = fmt.Sprintf("errno %d", r.Errno)
	}
	return fmt.Sprintf("fail %s of %s by %s%s with %s, until %v after boot", percent(r.PPM), ops[0], r.cgroup(), r.where(), name, r.Deadline)
}

// where says on which files, if the rule is about files.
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
	return fmt.Sprintf("delay reads of device %s%s by %v and writes by %v", t.Device(), name, t.Read, t.Write)
}

func (s *SignalSent) process() string {
	return fmt.Sprintf("process %d (started %d ticks after boot)", s.PID, s.Started)
}

func (r *IORule) cgroup() string { return fmt.Sprintf("cgroup %d", r.CgroupID) }

// percent writes parts per million as a percentage, exactly.
func percent(ppm uint32) string {
	s := fmt.Sprintf("%d.%04d", ppm/10_000, ppm%10_000)
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".") + "%"
}

// target names what the change alters: two open operations must not have one
// in common.
func (c Change) target() string {
	switch c.Class {
	case Stall:
		return c.Stall.File.Path
	case Net:
		if c.Net.Place > 0 {
			return fmt.Sprintf("place %d of link %d", c.Net.Place, c.Net.Link)
		}
		return fmt.Sprintf("link %d", c.Net.Link)
	case IO:
		return fmt.Sprintf("place %d of the files of %s", c.IO.Place, c.IO.cgroup())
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
		return "the machine"
	default:
		return c.File.Path
	}
}

// check returns what is wrong with the form of the change.
func (c Change) check() error {
	set := map[Class]bool{File: c.File != nil, Stall: c.Stall != nil, Net: c.Net != nil, IO: c.IO != nil, Clock: c.Clock != nil, Signal: c.Signal != nil, Process: c.Process != nil, Load: c.Load != nil, Command: c.Command != nil, Table: c.Table != nil, Service: c.Service != nil, Machine: c.Machine != nil}
	member := c.Class
	if member == Freeze {
		member = File
	}
	if _, known := set[member]; !known {
		return fmt.Errorf("unknown class %q", c.Class)
	}
	for class, is := range set {
		if is != (class == member) {
			return fmt.Errorf("class %q with the data of another class, or with none", c.Class)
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
