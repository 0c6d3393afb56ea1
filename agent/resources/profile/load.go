package profile

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// LoadType is the kind of statements that an instance serves. It is empty if they are not timed.
type LoadType string

// The types of load.
const (
	LoadIdle       LoadType = "idle"
	LoadAnalytical LoadType = "analytical"
	LoadReadHeavy  LoadType = "read-heavy"
	LoadWriteHeavy LoadType = "write-heavy"
	LoadMixed      LoadType = "mixed"
	// LoadTransactional has short statements whose kind is unknown, as inside TLS.
	LoadTransactional LoadType = "transactional"
)

const (
	// idleRate is in statements per second. Health checks and monitoring stay below it.
	idleRate = 1
	// analyticalMean is the mean duration from which statements are analytical.
	analyticalMean = 500 * time.Millisecond
	// The shares of writes that delimit a mixed load.
	fewWrites  = 0.2
	manyWrites = 0.5
)

// Work counts the statements of a period. It is stored by its field names.
type Work struct {
	// Measured is the time during which statements were timed.
	Measured time.Duration
	Reads    uint64
	Writes   uint64
	// Encrypted statements can be either.
	Encrypted uint64
	// Busy is the sum of their durations, without those of writes, which often wait for locks.
	Busy time.Duration
}

// workOf reads the cumulative counters of an instance.
func workOf(in *state.InstanceStatus) Work {
	var w Work

	for _, o := range in.Operations {
		switch o.Name {
		case "select", "fetch", "read":
			w.Reads += o.Count
			w.Busy += o.Sum
		case "insert", "update", "delete", "replace", "call", "copy", "write":
			w.Writes += o.Count
		case "tls":
			w.Encrypted += o.Count
			w.Busy += o.Sum
		}
	}

	return w
}

// since returns the work between two readings, or none if the counters were reset.
func (w Work) since(before Work, elapsed time.Duration) Work {
	if w.Reads < before.Reads || w.Writes < before.Writes || w.Encrypted < before.Encrypted {
		return Work{}
	}

	return Work{
		Measured:  elapsed,
		Reads:     w.Reads - before.Reads,
		Writes:    w.Writes - before.Writes,
		Encrypted: w.Encrypted - before.Encrypted,
		Busy:      w.Busy - before.Busy,
	}
}

func (w Work) plus(other Work) Work {
	return Work{
		Measured:  w.Measured + other.Measured,
		Reads:     w.Reads + other.Reads,
		Writes:    w.Writes + other.Writes,
		Encrypted: w.Encrypted + other.Encrypted,
		Busy:      w.Busy + other.Busy,
	}
}

func (w Work) loadType() LoadType {
	readable := float64(w.Reads + w.Writes)
	total := readable + float64(w.Encrypted)

	switch {
	case w.Measured == 0:
		return ""
	case w.Busy.Seconds() > total*analyticalMean.Seconds():
		return LoadAnalytical
	case total < idleRate*w.Measured.Seconds():
		return LoadIdle
	case readable < total/2:
		return LoadTransactional
	case float64(w.Writes) < fewWrites*readable:
		return LoadReadHeavy
	case float64(w.Writes) > manyWrites*readable:
		return LoadWriteHeavy
	}

	return LoadMixed
}
