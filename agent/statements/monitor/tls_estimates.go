package monitor

import (
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// coverage says for how much of a tick the text inside TLS was read.
type coverage int

const (
	readThroughout coverage = iota
	readInPart
	pausedThroughout
)

func coverageSince(pauses []probe.TLSPause, since time.Time) coverage {
	if len(pauses) == 0 {
		return readThroughout
	}
	switch last := pauses[len(pauses)-1]; {
	case last.Until.IsZero() && last.Since.Before(since):
		return pausedThroughout
	case last.Until.IsZero() || last.Until.After(since):
		return readInPart
	}
	return readThroughout
}

const (
	// sampleTicks is the most ticks that a sample covers.
	sampleTicks = 3
	// minSampledCalls keeps a statement that ran once, such as DDL, from being multiplied.
	minSampledCalls = 3
	// A sample does not represent requests that are both slowerFactor times and slowerBy slower than its own.
	slowerFactor = 4
	slowerBy     = 5 * time.Millisecond
)

// estimator divides the requests of a pause among the digests, in the proportions of the last ticks that were read.
// The zero value is ready for use.
type estimator struct {
	// readings are the kernel's counters at the last ticks in which text was read, and last those of the last tick.
	readings [][]state.Digest
	last     []state.Digest
	// added has the estimates by digest. moved is the part of the digest "tls" that they replace.
	added  map[digestLife]*amount
	moved  amount
	paused bool
}

// digestLife identifies the counters of a digest, which restart when it returns to the list.
type digestLife struct {
	id    string
	since time.Time
}

func lifeOf(d *state.Digest) digestLife { return digestLife{d.ID, d.Since} }

// update takes the kernel's cumulative counters, which it does not modify, and returns them with the estimates.
func (e *estimator) update(digests []state.Digest, covered coverage) []state.Digest {
	if covered != pausedThroughout {
		if e.paused {
			e.readings = [][]state.Digest{e.last}
		}
		e.readings = append(e.readings[max(0, len(e.readings)-sampleTicks):], digests)
	}

	e.paused = covered == pausedThroughout
	if covered != readThroughout && len(e.readings) > 1 {
		e.divide(increases(e.last, digests))
	}

	e.last = digests
	if e.added == nil {
		return digests
	}
	return e.apply(slices.Clone(digests))
}

// divide estimates the unread requests of one tick.
func (e *estimator) divide(tick map[digestLife]*amount) {
	unread := tick[digestLife{id: state.DigestTLS}]
	sample, whole := e.sample(tick)
	if unread == nil || unread.calls == 0 || whole.calls == 0 ||
		unread.mean() > max(slowerFactor*whole.mean(), whole.mean()+slowerBy) {
		return
	}
	if e.added == nil {
		e.added = map[digestLife]*amount{}
	}

	e.moved.add(unread, 1, unread.split)
	e.moved.sum += unread.sum
	for life, part := range sample {
		if part.calls+part.batched < minSampledCalls || tick[life] == nil {
			life = digestLife{id: state.DigestOther}
		}
		if e.added[life] == nil {
			e.added[life] = &amount{}
		}
		e.added[life].add(part, unread.calls/whole.calls, shareOf(unread.split, part.split, whole.split))
	}
}

// sample returns what was read inside TLS, and its sum. What a tick without probes counts is plaintext.
func (e *estimator) sample(tick map[digestLife]*amount) (parts map[digestLife]*amount, whole amount) {
	ticks := len(e.readings) - 1
	parts = map[digestLife]*amount{}
	for life, read := range increases(e.readings[0], e.readings[ticks]) {
		if life.id == state.DigestTLS || read.calls+read.batched == 0 {
			continue
		}

		encrypted := 1.0
		if plain := tick[life]; plain != nil && e.paused {
			encrypted -= float64(ticks) * (plain.calls + plain.batched) / (read.calls + read.batched)
		}
		if encrypted > 0 {
			split := read.split.Scaled(time.Duration(encrypted * float64(read.split.Total())))
			parts[life] = &amount{}
			parts[life].add(read, encrypted, split)
			whole.add(read, encrypted, split)
		}
	}
	return parts, whole
}

func (e *estimator) apply(digests []state.Digest) []state.Digest {
	listed := map[digestLife]bool{}
	for i := range digests {
		d := &digests[i]
		listed[lifeOf(d)] = true
		if a := e.added[lifeOf(d)]; a != nil {
			a.addTo(d)
		} else if d.ID == state.DigestTLS {
			e.moved.takeFrom(d)
		}
	}

	maps.DeleteFunc(e.added, func(life digestLife, _ *amount) bool { return !listed[life] })
	return digests
}
