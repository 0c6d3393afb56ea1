package witness

import "time"

// Write is one attempt to write, including the login if it needed one.
type Write struct {
	Start, End   time.Time
	Acknowledged bool
	// Present is whether the write could be read at the end.
	Present bool
}

// Record is every attempt of one run, in order.
type Record []Write

// Lost returns the acknowledged writes that are missing.
func (r Record) Lost() Record {
	var lost Record
	for _, w := range r {
		if w.Acknowledged && !w.Present {
			lost = append(lost, w)
		}
	}
	return lost
}

// Outage returns the longest time between two acknowledgments. Its resolution is the longest interval between
// attempts at either end of that time: the witness cannot tell when within an attempt the database changed.
func (r Record) Outage() (length, resolution time.Duration) {
	last := -1
	for i, w := range r {
		if !w.Acknowledged {
			continue
		}
		if last >= 0 && w.End.Sub(r[last].End) > length {
			length = w.End.Sub(r[last].End)
			resolution = max(Interval, r[last].End.Sub(r[last].Start))
			if i > last+1 {
				resolution = max(resolution, w.End.Sub(r[i-1].Start))
			}
		}
		last = i
	}
	return length, resolution
}
