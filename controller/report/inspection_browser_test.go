//go:build browser

package report

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
)

func TestInspectionInABrowser(t *testing.T) {
	in := Inspection{Clusters: []InspectedCluster{{Name: strings.Repeat("x", 63), Checks: []InspectionCheck{
		{Name: "replication-lag", Result: CheckFailed, Evidence: []string{strings.Repeat("y", 200)}},
	}}}}
	var page strings.Builder
	require.NoError(t, in.HTML(&page))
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
