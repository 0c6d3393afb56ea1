package diagnose_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDiagnosePrintsAPage(t *testing.T) {
	out, sent, err := run(t, "diagnose orders-0 --at 2h --since 15m -o html")
	require.NoError(t, err)
	require.EqualValues(t, 900, sent.WindowSeconds)
	require.NotNil(t, sent.At)
	require.Regexp(t, `(?s)^<!doctype html>.*A lock.*job/settlement.*update balances.*</html>$`, out)
	require.NotContains(t, out, "\x1b")
}

func TestAPageHasEveryPodOfThePeriod(t *testing.T) {
	out, last, err := run(t, "diagnose --policy orders -o html")
	require.NoError(t, err)
	require.Equal(t, "orders-1", last.Pod)
	require.Regexp(t, `(?s)<h1>.*<h1>`, out)
}
