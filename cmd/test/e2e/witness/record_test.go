package witness

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRecord(t *testing.T) {
	write := func(startMS, endMS int64, acknowledged, present bool) Write {
		return Write{time.UnixMilli(startMS), time.UnixMilli(endMS), acknowledged, present}
	}
	r := Record{
		write(0, 10, true, true),
		write(100, 110, true, false),
		write(200, 3200, false, true), // committed, but never answered
		write(3200, 4200, false, false),
		write(4200, 4500, true, true),
		write(4500, 4510, true, true),
	}
	require.Equal(t, Record{r[1]}, r.Lost())
	length, resolution := r.Outage()
	require.Equal(t, 4390*time.Millisecond, length)
	require.Equal(t, 1300*time.Millisecond, resolution)
}
