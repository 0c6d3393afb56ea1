//go:build browser

package page_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
)

// whole is a page as a browser shows it that has loaded its style sheet.
func whole(t *testing.T, m page.Main) string {
	t.Helper()
	var b strings.Builder
	require.NoError(t,
		page.Frame{User: "system:serviceaccount:core-banking:dba", Now: noon, Access: page.SeesNodes | page.SeesDrills}.Write(&b, m))
	sheet := `<link rel="stylesheet" href="/style.css">`
	require.Contains(t, b.String(), sheet)
	return strings.Replace(b.String(), sheet, "<style>"+page.Stylesheet()+"</style>", 1)
}

// TestInABrowser has all pages below each other, as wide as a desk's screen and as a phone's.
func TestInABrowser(t *testing.T) {
	var all strings.Builder
	kinds := pages(t)
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		require.NoError(t, kinds[name].Render(&all))
	}

	document := regexp.MustCompile(`(?s)<main>.*</main>`).ReplaceAllLiteralString(whole(t, kinds["/nodes"]),
		"<main>"+all.String()+"</main>")
	for _, width := range []int{1280, 390} {
		var got struct {
			Width  int      `json:"width"`
			Wider  []string `json:"wider"`
			Bars   int      `json:"bars"`
			Faint  int      `json:"faint"`
			Titles int      `json:"titles"`
		}
		browser.Measure(t, document, width, `{
			width: d.documentElement.scrollWidth,
			wider: all(".wide, .nodes section, .tiles").filter(e => e.scrollWidth > e.clientWidth).map(e => e.textContent.slice(0, 80)),
			bars: all("svg.bar").filter(b => box(b).width > 200 && box(b).height > 8 && box(b).height < 20).length,
			faint: all("svg.bar rect, svg path").filter(r => box(r).width < 1).length,
			titles: all(".wide td").filter(e => d.defaultView.getComputedStyle(e, "::before").content.startsWith('"')).length,
		}`, &got)
		require.Equal(t, width, got.Width, "nothing reaches over the edge")
		require.Empty(t, got.Wider, "nobody has to scroll sideways at %d", width)
		require.Equal(t, 14, got.Bars, "two lines for each of two nodes and four zones, and two targets")
		require.Zero(t, got.Faint, "all that is drawn can be seen")
		require.Equal(t, width == 390, got.Titles > 0, "on a phone each cell says what it is")
	}
}
