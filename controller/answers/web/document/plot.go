package document

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/measure"
)

// Plot draws the shapes of a chart, as SVG paths, for a page that has axes of its own.
type Plot struct{ axis axis }

// NewPlot returns a Plot for the steps from 0 to length seconds. Its top is a round value of at least peak.
func NewPlot(length float64, unit measure.Figure, peak float64) Plot {
	return Plot{axis{to: length, top: ceiling(unit, peak)}}
}

// Top returns the value at the upper edge.
func (p Plot) Top() float64 { return p.axis.top }

// ViewBox returns the rectangle that contains the paths.
func (Plot) ViewBox() string {
	return fmt.Sprint(chartLeft, chartTop, chartRight-chartLeft, chartEnd-chartTop)
}

// Line returns the path of a metric, or "" if it was not measured.
func (p Plot) Line(steps []measure.Step, f measure.Figure) string { return p.axis.path(steps, f) }

// Stack returns an area for each metric, on top of those before it. That of a metric without a positive value is "".
func (p Plot) Stack(steps []measure.Step, figures []measure.Figure) (areas []string) {
	a := p.axis
	below := make([]float64, len(steps))
	for _, f := range figures {
		var b strings.Builder
		for i, s := range steps {
			v := s.Figures[f]
			if v <= 0 || s.End() <= a.from || s.At >= a.to {
				continue
			}
			fmt.Fprintf(&b, "M%s %sV%sH%sV%[2]sZ",
				coordinate(a.x(s.At)), coordinate(a.y(below[i])), coordinate(a.y(below[i]+v)), coordinate(a.x(s.End())))
			below[i] += v
		}
		areas = append(areas, b.String())
	}
	return areas
}
