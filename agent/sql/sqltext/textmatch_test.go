package sqltext

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

func TestAnyTextEndsWithLinearMemoryAndGivesASafePattern(t *testing.T) {
	grammar := parsertest.Grammar{
		Tokens:       strings.Fields("select from join where t `a` \"b\" ' \\ = <> in like count ( * ) , ? null sql_tsi_day é " + Omission),
		BytesPerByte: 1000,
	}
	safe := regexp.MustCompile(`^[a-z0-9_.]+(\[\^;\]\*[a-z0-9_.]+)?$`)
	parsertest.Check(t, grammar, func(text string) {
		skeleton := Skeleton(text)
		require.True(t, FitsSkeleton(skeleton, skeleton), "%q", text)
		require.Regexp(t, safe, SearchPattern([]string{text}))
	})
}
