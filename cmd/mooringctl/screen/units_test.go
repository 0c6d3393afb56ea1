package screen

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/units"
)

func TestSizeUsesHumanUnits(t *testing.T) {
	for bytes, want := range map[int64]string{
		0: "0", 700: "700B", 4096: "4Ki", 536870912: "512Mi", 536870913: "512Mi", 1 << 30: "1Gi", 3 << 29: "1536Mi",
		64<<30 + 12345: "64Gi",
	} {
		require.Equal(t, want, units.Size(bytes))
	}
}

func TestDurationDropsTrailingZeroUnits(t *testing.T) {
	for _, text := range []string{"0s", "300ms", "10s", "2m", "10m", "2m30s", "2h", "1h10m", "25h23m54s", "1h0m10s"} {
		d, err := time.ParseDuration(text)
		require.NoError(t, err)
		require.Equal(t, text, units.ExactDuration(d))
	}
}

func TestSetFlagQuotesShellCharacters(t *testing.T) {
	require.Equal(t, "--set delay=100ms", SetFlag("delay", "100ms"))
	require.Equal(t, "--set 'statement=select * from t'", SetFlag("statement", "select * from t"))
}
