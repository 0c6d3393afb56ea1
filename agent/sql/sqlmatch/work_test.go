package sqlmatch

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

func TestTheWorkOfAnExpressionIsBounded(t *testing.T) {
	protocols := []Protocol{PostgreSQL, MySQL, PostgreSQL, MySQL, Redis, MongoDB}
	inputs := 0
	parsertest.Check(t, parsertest.Grammar{
		Starts:       []string{"select ", "insert into t values ", "set ", "fetch ", "close ", ""},
		Tokens:       strings.Fields(`a in values row array cast date to current of ? ? ( ) [ ] , ; = - :: . ... … ' "a" " \ /* 表`),
		Repeats:      [][4]string{{"select ", "?+", "", ""}, {"select ", "in(?::a)", "", ""}},
		BytesPerByte: 1000,
	}, func(input string) {
		inputs++
		expression, err := Expression(protocols[inputs%len(protocols)], input[:min(len(input), MaxStatement)])

		// An automaton takes up to maxStates, so only a sample of the short inputs is compiled.
		if err != nil || inputs%101 != 0 || len(input) > 100 {
			return
		}
		if _, err := Compile(expression); err != nil {
			require.ErrorIs(t, err, ErrTooLong, input)
		}
	})
}
