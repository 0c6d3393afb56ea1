package trendbook

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// Judge passes the fine steps that end after t to a function, and stores the judgments that it returns.
func (b *Book) Judge(id string, t time.Time, judge func(*trend.Summary) trend.Judgment) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rings[id]
	if r == nil {
		return
	}

	for i, packed := range r.fine {
		if !packed.End().After(t) {
			continue
		}
		s := trend.AppendUnpacked(nil, packed)[0]
		s.Judgment = judge(&s)
		r.fine[i] = r.packer.Pack(s)
	}
}
