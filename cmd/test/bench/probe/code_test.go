package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestValuesOfABenchmark(t *testing.T) {
	const out = `goos: linux
BenchmarkKey/point-2         	 9583714	       123.9 ns/op	 290.63 MB/s	         3.442 ns/B	       0 B/op	       0 allocs/op
BenchmarkKey/bulk         	  270000	      4400 ns/op	 930.00 MB/s	         1.075 ns/B	       0 B/op	       2 allocs/op
BenchmarkKey/bulk         	  270000	      4500 ns/op	 910.00 MB/s	         1.100 ns/B	       0 B/op	       0 allocs/op
BenchmarkKeyring/point-2         	 9583714	       1 ns/op
PASS
`
	got, err := benchmarkValues(out, "BenchmarkKey", "ns/B")
	require.NoError(t, err)
	require.Equal(t, map[string][]float64{"point": {3.442}, "bulk": {1.075, 1.1}}, got)
	got, err = benchmarkValues(out, "BenchmarkKey", "allocs/op")
	require.NoError(t, err)
	require.Equal(t, map[string][]float64{"point": {0}, "bulk": {2, 0}}, got)
	_, err = benchmarkValues(out, "BenchmarkKey", "ms/op")
	require.Error(t, err)
}
