package digest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// kept is what a table keeps of statements that were run once.
func kept(t *testing.T, s Server, texts ...string) []Kept {
	b := newBench(t, s)
	var all []Kept
	for _, text := range texts {
		b.run(s.ID, text, time.Second, false)
		k, ok := b.table.Keep(s.ID, b.kernel.texts[mapping{s.ID, hashOf(text)}], 0)
		require.True(t, ok)
		all = append(all, k)
	}
	return all
}

func TestHandoverRestoresTheTable(t *testing.T) {
	all := kept(t, server("a"), "select 1", "dropgrant 1")
	b := newBench(t, server("a"))
	b.table.Resume("a", all)
	b.tick() // with nothing to show yet
	for range 3 {
		number := b.kernel.texts[mapping{"a", all[0].Key}]
		require.Equal(t, Known{Digest: key("select"), Text: "select ?"}, b.end("a", all[0].Key, number, time.Second, false))
	}

	require.Equal(t, uint64(1), b.table.Stats().Records-2, "the kernel was told by the first, and counts by itself")
	known := b.end("a", all[1].Key, 0, time.Second, false)
	require.Equal(t, Known{Digest: key("dropgrant"), Text: "dropgrant ?", Privileges: true, Holds: state.AuditDDL}, known)
	got := of(b.tick()["a"])
	require.Equal(t, uint64(3), got[key("select")].Duration.Count)
	require.Equal(t, "select ?", got[key("select")].Text)
	require.Zero(t, got["unsampled"].Duration.Count)
	b.requireSum(t, "a")
	b.run("a", "select 2", time.Second, false)
	require.Equal(t, uint64(4), of(b.tick()["a"])[key("select")].Duration.Count, "one that is prepared now is of the same digest")
}

func TestUnusedDigestsSurviveTwoRestarts(t *testing.T) {
	all := kept(t, server("a"), "select 1")
	b := newBench(t, server("a"))
	b.table.Resume("a", all)
	again, ok := b.table.Keep("a", 0, all[0].Key)
	require.True(t, ok, "the kernel was told no number")
	require.Equal(t, all[0], again)
	_, ok = b.table.Keep("a", 0, hashOf("select 1"))
	require.False(t, ok, "a text that the kernel forgot")
}

func TestHandoverFollowsThePolicy(t *testing.T) {
	silent := server("a")
	off := server("a")
	silent.NoText = true
	off.Off = true
	require.Empty(t, kept(t, silent, "select 1")[0].Text)
	require.Empty(t, kept(t, server("a"), "secret 1")[0].Text)

	all := kept(t, server("a"), "select 1")
	b := newBench(t, silent)
	b.table.Resume("a", all)
	require.Empty(t, b.end("a", all[0].Key, 0, time.Second, false).Text, "the policy has changed meanwhile")
	b = newBench(t, off)
	b.table.Resume("a", all)
	require.Equal(t, Known{Digest: "unsampled"}, b.end("a", all[0].Key, 0, time.Second, false))
	b.table.Resume("gone", all)
	require.Zero(t, b.table.Stats().Numbers)
	_, ok := b.table.Keep("a", NumberOther, 0)
	require.False(t, ok)
	_, ok = b.table.Keep("gone", FirstNumber, 0)
	require.False(t, ok)
}

func TestATextThatTheKernelForgotIsNumberedAgain(t *testing.T) {
	b := newBench(t, server("a"))
	b.run("a", "select 1", time.Second, false)
	clear(b.kernel.texts)
	b.end("a", hashOf("select 1"), 0, time.Second, false)
	require.NotZero(t, b.kernel.texts[mapping{"a", hashOf("select 1")}])
}
