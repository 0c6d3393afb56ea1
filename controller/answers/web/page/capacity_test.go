package page

import (
	"context"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var capacityTime = time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)

// growingVolume has gained 1 GiB on each of 70 days, and holds 100.
func growingVolume() query.UsageHistory {
	history := query.UsageHistory{Start: capacityTime.Add(-70 * day)}
	history.Name = "shop/orders-0:<b>data"
	history.Resource = query.ResourceStorage
	history.Usage.Capacity = 100 << 30
	history.Usage.Peak = 70 << 30

	outlook := &history.Usage.Outlook
	outlook.State = query.OutlookFills
	outlook.Earliest = capacityTime.Add(25 * day)
	outlook.Expected = capacityTime.Add(30 * day)

	for i := range int64(70) {
		history.Values = append(history.Values, (i+1)<<30)
	}

	return history
}

func TestTrendChartContinuesThePeaksToTheCapacity(t *testing.T) {
	steps := trendChart(growingVolume(), capacityTime).steps
	require.EqualValues(t, 70<<30, steps[69].Figures[measure.MemoryInUse])
	require.NotContains(t, steps[69].Figures, expectedFigure)
	require.NotContains(t, steps[70].Figures, measure.MemoryInUse)
	require.EqualValues(t, 85<<30, steps[85].Figures[expectedFigure])
	require.EqualValues(t, 88<<30, steps[85].Figures[earliestFigure])
	require.NotContains(t, steps[85].Figures, latestFigure, "it lies beyond the horizon")
}

func TestCapacityPageAsksForItsScopeAndKeepsNamesAsText(t *testing.T) {
	history := growingVolume()
	reply := &query.Capacity{
		Time:      capacityTime,
		Histories: []query.UsageHistory{history},
		Instances: []query.InstanceCapacity{{Namespace: "shop", Pod: "orders-0"}},
		Volumes: []query.VolumeCapacity{{
			Directories: []string{history.Name},
			Storage:     history.Usage,
		}},
	}

	source := Source{Queries: querytest.Func(func(_ context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		if namespace == "" {
			return nil, query.ErrForbidden
		}

		require.Equal(t, "shop", namespace)
		require.Equal(t, "fast", spec.Pool)

		return reply, nil
	})}

	render := func(address string) string {
		u, err := url.Parse(address)
		require.NoError(t, err)

		m, err := source.Page(t.Context(), u, capacityTime)
		require.NoError(t, err)

		var html strings.Builder
		require.NoError(t, m.Render(&html))

		return html.String()
	}

	require.Contains(t, render("/capacity"), "Choose a namespace")

	html := render("/capacity?namespace=shop&pool=+fast")
	require.Contains(t, html, "The storage of volume shop/orders-0:&lt;b&gt;data fills first: 2027-01-30 or later.")
	require.Contains(t, html, `<path class="expected"`)
	require.NotContains(t, html, "<b>data")
	require.NotContains(t, html, ">Load<", "the browser sorts by a column of that name, and not by what fills first")
}
