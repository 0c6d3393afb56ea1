package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSeriesAreFoundByNameAndLabels(t *testing.T) {
	const text = `# HELP db_x Of x.
db_x{instance="/a:1",op="select"} 3
db_x{instance="/a:1",op="insert"} 4
db_x{instance="/a:21",op="select"} 5e+06
db_x_total{instance="/a:1",op="select"} 6
process_start_time_seconds 1.7e+09
`
	require.Equal(t, []float64{3}, series(text, "db_x", `:1"`, `op="select"`))
	require.Equal(t, []float64{5e6}, series(text, "db_x", `:21"`))
	require.Equal(t, []float64{1.7e9}, series(text, "process_start_time_seconds"))
	require.Empty(t, series(text, "db"))
}
