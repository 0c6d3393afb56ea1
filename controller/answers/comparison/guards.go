package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/report"
)

// ParseGuard parses a --guard value. It rejects a limit that no measurement could be compared with.
func ParseGuard(text string) (crdtypes.GuardLimit, error) {
	text = strings.Join(strings.Fields(text), "")
	g, err := faultspec.ParseGuard(text)
	if err != nil {
		return g.GuardLimit, err
	}
	if strings.Contains(text, "of=") {
		return g.GuardLimit, fmt.Errorf("invalid --guard %q: a comparison always covers all members; remove of=", text)
	}

	measured := measure.Step{Seconds: 1, Figures: measure.Figures{}}
	for _, figure := range []measure.Figure{
		measure.Rate, measure.P99, measure.Lag, measure.Waiting + "throttled", measure.Waiting + "memory",
		measure.RemoteClients, measure.Resets, measure.FailedConnects,
	} {
		measured.Figures[figure] = 1
	}

	_, _, err = guard.NewGuard(&g.GuardLimit, []measure.Measured{{Step: measured}})
	if err != nil {
		return g.GuardLimit, fmt.Errorf("invalid --guard %q: %w", text, err)
	}
	return g.GuardLimit, nil
}

// checkGuards adds a check for each of the user's limits. The earlier period is their baseline.
func (c *comparison) checkGuards() {
	for i := range c.Guards {
		limit := &c.Guards[i]

		var found findings
		var values []string
		var figure crdtypes.GuardFigure
		for _, g := range keysOf(c.after.groups) {
			status, value := c.checkGuard(&found, limit, g)
			figure = cmp.Or(figure, status.Figure)
			if value != "" {
				values = append(values, value+" on the "+g.String())
			}
		}

		if len(found)+len(values) == 0 {
			found.add(query.Unknown, "no member has the measurement that this guard limits")
		}
		c.addCheck(strings.TrimSpace("guard "+string(figure)), found, "within the limit: "+strings.Join(limited(values, 3), ", "))
	}
}

// checkGuard judges the average of a group's members, or each member's steps if the guard has a duration. value is
// empty if the guard does not apply.
func (c *comparison) checkGuard(found *findings, limit *crdtypes.GuardLimit, g query.Group) (_ crdtypes.GuardStatus, value string) {
	before := c.before.group(g)
	after := c.after.group(g)
	onStatements := limit.MaxP99 != "" || limit.MaxErrors != "" || limit.MinRate != nil
	if len(before.steps) == 0 || onStatements && !before.isUsed() {
		return crdtypes.GuardStatus{}, ""
	}

	width := max(before.width, after.width)
	status, applies, err := guard.NewGuard(limit, []measure.Measured{average(c.measurements(before), width)})
	if err != nil {
		found.add(query.Unknown, "on the %s, %v", g, err)
	}
	if !applies {
		return status, ""
	}

	series := c.measurements(after)
	mean := average(series, width)
	if limit.MaxErrors != "" && mean.ErrorsUnknown != "" {
		found.add(query.Unknown, "on the %s, %s", g, mean.ErrorsUnknown)
		return status, ""
	}
	if limit.For == nil {
		series = [][]measure.Measured{{mean}}
	}

	for _, steps := range series {
		// The end of the period counts as heard, because other checks judge missing steps.
		result, err := guard.Evaluate(&status, steps, time.Time{}, c.After.To, c.After.To)
		switch {
		case err != nil:
			found.add(query.Unknown, "on the %s, %v", g, err)
		case result.Broken != "":
			found.add(query.Worse, "on the %s, %s", g, result.Broken)
		case !math.IsNaN(result.Worst):
			status.Worst = guard.Worst(&status, result.Worst)
		}
	}
	return status, status.Worst
}

// measurements returns the steps of each member.
func (c *comparison) measurements(a *activity) [][]measure.Measured {
	histories := map[string]*agentpb.HistoryReply{}
	for _, s := range a.steps {
		h := cmp.Or(histories[s.member.Name], &agentpb.HistoryReply{Engine: s.timeline.GetEngine()})
		h.Steps = append(h.Steps, s.HistoryStep)
		histories[s.member.Name] = h
	}

	var all [][]measure.Measured
	for _, name := range slices.Sorted(maps.Keys(histories)) {
		all = append(all, report.StepsWithNetwork(histories[name], c.Addresses))
	}
	return all
}

// average returns one step with the means of all. The p99 of a step is the highest of its parts, so both periods take
// the highest in slices of one width, and then their median.
func average(members [][]measure.Measured, width time.Duration) measure.Measured {
	mean := measure.Measured{Step: measure.Step{Figures: measure.Figures{}}}
	seconds := map[measure.Figure]float64{}
	var percentiles []float64

	for _, steps := range members {
		highest := map[time.Time]float64{}
		var covered float64
		for _, s := range steps {
			covered += s.Seconds
			mean.Start = cmp.Or(mean.Start, s.Start)
			mean.ErrorsUnknown = cmp.Or(mean.ErrorsUnknown, s.ErrorsUnknown)
			for figure, value := range s.Figures {
				mean.Figures[figure] += value * s.Seconds
				seconds[figure] += s.Seconds
			}

			p99, timed := s.Figures[measure.P99]
			if timed {
				slice := s.Start.Truncate(width)
				highest[slice] = max(highest[slice], p99)
			}
		}
		mean.Seconds = max(mean.Seconds, covered)
		percentiles = slices.AppendSeq(percentiles, maps.Values(highest))
	}

	for figure := range mean.Figures {
		mean.Figures[figure] /= seconds[figure]
	}
	if len(percentiles) > 0 {
		mean.Figures[measure.P99] = median(percentiles)
	}
	return mean
}
