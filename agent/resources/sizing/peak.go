package sizing

import (
	"sort"
	"time"
)

// peak tracks the highest value of any recent period. Values should be rounded, because that bounds its size.
type peak struct {
	// records are the values that no later one has reached, oldest and highest first.
	records []record
	elapsed time.Duration
}

type record struct {
	at    time.Duration
	value int64
}

// add records a value that lasted for length, and forgets those that are older than kept.
func (p *peak) add(value int64, length, kept time.Duration) {
	p.elapsed += length
	higher := p.within(kept)
	for len(higher) > 0 && higher[len(higher)-1].value <= value {
		higher = higher[:len(higher)-1]
	}
	p.records = append(higher, record{p.elapsed, value})
}

// highest returns the highest value of the last period, or 0 without values.
func (p *peak) highest(period time.Duration) int64 {
	if recent := p.within(period); len(recent) > 0 {
		return recent[0].value
	}
	return 0
}

func (p *peak) within(period time.Duration) []record {
	return p.records[sort.Search(len(p.records), func(i int) bool { return p.elapsed-p.records[i].at <= period }):]
}
