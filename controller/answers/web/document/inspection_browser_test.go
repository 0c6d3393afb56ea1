//go:build browser

package document

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestInspectionInABrowser(t *testing.T) {
	in := &query.Inspection{Clusters: []query.InspectedCluster{{Name: strings.Repeat("x", 63), Checks: []query.InspectionCheck{
		{Name: "replication-lag", Result: query.CheckFailed, Evidence: []string{strings.Repeat("y", 200)}},
	}}}}
	var page strings.Builder
	require.NoError(t, WriteInspection(in, &page))
	var got struct {
		Width  int
		Target string
	}
	browser.Measure(t, page.String(), 390,
		`({width: d.documentElement.scrollWidth, target: d.body.innerText})`, &got)
	require.Equal(t, 390, got.Width, "the page fits on a phone")
	require.Contains(t, got.Target, "0 of 100")
	require.Contains(t, got.Target, "replication-lag")
}
