//go:build browser

package report

import (
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
)

// look is what a browser makes of a page of some width, in pixels.
type look struct {
	Width  float64   `json:"width"`
	Height float64   `json:"height"`
	Lines  []float64 `json:"lines"`
	Texts  []float64 `json:"texts"`
	Across int       `json:"across"`
	Paper  string    `json:"paper"`
	Ink    string    `json:"ink"`
}

func lookAt(t *testing.T, page string, width int, args ...string) (l look) {
	t.Helper()
	browser.Measure(t, page, width, `(() => {
		const charts = all("figure").map(f => box(f).top), style = d.defaultView.getComputedStyle(d.body);
		return {
			width: d.documentElement.scrollWidth, height: d.body.scrollHeight, lines: all("svg path").map(p => box(p).width),
			texts: all("svg text").map(t => box(t).height), across: charts.filter(y => y === charts[1]).length, paper: style.backgroundColor, ink: style.color,
		};
	})()`, &l, args...)
	return l
}

// readable says what holds of the page whatever it is read on.
func (l look) readable(t *testing.T, width int) {
	t.Helper()
	require.EqualValues(t, width, l.Width, "nothing reaches over the edge")
	require.Len(t, l.Lines, 9, "roles in one chart, and six more, one of them with two lines")
	for _, w := range l.Lines {
		require.Greater(t, w, 150.0, "a line crosses its chart")
	}
	for _, h := range l.Texts {
		require.Greater(t, h, 10.0, "the smallest text can be read")
	}
}

func TestInABrowser(t *testing.T) {
	const (
		dark  = "--blink-settings=preferredColorScheme=0"
		light = "--blink-settings=preferredColorScheme=1"
	)
	page := pageOf(t, sample())
	t.Run("on a wide screen", func(t *testing.T) {
		l := lookAt(t, page, 1280, light)
		l.readable(t, 1280)
		require.Equal(t, 3, l.Across)
		require.Equal(t, "rgb(255, 255, 255)", l.Paper)
	})
	t.Run("on a phone", func(t *testing.T) {
		l := lookAt(t, page, 390, light)
		l.readable(t, 390)
		require.Equal(t, 1, l.Across)
	})
	t.Run("in the dark", func(t *testing.T) {
		l := lookAt(t, page, 1280, dark)
		l.readable(t, 1280)
		require.Equal(t, "rgb(21, 24, 27)", l.Paper)
	})
	t.Run("printed", func(t *testing.T) {
		// A sheet of A4 within its margins. Its rules must hold for who reads in the dark.
		l := lookAt(t, strings.Replace(page, "@media print", "@media all", 1), 718, dark)
		l.readable(t, 718)
		require.Equal(t, 2, l.Across)
		require.Equal(t, [2]string{"rgb(255, 255, 255)", "rgb(0, 0, 0)"}, [2]string{l.Paper, l.Ink})
	})
	t.Run("as it is seen", func(t *testing.T) {
		dir := t.TempDir()
		file := filepath.Join(dir, "report.html")
		shot := filepath.Join(dir, "report.png")
		require.NoError(t, os.WriteFile(file, []byte(page), 0o600))
		browser.Run(t, light, "--window-size=1280,2000", "--screenshot="+shot, "file://"+file)
		f, err := os.Open(shot)
		require.NoError(t, err)
		defer f.Close()
		picture, err := png.Decode(f)
		require.NoError(t, err)
		var lines int
		for y := range picture.Bounds().Dy() {
			for x := range picture.Bounds().Dx() {
				if r, g, b, _ := picture.At(x, y).RGBA(); r>>8 == 0 && g>>8 == 0x67 && b>>8 == 0xa5 {
					lines++
				}
			}
		}
		require.Greater(t, lines, 1000, "the curves are painted")
	})
}

func TestFailoverTimelineInABrowser(t *testing.T) {
	page := pageOf(t, reportWith(failover(), slowed(0)))
	for _, width := range []int{1280, 390} {
		var got struct {
			Width int       `json:"width"`
			Steps []float64 `json:"steps"`
		}
		browser.Measure(t, page, width, `({width: d.documentElement.scrollWidth, steps: all(".lanes circle").map(c => box(c).left)})`, &got)
		require.Equal(t, width, got.Width, "nothing reaches over the edge")
		require.Len(t, got.Steps, 5)
		require.IsIncreasing(t, got.Steps)
	}
}
