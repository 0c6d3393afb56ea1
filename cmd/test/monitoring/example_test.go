package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCountersOfTheExampleGrow(t *testing.T) {
	require.Equal(t, "# TYPE a_total counter\na_total{b=\"} 5\"} 6\nc_sum 1.5\nd{e=\"f\"} 2\n",
		string(grown([]byte("# TYPE a_total counter\na_total{b=\"} 5\"} 2\nc_sum 0.5\nd{e=\"f\"} 2\n"), 3)))
}
