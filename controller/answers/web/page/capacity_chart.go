package page

import (
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// The lines of a trend's chart, in addition to the daily peak.
const (
	capacityFigure measure.Figure = "capacity"
	expectedFigure measure.Figure = "expected"
	earliestFigure measure.Figure = "earliest"
	latestFigure   measure.Figure = "latest"
)

func capacityCharts(result *query.Capacity) g.Node {
	if len(result.Histories) == 0 {
		return nil
	}

	charts := g.Map(result.Histories, func(history query.UsageHistory) g.Node {
		return trendChart(history, result.Time).draw()
	})

	return card("Daily peaks", h.Div(h.Class("small-charts"), charts))
}

// trendChart continues the daily peaks to the dates on which they reach the capacity.
func trendChart(history query.UsageHistory, now time.Time) chart {
	outlook := history.Usage.Outlook

	c := chart{
		title: history.Name + ", " + string(history.Resource),
		unit:  measure.MemoryInUse,
	}

	scale := 1.0
	if history.Resource == query.ResourceCPU {
		c.unit = measure.CPU
		scale = 0.001
	}

	c.lines = []series{
		lineOf(c.unit, "Peak", "a"),
		lineOf(expectedFigure, "Forecast", "expected"),
		lineOf(earliestFigure, "Earliest", "range"),
		lineOf(latestFigure, "Latest", "range"),
		lineOf(capacityFigure, "Capacity", "limit"),
	}

	c.view.from = history.Start
	c.view.to = now
	if outlook.State == query.OutlookFills {
		c.view.to = outlook.Expected.Add(outlook.Expected.Sub(now)/2 + day)
	}

	capacity := scale * float64(history.Usage.Capacity)
	level := scale * float64(history.Usage.Peak)
	dates := map[measure.Figure]time.Time{
		expectedFigure: outlook.Expected,
		earliestFigure: outlook.Earliest,
		latestFigure:   outlook.Latest,
	}

	for i := range int(c.view.length()/day) + 1 {
		start := time.Duration(i) * day
		figures := measure.Figures{capacityFigure: capacity}

		if i < len(history.Values) && history.Values[i] > 0 {
			figures[c.unit] = scale * float64(history.Values[i])
		}

		ahead := history.Start.Add(start).Sub(now)
		for figure, date := range dates {
			if ahead >= 0 && ahead < date.Sub(now) {
				figures[figure] = level + (capacity-level)*float64(ahead)/float64(date.Sub(now))
			}
		}

		c.steps = append(c.steps, measure.Step{
			At:      start.Seconds(),
			Seconds: day.Seconds(),
			Figures: figures,
		})
	}

	return c
}

func lineOf(figure measure.Figure, name, class string) series {
	return series{
		figure: figure,
		name:   name,
		class:  class,
	}
}
