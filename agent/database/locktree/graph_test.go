package locktree

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// graph has the sessions a to f. In edges, "ba" means that b waits for a.
func graph(edges string) *Graph {
	g := NewGraph(time.Time{})
	for name := range strings.SplitSeq("abcdef", "") {
		g.Nodes[name] = Node{Session: state.Session{User: name}, EndCommand: "!"}
	}
	for e := range strings.FieldsSeq(edges) {
		g.Block(e[:1], e[1:])
	}
	return g
}

func outline(g *Graph) (text string) {
	if b := g.Blocking(); b != nil {
		for _, l := range b.Chain {
			text += fmt.Sprint(l.User, l.Depth, l.EndCommand, " ")
		}
	}
	return strings.TrimSpace(text)
}

func TestChains(t *testing.T) {
	for edges, want := range map[string]string{
		"ba cb": "a0! b1 c2", "ba cb ca": "a0! b1 c1", "ba dc ed": "c0! d1 e2 a0! b1", "ca cb": "a0! c1 b0!",
		"ab ba": "", "aa": "", "ba bc cb": "a0! b1 c2",
	} {
		require.Equal(t, want, outline(graph(edges)), edges)
	}

	g := graph("")
	for i := range 1000 {
		g.Block(fmt.Sprint(i), "a")
	}

	require.Len(t, g.Blocking().Chain, MaxTree)
	require.Equal(t, 1000, g.Blocking().Waiting)
	g.Nodes["a"] = Node{Blocked: true}
	require.True(t, g.Blocking().Guess, "a root that waits is not the real root")
}

func TestWaitersWithoutANodeAreCounted(t *testing.T) {
	g := graph("ba ca ed")
	g.Nodes["d"] = Node{Session: state.Session{User: "d"}, Unlisted: 500}
	require.Equal(t, "d0 e1 a0! b1 c1", outline(g))
	counts := func() []int {
		b := g.Blocking()
		return []int{b.Waiting, Waiting(Trees(b.Chain)[0]), Waiting(Trees(b.Chain)[1])}
	}
	require.Equal(t, []int{503, 501, 2}, counts())
	g.Census = &Census{Blocked: 4500}
	require.Equal(t, []int{4500, 501, 2}, counts())
	g.Census.Blocked = 1
	require.Equal(t, []int{503, 501, 2}, counts(), "they were counted a moment later")
}

func TestOnlyConflictingHoldersBlock(t *testing.T) {
	holders := []Request{{"a", "SHARED_READ"}, {"b", "SHARED_WRITE"}, {"c", "SHARED_UPGRADABLE"}}
	for want, l := range map[string]Lock{
		"b0! c1 d2":     {holders, []Request{{"d", "SHARED_WRITE"}, {"c", "SHARED_NO_WRITE"}}},
		"a0! c1 d2 b0!": {holders, []Request{{"c", "EXCLUSIVE"}, {"d", "SHARED_READ"}}},
		"a0 d1":         {holders[:1], []Request{{"d", "SHARED_WRITE"}}},
	} {
		g := graph("")
		g.AddLock(l)
		require.Equal(t, want, outline(g))
	}
}
