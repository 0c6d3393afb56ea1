package autoscale

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// repeatsWithin is how soon a statement must read again for a cache to be of use.
const repeatsWithin = 10 * time.Minute

// scans finds the reads of statements that do not repeat, such as those of a dump, which has one for each table.
type scans struct{ digests map[string]digestReads }

type digestReads struct {
	total    state.TimeSplit
	lastRead time.Time
}

// subtract returns the time of finished statements without the reads of such statements.
func (s *scans) subtract(now time.Time, t state.TimeSplit, all *state.Statements) state.TimeSplit {
	if all == nil || t.DiskReadBytes == 0 {
		return t
	}

	before := s.digests
	s.digests = make(map[string]digestReads, len(before))
	for i := range all.Digests {
		d := &all.Digests[i]
		if d.Time.DiskReadBytes == 0 {
			continue
		}

		last := before[d.ID]
		if added := d.Time.Since(last.total); added.DiskReadBytes > 0 {
			if now.Sub(last.lastRead) > repeatsWithin {
				t.Disk -= min(t.Disk, added.Disk)
				t.DiskReadBytes -= min(t.DiskReadBytes, added.DiskReadBytes)
			}
			last = digestReads{d.Time, now}
		}
		s.digests[d.ID] = last
	}
	return t
}
