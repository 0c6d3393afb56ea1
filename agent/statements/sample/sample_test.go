package sample

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

func TestOnlyTextsThatAPlanNeedsAreKept(t *testing.T) {
	require.Equal(t, Sample{Text: "select $1", Types: []uint32{23}},
		Of(sqltext.PostgreSQL, []byte("select $1\x00\x00\x01\x00\x00\x00\x17"), false))
	for _, text := range []string{"create user a identified by 'x'", "insert into t values ('x')", "select '\xff'"} {
		require.Empty(t, Of(sqltext.MySQL, []byte(text), false).Text)
	}
	require.Empty(t, Of(sqltext.MySQL, []byte("select 1"), true).Text)
	require.Equal(t, Sample{Own: true}, Of(sqltext.MySQL, []byte("/* mooring */ select 1"), false))
}

func TestStoreIsOptInAndBounded(t *testing.T) {
	var s Store
	now := time.Now()
	text := strings.Repeat("x", 16<<10)
	add := func(digest, text string) string {
		s.Add("db", digest, now, func() Sample { return Sample{Text: text} })
		return s.Get("db", digest, now).Text
	}
	require.Empty(t, add("a", "first"))
	s.Watch([]string{"db"})
	require.Equal(t, "first", add("a", "first"))
	require.Equal(t, "first", add("a", "second"))
	s.Add("db", "prepared", now, func() Sample { return Sample{Text: text, Prepared: true} })

	var evicted []string
	for i := range 3 * maxBytes / len(text) {
		now = now.Add(time.Millisecond)
		evicted = append(evicted, s.Add("db", fmt.Sprint(i), now, func() Sample { return Sample{Text: text} })...)
		require.LessOrEqual(t, s.instances["db"].bytes, maxBytes)
	}
	require.Contains(t, evicted, "0")
	require.NotEmpty(t, add("b", text), "one-time texts make room")
	require.NotEmpty(t, s.Get("db", "prepared", now).Text, "its text does not arrive again")
	require.Equal(t, "first", s.Get("db", "a", now).Text, "it is in use")
	s.Watch(nil)
	s.Watch([]string{"db"})
	require.Zero(t, s.Get("db", "a", now))
}

func TestTheParserRunsWithoutTheLockAndFailsOnce(t *testing.T) {
	var s Store
	s.Watch([]string{"db"})
	add := func() {
		s.Add("db", "a", time.Now(), func() Sample {
			require.True(t, s.mu.TryLock())
			s.mu.Unlock()
			panic("a bug")
		})
	}
	require.PanicsWithValue(t, "a bug", add)
	require.NotPanics(t, add)
}

func TestAnyRequestEndsWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Starts:       []string{"select", "update t set", "insert", "SHOW /* mooring */"},
		Tokens:       strings.Fields("a = ( ) , select from where is distinct ' $1 $$ /* */ \x00 \x00\x01 \xff"),
		BytesPerByte: 1000,
	}
	parsertest.Check(t, grammar, func(text string) { Of(sqltext.PostgreSQL, []byte(text), false) })
}
