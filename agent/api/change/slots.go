package change

import (
	"slices"
	"strings"
)

// Places is the number of slots for concurrent faults. It applies separately to the network faults of an
// interface, a cgroup's I/O faults with a path, and its I/O faults without a path.
const Places = 4

// FindPlace assigns a network or I/O change the first slot that the other changes do not use. It returns
// false if all slots are taken.
func (c *Change) FindPlace(others []Change) bool {
	var place *int
	first := 0
	switch c.Class {
	case Net:
		place = &c.Net.Place
	case IO:
		place = &c.IO.Place
		if c.IO.Path == "" {
			first = Places // rules with a path are evaluated first
		}
	default:
		return true
	}

	for *place = first; *place < first+Places; *place++ {
		if !slices.ContainsFunc(others, func(o Change) bool { return o.Target() == c.Target() }) {
			return true
		}
	}
	return false
}

// Meets reports whether two changes for one instance conflict on the same packets or files.
func (c Change) Meets(o Change) bool {
	switch {
	case c.Class != o.Class:
		return false
	case c.Class == IO:
		return c.IO.Meets(o.IO)
	}
	return c.Class == Net && c.Net.Meets(o.Net)
}

// Meets reports whether two rules of one cgroup select the same operation on overlapping paths. A rule
// with a path does not conflict with a rule without one.
func (r *IORule) Meets(o *IORule) bool {
	same := r.Read && o.Read || r.Write && o.Write || r.Open && o.Open || r.OpenToWrite && o.OpenToWrite ||
		r.Create && o.Create || r.Delete && o.Delete || r.Truncate && o.Truncate ||
		r.Descriptors && o.Descriptors || r.Start && o.Start || r.Alter && o.Alter
	return same && (r.Path == "") == (o.Path == "") && (below(r.Path, o.Path) || below(o.Path, r.Path))
}

// below reports whether path equals folder or is inside it.
func below(path, folder string) bool {
	return path == folder || strings.HasPrefix(path, folder+"/")
}
