package exporter

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestStatementsAreSplitAtTheObjective(t *testing.T) {
	// Bucket -8 ends at 500 ms, and bucket -7 at 545 ms.
	all := []state.Operation{
		{Name: "select", Native: map[int]uint64{-80: 1000, -8: 10, -7: 100}},
		{Name: "update", Error: true, Native: map[int]uint64{8: 1}},
		{Name: "ddl", Native: map[int]uint64{8: 7}},
	}
	for milliseconds, want := range map[time.Duration]uint64{20: 111, 500: 101, 522: 51, 546: 1, 2000: 0} {
		met, missed := splitAt(all, milliseconds*time.Millisecond)
		require.Equal(t, []uint64{1111 - want, want}, []uint64{met, missed}, "%d ms", milliseconds)
	}
}
