package units

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFormatBytes(t *testing.T) {
	fourDigits := func(n float64) string { return fmt.Sprintf("%.4g", n) }
	for _, c := range []struct {
		size           float64
		exact, rounded string
	}{
		{0, "0Mi", "0 bytes"},
		{1023, "1023 bytes", "1023 bytes"},
		{1024, "1Ki", "1Ki"},
		{1025, "1025 bytes", "1.001Ki"},
		{1536 << 20, "1536Mi", "1.5Gi"},
		{-1536 << 20, "-1536Mi", "-1.5Gi"},
		{2 << 30, "2Gi", "2Gi"},
		{1<<40 + 1<<20, "1048577Mi", "1Ti"},
		{1 << 50, "1024Ti", "1024Ti"},
	} {
		require.Equal(t, c.exact, FormatBytes(c.size, nil))
		require.Equal(t, c.rounded, FormatBytes(c.size, fourDigits))
	}
}

func TestFormats(t *testing.T) {
	for want, got := range map[string]string{
		"0.123":     Number(0.12345),
		"0.12":      Digits(0.12345),
		"10":        Digits(9.996),
		"12346":     Number(12345.6),
		"-1.5":      Digits(-1.5),
		"1200":      Decimal(1200, 2),
		"12.5%":     Percent(0.125),
		"1.53Gi":    Bytes(1.53 * (1 << 30)),
		"1.5Gi":     RoundedBytes(1.53*(1<<30), 1),
		"1.5 s":     Duration(1500 * time.Millisecond),
		"1.5s":      CompactDuration(1500 * time.Millisecond),
		"2h":        ExactDuration(2 * time.Hour),
		"−2 min":    Seconds(-120),
		"1 index":   Counted(1, "index"),
		"2 indexes": Counted(2, "index"),
		"0 entries": Counted(0, "entry"),
	} {
		require.Equal(t, want, got)
	}
}
