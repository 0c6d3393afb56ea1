package expect

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func timesOf(t *testing.T, calls, cpu, asleep int) Times {
	const output = `{"instances": [{"id": "other"}, {"id": "default/orders-0/main", "pod": "orders-0", "digests": [
		{"id": "a", "duration": {"count": "%d", "sum": "%ds"}, "timeSplit": {"cpu": "%ds", "asleep": "%ds"}}]}]}`
	times, err := ReadTimes(fmt.Appendf(nil, output, calls, cpu+asleep, cpu, asleep), "orders-0")
	require.NoError(t, err)
	return times
}

func TestAddedTimeExcludesTheUsualTimePerCall(t *testing.T) {
	start := timesOf(t, 100, 50, 0)
	healthy := timesOf(t, 200, 60, 0)

	locked := Added(start, healthy, timesOf(t, 400, 81, 9))
	require.InDelta(t, 10, locked.Total, 1e-9)
	require.NoError(t, locked.Check("asleep"))
	require.ErrorContains(t, locked.Check("cpu"), "only 10% of 10.0 added seconds")

	mixed := Added(start, healthy, timesOf(t, 400, 85, 5))
	require.Error(t, mixed.Check("asleep"))
	require.NoError(t, mixed.Check("asleep", "cpu"))

	require.ErrorContains(t, Added(start, healthy, timesOf(t, 400, 80, 1)).Check("asleep"), "only 1.0 seconds were added")
	require.InDelta(t, 9, Added(start, healthy, timesOf(t, 400, 75, 9)).Total, 1e-9, "a class that shrank counts as zero")
}

func TestTimesOfAnAbsentInstance(t *testing.T) {
	_, err := ReadTimes([]byte(`{"instances": []}`), "orders-0")
	require.ErrorContains(t, err, `no instance "orders-0"`)
}
