package record

import "slices"

// buffered bounds the records of one instance that wait for a subscriber.
const buffered = 1024

// Delivery is a record for a subscriber.
type Delivery struct {
	Record
	Position
	// Lost is the number of records that the subscriber missed since the previous delivery, because of a
	// full buffer or a rate limit.
	Lost uint64
}

// Subscription is the record stream of one subscriber.
type Subscription struct {
	// C delivers the records.
	C        <-chan Delivery
	out      chan Delivery
	instance string
	kinds    []string

	// Recorder.mu guards the rest.
	lost uint64
	// limit is buffered plus the number of records that were replayed.
	limit int
	// sent holds the instance of each record that may still be in out, oldest first. unread counts them.
	sent   []string
	unread backlog
}

// Subscribe delivers the records that match an instance ID and a list of kinds or classes. An empty
// filter matches everything. Call cancel to unsubscribe.
func (r *Recorder) Subscribe(instance string, kinds []string) (s *Subscription, cancel func()) {
	return r.SubscribeAfter(instance, kinds, Position{})
}

// SubscribeAfter is like Subscribe, but first replays the buffered records after the given position. It
// ignores a position from another recorder.
func (r *Recorder) SubscribeAfter(instance string, kinds []string, last Position) (s *Subscription, cancel func()) {
	s = &Subscription{instance: instance, kinds: slices.Clone(kinds)}
	r.mu.Lock()
	defer r.mu.Unlock()
	missed := r.replay.since(last, s)
	s.limit = buffered + len(missed)
	s.out = make(chan Delivery, backlogCapacity(s.limit))
	s.C = s.out
	for _, d := range missed {
		s.send(d)
	}

	r.subscribers[s] = true
	return s, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.subscribers, s)
		r.replay.until = r.now().Add(reconnectGrace)
	}
}

// wants reports whether a record matches the subscription's filters.
func (s *Subscription) wants(rec *Record) bool {
	of := len(s.kinds) == 0 || slices.Contains(s.kinds, rec.Kind) || slices.Contains(s.kinds, rec.Class) ||
		rec.Kind == KindGap && slices.ContainsFunc(s.kinds, isAuditKind)
	return of && (s.instance == "" || s.instance == rec.Instance)
}

// miss counts a dropped record if it matches the filters. The caller holds Recorder.mu.
func (s *Subscription) miss(rec *Record) {
	if s.wants(rec) {
		s.lost++
	}
}

// offer delivers a record. It returns the number of lost records: 1 if the buffer is full, otherwise 0.
// The caller holds Recorder.mu.
func (s *Subscription) offer(d Delivery) uint64 {
	for len(s.sent) > len(s.out) {
		s.unread.remove(s.sent[0])
		s.sent = s.sent[1:]
	}
	if !s.unread.admits(d.Instance, s.limit) {
		s.lost++
		return 1
	}

	d.Lost = s.lost
	s.lost = 0
	s.send(d)
	return 0
}

func (s *Subscription) send(d Delivery) {
	s.sent = append(s.sent, d.Instance)
	s.unread.add(d.Instance)
	s.out <- d
}
