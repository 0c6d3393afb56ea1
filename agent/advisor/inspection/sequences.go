package inspection

import (
	"hash/fnv"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// ratePeriod is how long a reading stays the recent one, so that rates cover one to two weeks.
	ratePeriod = 7 * 24 * time.Hour
	// minStoredShare leaves out the many sequences that are far from their end.
	minStoredShare = 0.001
)

// sequenceReadings has two earlier readings of a sequence.
type sequenceReadings struct {
	Old    rules.SequenceReading `json:"old"`
	Recent rules.SequenceReading `json:"recent"`
}

// takeSequences returns the reading from which the rate of each sequence is measured, by its name.
func (r *record) takeSequences(facts *catalog.Facts, now time.Time) map[string]rules.SequenceReading {
	earlier := map[string]rules.SequenceReading{}
	next := map[uint64]sequenceReadings{}
	for _, q := range facts.Risks.Sequences {
		if q.Left > (1-minStoredShare)*q.Range {
			continue
		}

		name := rules.SequenceName(q)
		hash := fnv.New64()
		hash.Write([]byte(name))

		current := rules.SequenceReading{Left: q.Left, At: now}
		readings, known := r.Sequences[hash.Sum64()]
		switch {
		case !known || q.Left > readings.Recent.Left: // it is new, or was restarted or widened
			readings = sequenceReadings{current, current}
		case now.Sub(readings.Recent.At) >= ratePeriod:
			readings = sequenceReadings{readings.Recent, current}
		}
		next[hash.Sum64()] = readings
		earlier[name] = readings.Old
	}

	// A failed reading must not restart the periods.
	if len(facts.Risks.Sequences) > 0 {
		r.Sequences = next
	}
	return earlier
}
