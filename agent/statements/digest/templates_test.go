package digest

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// transaction returns one transaction that is idle after its only statement.
func (b *bench) transaction(id, text string, idle time.Duration) Transactions {
	b.run(id, text, time.Millisecond, false)
	steps := []state.TemplateStep{{Calls: 3, Idle: idle}}
	return Transactions{state.Template{Calls: 1, Idle: idle, Steps: steps}, []uint32{b.kernel.texts[mapping{id, hashOf(text)}]}}
}

func TestTemplatesAddUpAndFollowThePolicy(t *testing.T) {
	b := newBench(t, server("a"), server("b"))
	count := func(id string) []state.Template {
		return b.table.Templates(id, []Transactions{b.transaction(id, "update 1", time.Second)})
	}
	first := count("a")
	second := count("a")
	require.Equal(t, []state.TemplateStep{{Digest: key("update"), Text: "update ?", Calls: 6, Idle: 2 * time.Second}}, second[0].Steps)
	require.Equal(t, first, state.TemplatesBetween(first, second))
	require.Empty(t, state.TemplatesBetween(second, second))
	require.Equal(t, first[0].ID, count("b")[0].ID)

	hidden := server("a")
	hidden.NoText = true
	b.watch(hidden)
	require.NotContains(t, fmt.Sprint(count("a")), "update")
}

func TestAHeavyTemplateEntersAFullList(t *testing.T) {
	b := newBench(t, server("a"))
	var steady []Transactions
	for i := range maxTemplates + 5 {
		steady = append(steady, b.transaction("a", fmt.Sprint("light", i), time.Millisecond))
	}

	before := b.table.Templates("a", steady)
	after := b.table.Templates("a", append(steady, b.transaction("a", "heavy", 2*time.Millisecond)))
	require.Len(t, after, maxTemplates+1)
	require.Contains(t, fmt.Sprint(after), "heavy")
	var sum state.Template
	for _, x := range state.TemplatesBetween(before, after) {
		sum = sum.Plus(x)
	}
	require.EqualValues(t, len(steady)+1, sum.Calls)
}

func TestIdleTimeCountsWithoutANewCall(t *testing.T) {
	b := newBench(t, server("a"))
	b.run("a", "update 1", time.Millisecond, false)
	number := b.transaction("a", "update 1", 0).Numbers[0]
	b.tick()
	b.kernel.counter("a", number).Idle = time.Minute
	require.Equal(t, time.Minute, of(b.tick()["a"])[key("update")].Idle)
	require.Equal(t, time.Minute, b.table.Totals("a").Idle)
}
