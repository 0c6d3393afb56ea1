//go:build kernel

package probe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// digestTally is what a digest has counted, in the kernel and in uncounted records together.
type digestTally struct{ calls, batched, errors, rows, abandoned uint64 }

// eachFullTimer runs a test with the timers that have all features, which the system-call programs do not.
func eachFullTimer(t *testing.T, test func(*testing.T, *Statements, *listener)) {
	t.Helper()
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			if timer.syscalls {
				require.NotEmpty(t, timer.TimeSplitLimits(), "the fallback says that it does less")
				return
			}
			test(t, timer, listen(t, timer))
		})
	}
}

// textOf names a digest or, if that is 0, a hash. The caller holds mu.
func (l *listener) textOf(digest uint32, hash uint64) string {
	if digest == 0 {
		return l.byHash[hash]
	}
	for text, number := range l.numbers {
		if number == digest {
			return text
		}
	}
	return fmt.Sprint(digest)
}

// batchText names a batch by its members. The caller holds mu.
func (l *listener) batchText(e *Text) string {
	var members []string
	for _, m := range e.Members {
		members = append(members, l.textOf(m.Digest, m.Hash))
	}
	slices.Sort(members)
	return "batch: " + strings.Join(slices.Compact(members), "; ")
}

// tallies returns the counts and the time of a server's digests by text, without requests that have none.
func (l *listener) tallies(t require.TestingT, id string) (map[string]digestTally, map[string]TimeSplit) {
	all, err := l.timer.Digests(id)
	require.NoError(t, err)
	l.mu.Lock()
	defer l.mu.Unlock()
	tallies := map[string]digestTally{}
	times := map[string]TimeSplit{}
	add := func(text string, n digestTally, s TimeSplit) {
		a := tallies[text]
		b := times[text]
		tallies[text] = digestTally{
			a.calls + n.calls, a.batched + n.batched, a.errors + n.errors, a.rows + n.rows, a.abandoned + n.abandoned,
		}
		times[text] = TimeSplit{b.CPU + s.CPU, b.RunQueue + s.RunQueue, b.Disk + s.Disk, b.Client + s.Client,
			b.Asleep + s.Asleep, b.Unattributed + s.Unattributed, b.DiskReadBytes + s.DiskReadBytes, b.Queued + s.Queued}
	}
	for _, d := range all {
		if d.Digest != DigestNone {
			add(l.textOf(d.Digest, 0), digestTally{d.Count, d.Batched, d.Errors, d.Rows, d.Abandoned}, d.Time)
		}
	}

	for _, r := range l.records {
		switch {
		case r.ID != id || !r.Uncounted:
		case r.Batched:
			add(l.byHash[r.Hash], digestTally{batched: uint64(r.Calls)}, TimeSplit{})
		case r.Rest:
			add(l.byHash[r.Hash], digestTally{}, r.Time)
		default:
			n := digestTally{
				calls:     uint64(r.Calls),
				errors:    uint64(boolean(r.Error)),
				rows:      r.Rows,
				abandoned: uint64(boolean(r.Abandoned)),
			}
			add(l.byHash[r.Hash], n, r.Time)
		}
	}
	return tallies, times
}

// requireTallies waits until a server's digests have exactly these counts, and returns their time.
func (l *listener) requireTallies(t *testing.T, id string, want map[string]digestTally) (times map[string]TimeSplit) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		var got map[string]digestTally
		got, times = l.tallies(c, id)
		assert.Equal(c, want, got)
	}, 45*time.Second, 20*time.Millisecond)
	return times
}

// slowRecords waits for n slow records of a server.
func (l *listener) slowRecords(t *testing.T, id string, n int) (slow []Record) {
	t.Helper()
	require.Eventually(t, func() bool {
		slow = slices.DeleteFunc(l.of(id), func(r Record) bool { return !r.Slow })
		return len(slow) >= n
	}, 45*time.Second, 20*time.Millisecond)
	require.Len(t, slow, n)
	return slow
}

func (s TimeSplit) sum() time.Duration {
	return s.Queued + s.CPU + s.RunQueue + s.Disk + s.Client + s.Asleep + s.Unattributed
}
