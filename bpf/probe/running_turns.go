package probe

import (
	"cmp"
	"slices"
	"time"
)

const (
	// nodeThreads is how many threads one sample reads from /proc. Each server has an equal share, from minThreads to
	// maxThreads. It cannot borrow from others, so that a pile-up changes neither their results nor the agent's cost.
	nodeThreads = 2000
	minThreads  = 16
	maxThreads  = 200
)

func threadShare(servers int) int { return min(max(nodeThreads/servers, minThreads), maxThreads) }

// threadRequest is a running statement whose wait class depends on the state of its thread.
type threadRequest struct {
	// index is its position among the server's running statements.
	index        int
	hash         uint64
	thread, slot uint32
	// started is when the request arrived, and served when the thread received it.
	started, served time.Duration
	// delay and read are the thread's counters at that time.
	delay time.Duration
	read  uint64
	// mayPoll is true if the thread may be waiting for its client.
	mayPoll, mongo bool
}

func threadRequestOf(c *queryCoreConnection, index int) threadRequest {
	return threadRequest{
		index: index, hash: cmp.Or(c.Counted, c.Text), thread: c.Mark.Thread, slot: c.Slot,
		started: time.Duration(c.Started), served: time.Duration(c.Started + c.Spent.Queued),
		delay: time.Duration(c.Mark.RunDelay - c.Spent.RunQueue), read: c.Mark.Read,
		mayPoll: c.Notes&notePolled != 0 || c.Flags&reqOpen != 0, mongo: Protocol(c.Protocol) == ProtocolMongo,
	}
}

// waitsWithoutThread returns RunningStatement.Waits if the thread's state cannot add to it.
func waitsWithoutThread(c *queryCoreConnection, server *Watched) (waits TimeSplit, ok bool) {
	switch {
	case c.Stalled != 0:
		return TimeSplit{Client: 1}, true
	case c.Mark.Thread == 0, server.Pooled, c.Notes&noteUnsplit != 0:
		return TimeSplit{Unattributed: 1}, true
	}
	return TimeSplit{}, false
}

// classify sets the waits of one server's requests, and reads at most share threads. The others keep their last class.
// Until their first turn, they take that of the requests with the same text, or else of the server's other requests.
func (t *threadSampler) classify(requests []threadRequest, running []RunningStatement, share int) {
	if len(requests) > share {
		requests = t.inTurn(requests)
	}

	var unread []threadRequest
	var all []TimeSplit
	alike := map[uint64][]TimeSplit{}
	for i := range requests {
		r := &requests[i]
		reading, known := t.lastReading(r)
		if i < share {
			reading = t.sample(r)
		} else if !known {
			unread = append(unread, *r)
			continue
		}

		t.current[r.thread] = reading
		running[r.index].Waits = reading.waits
		if len(requests) > share {
			all = append(all, reading.waits)
			alike[r.hash] = append(alike[r.hash], reading.waits)
		}
	}

	for i, r := range unread {
		models := alike[r.hash]
		if len(models) == 0 {
			models = all
		}
		running[r.index].Waits = models[i%len(models)]
	}
}

// lastReading returns the previous reading of a request's thread, unless that was for an earlier request.
func (t *threadSampler) lastReading(r *threadRequest) (threadReading, bool) {
	if last, ok := t.previous[r.thread]; ok && last.at >= r.served {
		return last, true
	}
	return threadReading{}, false
}

// inTurn orders requests by the time of their last reading. The first of each text comes before all others, so that a
// blocker is read in every sample, however many statements queue behind it.
func (t *threadSampler) inTurn(requests []threadRequest) []threadRequest {
	type turn struct {
		request int
		last    time.Duration
	}
	turns := make([]turn, len(requests))
	for i := range requests {
		last, _ := t.lastReading(&requests[i])
		turns[i] = turn{i, last.at}
	}

	slices.SortFunc(turns, func(a, b turn) int { return cmp.Compare(a.last, b.last) })
	var first []threadRequest
	rest := make([]threadRequest, 0, len(requests))
	seen := map[uint64]bool{}
	for _, x := range turns {
		// With more texts than this, the repeated ones would never have their turn.
		if r := requests[x.request]; len(first) < minThreads/2 && !seen[r.hash] {
			first = append(first, r)
			seen[r.hash] = true
		} else {
			rest = append(rest, r)
		}
	}
	return append(first, rest...)
}
