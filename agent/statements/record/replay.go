package record

import (
	"cmp"
	"slices"
	"time"
)

const (
	// maxReplayBytes is the size of the replay buffer in bytes, enough for a few thousand records. recordOverhead
	// is the approximate size of a record without its strings.
	maxReplayBytes = 2 << 20
	recordOverhead = 500
	// reconnectGrace is how long records are still buffered after a subscriber disconnects.
	reconnectGrace = 5 * time.Minute
)

// Position is a subscriber's position in the record stream.
type Position struct {
	// Run identifies the recorder. It changes when the agent restarts.
	Run uint64
	// Number is the sequence number of a record.
	Number uint64
}

// replayEntry is an entry of the replay buffer. It is either one record, or a placeholder for rate-limited
// records. A placeholder has their count in limited, and only the fields that subscriptions filter on.
type replayEntry struct {
	Record
	number  uint64 // sequence number of the entry's last record
	limited uint64
}

func (m *replayEntry) size() int {
	return recordOverhead + len(m.Statement) + len(m.User) + len(m.Database) + len(m.Client) + len(m.Traceparent) +
		len(m.Role) + len(m.Application) + len(m.Proxy) + len(m.Tags) + len(m.Rules)
}

// records is how many records the entry stands for.
func (m *replayEntry) records() uint64 { return max(1, m.limited) }

// history contains the buffered records of one instance.
type history struct {
	kept []replayEntry
	size int
	// evicted counts the evicted records, and gone is the sequence number of the last one.
	evicted, gone uint64
}

// departed is the key of the history that all instances share once they are no longer watched.
const departed = ""

// replayBuffer stores recent records for subscribers that reconnect. Callers of its methods hold Recorder.mu.
type replayBuffer struct {
	// at is the position of the latest record, even if that record was dropped.
	at Position
	// histories holds the kept records by instance. size is their total.
	histories map[string]*history
	size      int
	// gone is the number of the last record that was created while buffering was off. Only later records
	// are kept.
	gone uint64
	// until is the deadline for a subscriber to reconnect. wanted is true before that deadline, and
	// while a subscriber is connected.
	until  time.Time
	wanted bool
}

// next advances the sequence number. It clears the buffer if no subscriber is connected or expected.
func (p *replayBuffer) next(followed bool, now time.Time) {
	p.at.Number++

	p.wanted = followed || now.Before(p.until)
	if !p.wanted {
		p.histories = nil
		p.size = 0
		p.gone = p.at.Number
	}
}

func (p *replayBuffer) historyOf(id string) *history {
	if p.histories == nil {
		p.histories = map[string]*history{}
	}
	if p.histories[id] == nil {
		p.histories[id] = new(history)
	}
	return p.histories[id]
}

// keep buffers the newest record if a subscriber may need it. A full buffer evicts from the largest
// history.
func (p *replayBuffer) keep(m replayEntry) {
	if !p.wanted {
		return
	}

	m.number = p.at.Number
	h := p.historyOf(m.Instance)
	if n := len(h.kept); n > 0 && m.limited > 0 && h.kept[n-1].limited > 0 && h.kept[n-1].Record == m.Record {
		h.kept[n-1].number = m.number
		h.kept[n-1].limited = h.kept[n-1].limited + 1
		return
	}

	h.kept = append(h.kept, m)
	h.size += m.size()
	for p.size += m.size(); p.size > maxReplayBytes; {
		for _, other := range p.histories {
			if other.size > h.size {
				h = other
			}
		}
		p.size -= h.evict()
	}
}

// evict drops the oldest entry and returns its size.
func (h *history) evict() int {
	oldest := &h.kept[0]
	size := oldest.size()
	h.size -= size
	h.evicted += oldest.records()
	h.gone = max(h.gone, oldest.number)
	*oldest = replayEntry{}
	h.kept = h.kept[1:]
	return size
}

// retire merges the histories of instances that are no longer watched, which bounds the number of histories.
func (p *replayBuffer) retire(origins map[string]Origin) {
	for id, h := range p.histories {
		if id == departed || has(origins, id) {
			continue
		}
		delete(p.histories, id)
		all := p.historyOf(departed)
		all.kept = append(all.kept, h.kept...)
		slices.SortFunc(all.kept, func(a, b replayEntry) int { return cmp.Compare(a.number, b.number) })
		all.size = all.size + h.size
		all.evicted = all.evicted + h.evicted
		all.gone = max(all.gone, h.gone)
	}
}

// since returns the buffered records after a position. It counts those that are no longer available as
// lost for the subscriber.
func (p *replayBuffer) since(last Position, s *Subscription) (missed []Delivery) {
	if last.Run != p.at.Run {
		return nil
	}

	after := max(last.Number, p.gone)
	var kept []*replayEntry
	for _, h := range p.histories {
		for i := range h.kept {
			if h.kept[i].number > after {
				kept = append(kept, &h.kept[i])
			}
		}
	}

	slices.SortFunc(kept, func(a, b *replayEntry) int { return cmp.Compare(a.number, b.number) })
	s.lost = after - last.Number + p.evictedAfter(after, s.instance, kept)
	for _, m := range kept {
		switch {
		case !s.wants(&m.Record):
		case m.limited > 0:
			s.lost += m.limited
		default:
			missed = append(missed, Delivery{Record: m.Record, Position: Position{p.at.Run, m.number}, Lost: s.lost})
			s.lost = 0
		}
	}
	return missed
}

// evictedAfter returns an upper bound for the number of evicted records after a sequence number. An
// empty instance selects all instances. kept contains the entries of all instances after that number.
func (p *replayBuffer) evictedAfter(number uint64, instance string, kept []*replayEntry) uint64 {
	var evicted uint64
	for id, h := range p.histories {
		if h.gone > number && (instance == "" || id == instance || id == departed && p.histories[instance] == nil) {
			evicted += min(h.evicted, h.gone-number)
		}
	}

	absent := p.at.Number - number
	for _, m := range kept {
		absent -= min(absent, m.records())
	}
	// A placeholder for rate-limited records can start before number, so absent can be too low.
	return min(evicted, max(absent, 1))
}
