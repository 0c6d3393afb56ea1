package monitor

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/system/panics"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	// Each round without a result lengthens the pause before the next one by a half.
	minLearnPause = time.Second
	maxLearnPause = 10 * time.Minute
	// A round for PostgreSQL polls watchedBackends connections in the kernel, and sends at most maxQuestions queries.
	// Their answers fit into the active probe's limit for one request.
	learnRound      = 700 * time.Millisecond
	learnPoll       = time.Millisecond
	watchedBackends = 48
	maxQuestions    = 50
	// keywordRoom is enough of a normalized text to classify it.
	keywordRoom = 64
)

// learner asks one server for the statements that its clients prepared while the agent was not reading.
type learner struct {
	timer        *probe.Statements
	digests      *digest.Table
	id, procRoot string
	engine       state.Engine

	// round is held during learn, and guards the following. position is where MySQL's list continues.
	round    sync.Mutex
	due      time.Time
	pause    time.Duration
	position uint64

	mu    sync.Mutex
	found []probe.Learned
}

// take returns the results since the previous call.
func (l *learner) take() []probe.Learned {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := l.found
	l.found = nil
	return found
}

// learn runs a round if one is due. The active probe calls it.
func (l *learner) learn(ask activeprobe.TextSource) (err error) {
	l.round.Lock()
	defer l.round.Unlock()
	began := time.Now()
	if began.Before(l.due) {
		return nil
	}

	// Connections are listed first, so that an answer cannot be about an earlier one with the same address.
	clients := l.timer.Clients(l.id)
	var found int
	if l.engine.Wire() == state.WirePostgreSQL {
		found, err = l.watchBackends(clients, ask)
	} else {
		found, err = l.listPrepared(clients, ask)
	}
	if found > 0 {
		l.pause = 0
	}

	if l.position == 0 {
		l.pause = min(max(minLearnPause, l.pause+l.pause/2), maxLearnPause)
		l.due = began.Add(l.pause)
	}
	return err
}

// add reports whether the statement was unknown and can be learned. Text in another encoding could hide a quote.
func (l *learner) add(c probe.Client, statement uint64, s activeprobe.SessionText) bool {
	defer panics.Recover(nil)

	text := []byte(s.Text)
	if !utf8.Valid(text) || l.timer.Resolves(c, statement) {
		return false
	}
	x, ok := c.Learn(statement, text, string(dialectOf(l.engine).AppendNormalized(nil, text, keywordRoom)))
	if !ok {
		return false
	}

	// The digest comes first, so that no execution has an unknown text.
	l.digests.Text(digest.Text{ID: l.id, Hash: x.Hash(), Text: text, Prepared: true, Truncated: s.Truncated})

	l.mu.Lock()
	defer l.mu.Unlock()
	l.found = append(l.found, x)
	return true
}

// watchBackends pairs the name that a connection has executed last with the text that PostgreSQL reports for it. Both
// belong to one request if the connection is idle from before the query until after it. Equal names on different
// connections prove nothing.
func (l *learner) watchBackends(clients []probe.Client, ask activeprobe.TextSource) (found int, _ error) {
	rand.Shuffle(len(clients), func(i, j int) { clients[i], clients[j] = clients[j], clients[i] })
	backends := map[uint64]probe.Client{}
	for _, c := range clients[:min(len(clients), watchedBackends)] {
		backends[backendPID(l.procRoot, c.Thread)] = c
	}

	delete(backends, 0)
	type named struct{ pid, statement uint64 }
	answered := map[named]bool{}
	questions := 0
	for end := time.Now().Add(learnRound); len(backends) > 0; time.Sleep(learnPoll) {
		for pid, c := range backends {
			if questions == maxQuestions || time.Now().After(end) {
				return found, nil
			}

			before, ok := l.timer.LastUnresolved(c)
			if !ok || answered[named{pid, before.Statement}] {
				continue
			}

			questions++
			texts, err := ask(pid)
			if err != nil {
				return found, err
			}
			if after, ok := l.timer.LastUnresolved(c); !ok || after != before {
				continue
			}

			answered[named{pid, before.Statement}] = true
			if len(texts) == 1 && l.add(c, before.Statement, texts[0]) {
				found++
			}
		}
	}
	return found, nil
}

// sessionKey is a client's address or, where MySQL reports a host name or a Unix socket, the session's thread.
type sessionKey struct {
	address netip.AddrPort
	thread  uint64
}

// listPrepared reads the next part of MySQL's list of prepared statements.
func (l *learner) listPrepared(clients []probe.Client, ask activeprobe.TextSource) (found int, _ error) {
	statements, err := ask(l.position)
	l.position = 0
	if len(statements) == 0 {
		return 0, err
	}

	sessions := map[sessionKey][]probe.Client{}
	for _, c := range clients {
		for _, key := range []sessionKey{{address: c.Address}, {thread: backendPID(l.procRoot, c.Thread)}} {
			sessions[key] = append(sessions[key], c)
		}
	}

	delete(sessions, sessionKey{})
	for _, s := range statements {
		key := sessionKey{thread: s.Thread}
		if address, err := netip.ParseAddrPort(s.Client); err == nil {
			key = sessionKey{address: address}
		}
		if same := sessions[key]; len(same) == 1 && l.add(same[0], s.ID, s) {
			found++
		}
		l.position = s.Position
	}
	return found, err
}
