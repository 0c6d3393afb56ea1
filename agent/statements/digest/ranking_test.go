package digest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStartupStatementsYieldToRecurringOnes(t *testing.T) {
	s := server("a")
	s.Top = 1
	b := newBench(t, s)
	run := func(text string, calls int) {
		for range calls {
			b.run("a", text, time.Millisecond, false)
		}
	}
	run("create", 1)
	run("alter", 1) // it takes the slot for the longest statement
	b.tick()

	run("shop", recurringCalls-1)
	require.NotContains(t, of(b.tick()["a"]), key("shop"), "ad hoc statements would replace one another constantly")
	run("shop", 1)
	require.Contains(t, of(b.tick()["a"]), key("shop"))
	run("report", 2*recurringCalls)
	require.Contains(t, of(b.tick()["a"]), key("shop"), "it is sticky")
	b.requireSum(t, "a")
}
