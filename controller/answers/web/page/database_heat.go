package page

import (
	"fmt"
	"math"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// heatLevels is the number of shades above zero.
	heatLevels = 8
	// heatRows limits the rows. The last one then has the highest value of all remaining shards.
	heatRows = 12
	// heatRowPixels is the height of a row, and heatLabelBytes what fits beside it.
	heatRowPixels  = 22
	heatLabelBytes = 16
)

type heatRow struct {
	label  string
	values []float32
}

func (p databasePage) heatMaps() g.Node {
	loads := p.heatMap("Load by shard", func(s query.Shard) []float32 { return s.Loads })
	calls := p.heatMap("Calls per second by shard", func(s query.Shard) []float32 { return s.Calls })
	return g.If(loads != nil || calls != nil, h.Section(h.Class("card"), h.Div(h.Class("heat-maps"), loads, calls)))
}

func (p databasePage) heatRows(values func(query.Shard) []float32) (rows []heatRow) {
	shards := p.Shards
	if len(shards) > heatRows {
		shards = p.WorstShards()
	}

	for _, s := range shards {
		rows = append(rows, heatRow{printable(s.Label()), values(s)})
	}
	if len(rows) <= heatRows {
		return rows
	}

	rest := rows[heatRows-1:]
	highest := slices.Clone(rest[0].values)
	for _, row := range rest {
		for i, v := range row.values {
			highest[i] = max(highest[i], v)
		}
	}
	return append(rows[:heatRows-1], heatRow{fmt.Sprintf("max of %d more", len(rest)), highest})
}

// heatMap is a chart for the script, which shows the values under the pointer and selects periods.
func (p databasePage) heatMap(title string, values func(query.Shard) []float32) g.Node {
	rows := p.heatRows(values)
	top := heatTop(rows)
	if top == 0 {
		return nil
	}

	var labels g.Group
	for i, row := range rows {
		labels = append(labels, shape("text", "value", g.Text(labelEnd(row.label)),
			"x", "-6", "y", percent((float64(i)+0.5)/float64(len(rows))), "dy", "4"))
	}

	c := heatChart(p.between(p.From, p.To), rows)
	return h.Figure(h.Class("chart heat"),
		h.FigCaption(h.B(g.Text(title)), h.Span(g.Text("0"), h.I(h.Class("scale")), g.Text(number(float64(top)))),
			h.Span(h.I(h.Class("no-data")), g.Text("no data"))),
		h.Div(h.Class("plot"), h.TabIndex("0"), h.Role("group"), c.data(),
			h.Aria("label", title+". Arrow keys read the values."),
			h.SVG(h.Height(fmt.Sprint(len(rows)*heatRowPixels)), labels, c.timeAxis(), heatCells(rows, top))))
}

// heatTop returns the value of the darkest shade. An even load stays pale, so that only an outlier draws the eye.
func heatTop(rows []heatRow) float32 {
	var peaks []float32
	for _, row := range rows {
		peaks = append(peaks, max(0, slices.Max(row.values)))
	}
	if len(peaks) == 0 {
		return 0
	}
	slices.Sort(peaks)
	return max(slices.Max(peaks), unevenFactor*peaks[(len(peaks)-1)/2])
}

// labelEnd keeps the end of a long name, where shards differ.
func labelEnd(name string) string {
	if len(name) <= heatLabelBytes {
		return name
	}
	return "…" + name[len(name)-heatLabelBytes+1:]
}

func heatChart(axis view, rows []heatRow) chart {
	c := chart{view: axis}
	length := axis.length().Seconds() / float64(len(rows[0].values))
	for i := range rows[0].values {
		c.steps = append(c.steps, measure.Step{At: float64(i) * length, Seconds: length, Figures: measure.Figures{}})
	}

	for _, row := range rows {
		figure := measure.Figure("shard " + row.label)
		c.lines = append(c.lines, series{figure: figure, name: row.label})
		for i, v := range row.values {
			if v >= 0 {
				c.steps[i].Figures[figure] = float64(v)
			}
		}
	}
	return c
}

// heatCells draws one path for each shade. Unknown cells show the hatched background.
func heatCells(rows []heatRow, top float32) g.Node {
	var shades [heatLevels + 1]strings.Builder
	var borders strings.Builder
	for y, row := range rows {
		fmt.Fprintf(&borders, "M0 %dh%d", y, len(row.values))
		for x, v := range row.values {
			if v >= 0 {
				fmt.Fprintf(&shades[int(math.Round(float64(heatLevels*v/top)))], "M%d %dh1v1h-1z", x, y)
			}
		}
	}

	var paths g.Group
	for level := range shades {
		paths = append(paths, shape("path", fmt.Sprint("shade shade", level), nil, "d", shades[level].String()))
	}

	return shape("svg", "", append(paths, shape("path", "border", nil, "d", borders.String())),
		"viewBox", fmt.Sprint(0, 0, len(rows[0].values), len(rows)), "preserveAspectRatio", "none")
}
