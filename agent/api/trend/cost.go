package trend

import "time"

// Cost describes the calls of a digest in a period. Zero means unknown.
type Cost struct {
	// Rate is in calls per second. The other fields are per call.
	Rate      float64
	Mean, CPU time.Duration
	Rows      float64
}

// Digest returns the activity of a digest, or nil if the summary does not list it.
func (s *Summary) Digest(id string) *DigestSummary {
	for i := range s.Digests {
		if s.Digests[i].ID == id {
			return &s.Digests[i]
		}
	}
	return nil
}

// Reference is the cost of a digest on a whole earlier day. It is stored by its field names.
type Reference struct {
	Cost Cost
	// Day is the start of that day.
	Day time.Time
}
