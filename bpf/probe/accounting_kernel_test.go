//go:build kernel

package probe

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

var variations = flag.Int("variations", 1, "how often TestEveryRequestIsAccountedFor varies each conversation")

// account is what the probe has made of a conversation.
type account struct {
	// named has the requests that were read.
	named counts
	// unread counts those without an operation, encrypted those under "tls", and lost the losses of requests.
	unread, encrypted, lost int
	streams                 bool
}

func (a account) counted() int {
	n := a.unread + a.encrypted
	for _, calls := range a.named {
		n += int(calls)
	}
	return n
}

// accountOf plays a conversation, which the probe watches from the given step on.
func (l *hostileLab) accountOf(t *testing.T, protocol Protocol, s wire.Scenario, from int) account {
	s.Steps = slices.Clone(s.Steps)
	var id string
	if watch := func() { id = l.watch(t, protocol) }; from == 0 {
		watch()
	} else {
		require.NoError(t, l.timer.Set(nil))
		s.Steps[from].Before = watch
	}

	require.NoError(t, wire.Play(t.Context(), l.port, s))
	l.sweep(t, protocol)
	lost, err := l.timer.LostOf(id)
	require.NoError(t, err)
	traffic, err := l.timer.Traffic(id)
	require.NoError(t, err)
	a := account{named: read(t, l.timer, id), lost: int(lost["unparsed"] + lost["aborted"]), streams: traffic.StreamOutBytes > 0}
	take := func(operation string) int {
		defer delete(a.named, operation)
		return int(a.named[operation])
	}
	a.unread = take("other") + take("other!")
	a.encrypted = take("tls")
	if protocol == ProtocolPostgres {
		a.unread += take("fetch") // the execution of a portal whose statement is unknown
	}
	return a
}

// answers counts the times that the server answers. Some are no requests, such as a replica's acknowledgement.
func answers(steps []wire.Step) (n int) {
	for i := 1; i < len(steps); i++ {
		n += int(boolean(steps[i].FromServer && !steps[i-1].FromServer))
	}
	return n
}

// requireWithin requires that a has no request that is not in all, and that it counts or reports at least some.
func (a account) requireWithin(t *testing.T, all account, least int, steps []wire.Step) {
	t.Helper()
	for _, operation := range slices.Sorted(maps.Keys(a.named)) {
		assert.LessOrEqual(t, a.named[operation], all.named[operation], "%s is invented: %+v of %s", operation, a, script(steps))
	}
	assert.LessOrEqual(t, a.counted(), max(all.counted()+all.lost, answers(steps)), "a request is invented: %+v of %s", a, script(steps))
	assert.GreaterOrEqual(t, a.counted()+a.lost, least, "a request has vanished: %+v of %s", a, script(steps))
}

// script describes steps by the start of each piece.
func script(steps []wire.Step) (lines []string) {
	for _, step := range steps {
		for _, piece := range step.Pieces {
			lines = append(lines, fmt.Sprintf("\n%v %d %.24q", step.FromServer, len(piece), piece))
		}
	}
	return lines
}

// cutAtRandom returns the bytes in up to four pieces. Most cuts are near the start, where the headers are.
func cutAtRandom(random *rand.Rand, data []byte) (pieces [][]byte) {
	for range random.IntN(4) {
		if len(data) < 2 {
			break
		}
		at := 1 + random.IntN(len(data)-1)>>random.IntN(4)
		pieces = append(pieces, data[:at])
		data = data[at:]
	}
	return append(pieces, data)
}

// withCutRequests cuts what the server receives further, as the client or the network may.
func withCutRequests(random *rand.Rand, protocol Protocol, steps []wire.Step) []wire.Step {
	steps = slices.Clone(steps)
	for i, step := range steps {
		if step.FromServer {
			continue
		}

		steps[i].Pieces = nil
		for _, piece := range step.Pieces {
			end := len(piece)
			// PostgreSQL answers a complete request before it receives again.
			if sync := bytes.Index(piece, wire.PG('S', "")); protocol == ProtocolPostgres && sync >= 0 {
				end = sync + len(wire.PG('S', ""))
			}
			pieces := cutAtRandom(random, piece[:end])
			pieces[len(pieces)-1] = slices.Concat(pieces[len(pieces)-1], piece[end:])
			steps[i].Pieces = append(steps[i].Pieces, pieces...)
		}
	}
	return steps
}

// withNoise replaces the bytes of both sides from a step on.
func withNoise(random *rand.Rand, steps []wire.Step, from int) []wire.Step {
	steps = slices.Clone(steps)
	for i := from; i < len(steps); i++ {
		noise := make([]byte, len(slices.Concat(steps[i].Pieces...)))
		fillRandom(random, noise)
		steps[i].Pieces = [][]byte{noise}
	}
	return steps
}

// withoutPauses returns the scenario without its waits, and false if it is too large to be played often.
func withoutPauses(s wire.Scenario) (wire.Scenario, bool) {
	s.Steps = slices.DeleteFunc(slices.Clone(s.Steps), func(step wire.Step) bool { return len(step.Pieces) == 0 })
	for i := range s.Steps {
		s.Steps[i].Rest = 0
		if len(slices.Concat(s.Steps[i].Pieces...)) > 1<<20 {
			return s, false
		}
	}
	return s, true
}

// Wherever a conversation is cut, joined or replaced with noise, each request is counted rightly, unread or lost.
// TestWireConversations has the right counts of each.
func TestEveryRequestIsAccountedFor(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		listen(t, timer)
		for _, p := range conversations() {
			for i, s := range p.scenarios {
				if s, ok := withoutPauses(s); ok {
					t.Run(p.name+", "+s.Name, func(t *testing.T) { l.vary(t, p.protocol, s, rand.New(rand.NewPCG(112, uint64(i)))) })
				}
			}
		}
	})
}

func (l *hostileLab) vary(t *testing.T, protocol Protocol, s wire.Scenario, random *rand.Rand) {
	play := func(steps []wire.Step, from int) account {
		return l.accountOf(t, protocol, wire.Scenario{Calls: s.Calls, Apart: s.Apart, Steps: steps}, from)
	}
	all := play(s.Steps, 0)
	for range *variations {
		// Without its login, only the sizes of the receives show that a connection is compressed.
		if !strings.HasPrefix(s.Name, "compression") {
			cut := withCutRequests(random, protocol, s.Steps)
			play(cut, 0).requireWithin(t, all, all.counted(), cut)
		}

		from := random.IntN(len(s.Steps))
		rest := s.Steps[from:]
		answered := from
		for answered < len(s.Steps) && s.Steps[answered].FromServer {
			answered++
		}
		before := play(s.Steps[:answered], 0)
		begun := before.counted() + before.lost
		play(s.Steps, from).requireWithin(t, all, min(all.counted()-begun, answers(rest)), rest)

		noisy := withNoise(random, s.Steps, from)
		got := play(noisy, 0)
		if !got.streams || from == 0 { // noise is as good as any data of a stream
			assert.GreaterOrEqual(t, got.counted()+got.lost, answers(rest), "noise has vanished: %+v of %s", got, script(noisy))
		}
		assert.LessOrEqual(t, got.counted()-got.encrypted, begun, "noise became a request: %+v of %s", got, script(noisy))
	}
}
