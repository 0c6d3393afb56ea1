// Package parsertest checks that a parser ends, and allocates in proportion to its input.
//
// Random bytes rarely get past a parser's first token, so the inputs are random sequences of its own tokens.
package parsertest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	shortInputs = 5000
	shortTokens = 16
	// A long input repeats a few tokens, which is what makes quadratic work visible.
	longInputs     = 150
	longBytes      = 16 << 10
	repeatedTokens = 7
	// fixedBytes is what a parser may allocate for any input.
	fixedBytes = 256 << 10
	// hangsAfter is far above the time of any input on a slow machine.
	hangsAfter = 2 * time.Minute
)

// Grammar describes the inputs of a parser.
type Grammar struct {
	// An input is one of Starts, if there are any, and then Tokens.
	Starts, Tokens []string
	// Repeats has long inputs that chance would not find: a start, a part to repeat, a middle and another part to repeat.
	Repeats [][4]string
	// BytesPerByte is what the parser may allocate for each byte of a long input.
	BytesPerByte uint64
}

// Check calls parse with the same inputs in every run. The test must not run in parallel with others.
func Check(t *testing.T, g Grammar, parse func(input string)) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	start := func() string {
		if len(g.Starts) == 0 {
			return ""
		}
		return g.Starts[random.IntN(len(g.Starts))]
	}
	tokens := func(limit int) string {
		var b strings.Builder
		for range random.IntN(limit + 1) {
			if random.IntN(4) > 0 {
				b.WriteByte(' ')
			}
			b.WriteString(g.Tokens[random.IntN(len(g.Tokens))])
		}
		return b.String()
	}

	for range shortInputs {
		run(t, parse, start()+tokens(shortTokens))
	}

	repeats := append([][4]string{}, g.Repeats...)
	for range longInputs {
		repeats = append(repeats, [4]string{start() + tokens(3), tokens(repeatedTokens), tokens(3), tokens(2)})
	}
	for _, parts := range repeats {
		count := longBytes / max(1, len(parts[1])+len(parts[3]))
		input := parts[0] + strings.Repeat(parts[1], count) + parts[2] + strings.Repeat(parts[3], count)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		run(t, parse, input)
		runtime.ReadMemStats(&after)

		allocated := after.TotalAlloc - before.TotalAlloc
		if allocated > fixedBytes+g.BytesPerByte*uint64(len(input)) && !detectsRaces() {
			t.Errorf("%q, repeated to %d bytes, allocates %d KiB", parts, len(input), allocated>>10)
		}
	}
}

// detectsRaces reports whether the race detector is on. It makes sync.Pool drop items at random, so a regular expression
// then allocates its work space again and again.
func detectsRaces() bool {
	build, ok := debug.ReadBuildInfo()

	return ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

func run(t *testing.T, parse func(string), input string) {
	t.Helper()
	hang := time.AfterFunc(hangsAfter, func() { panic(fmt.Sprintf("the parser does not end on %.500q", input)) })
	defer hang.Stop()
	defer func() {
		if cause := recover(); cause != nil {
			t.Fatalf("the parser panics on %.500q: %v", input, cause)
		}
	}()
	parse(input)
}
