package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// briefShards keeps the statements on the first screen.
	briefShards = 10
	// trendCells is the width of a shard's load over time.
	trendCells = 15
)

// DatabaseView renders a database for `top` and `diagnose`.
type DatabaseView struct {
	Columns, Statements int
	// Sort is one of Sorts. Keys that a sum lacks sort by load.
	Sort string
	// Wide lists all shards.
	Wide bool
}

// Lines renders the verdict, the shards and the summed statements.
func (v DatabaseView) Lines(d *query.Database) []string {
	health, reason := d.Verdict()
	lines := []string{
		Clean(fmt.Sprintf("database %s: %s, over %s", d.Name, d.Size(), units.CompactDuration(d.To.Sub(d.From)))),
		Clean(strings.ToUpper(health) + "  " + reason),
	}
	if omissions := d.Omissions(); omissions != "" {
		lines = append(lines, Clean(omissions))
	}
	if d.Widened {
		lines = append(lines, widened)
	}
	return slices.Concat(lines, []string{""}, v.shardLines(d), v.statementLines(d))
}

func (v DatabaseView) shardLines(d *query.Database) []string {
	t := table{
		head: strings.Fields("SHARD HEALTH CALLS/S LOAD TREND MEMBER ROLE STATE LAG NODE"),
		left: map[int]bool{0: true, 1: true, 4: true, 5: true, 6: true, 7: true, 9: true},
	}
	addOthers := func(label string, members []query.Member) {
		for _, m := range members {
			t.add(slices.Concat([]string{label, m.Health}, activityCells(m.Activity), []string{""}, memberCells(m))...)
		}
	}
	addOthers("(gateway)", d.Gateways)
	addOthers("(config)", d.ConfigServers)
	shards := d.WorstShards()
	var top float32
	for _, s := range shards {
		top = slices.Max(append([]float32{top}, s.Loads...))
	}

	if !v.Wide {
		shards = shards[:min(len(shards), briefShards)]
	}

	for _, s := range shards {
		cells := slices.Concat(
			[]string{cmp.Or(s.Name, "unknown"), s.Health()}, activityCells(s.Activity), []string{loadTrend(s.Loads, top)})
		for i, m := range s.Members {
			if i == 0 || len(shards) == len(d.Shards) || m.Health != agentpb.HealthOK {
				t.add(slices.Concat(cells, memberCells(m))...)
				clear(cells)
			}
		}
	}

	if more := len(d.Shards) - len(shards); more > 0 {
		return append(t.lines(), fmt.Sprintf("%d more shards and the healthy replicas are not shown: use -o wide", more))
	}
	return t.lines()
}

func activityCells(a *query.Activity) []string {
	if a == nil {
		return []string{unknown, unknown}
	}
	return []string{units.CompactNumber(a.CallsPerSecond), units.CompactNumber(a.Load)}
}

func memberCells(m query.Member) []string {
	lag := "-"
	switch {
	case m.LagSeconds != nil:
		lag = units.CompactDuration(toDuration(*m.LagSeconds))
	case m.LagBytes != nil:
		lag = units.FormatBytes(float64(*m.LagBytes), units.CompactNumber)
	case m.Role == state.RoleReplica:
		lag = unknown
	}
	return []string{m.Name, cmp.Or(m.Role, "-"), m.State, lag, m.Node}
}

// loadTrend draws one row of the heat map. Unknown parts are blank.
func loadTrend(loads []float32, top float32) string {
	bars := []rune("▁▂▃▄▅▆▇█")
	var row []rune
	for part := range slices.Chunk(loads, 1+(len(loads)-1)/trendCells) {
		if load := slices.Max(part); load < 0 {
			row = append(row, ' ')
		} else {
			row = append(row, bars[int(load/cmp.Or(top, 1)*float32(len(bars)-1))])
		}
	}
	return string(row)
}

func (v DatabaseView) statements(d *query.Database) []query.Statement {
	all := slices.SortedStableFunc(slices.Values(d.Statements), func(a, b query.Statement) int {
		switch v.Sort {
		case "calls":
			return cmp.Compare(b.CallsPerSecond, a.CallsPerSecond)
		case "mean":
			return cmp.Compare(b.Slowest.Value, a.Slowest.Value)
		}
		return cmp.Compare(b.Load, a.Load)
	})
	return all[:min(len(all), v.Statements)]
}

func (v DatabaseView) statementLines(d *query.Database) []string {
	t := table{
		head: []string{"LOAD", "CALLS/S", "SHARDS", "MOST CALLS", "SLOWEST MEAN", "OTHERS", "DIGEST", "TEXT"},
		left: map[int]bool{3: true, 4: true, 6: true, 7: true},
	}
	for _, s := range v.statements(d) {
		t.add(units.CompactNumber(s.Load), units.CompactNumber(s.CallsPerSecond), fmt.Sprint(s.Shards, "/", len(d.Shards)),
			dash(s.Busiest.Value > 0, units.FixedPercent(s.Busiest.Value)+" "+s.Busiest.Shard),
			dash(s.Slowest.Value > 0, units.CompactDuration(toDuration(s.Slowest.Value))+" "+s.Slowest.Shard),
			dash(s.MedianSeconds > 0, units.CompactDuration(toDuration(s.MedianSeconds))), s.Digest, cmp.Or(s.Text, "-"))
	}

	if len(t.rows) == 0 {
		return nil
	}

	t.fitStatements(v.Columns)
	return append([]string{""}, t.lines()...)
}

// ShowDatabases puts databases at the top of the frame.
func (f *Frame) ShowDatabases(all []*query.Database, v DatabaseView) {
	f.Databases = all
	f.databaseView = v
}

func (f *Frame) databaseLines(columns int) (lines []string) {
	v := f.databaseView
	v.Columns = columns
	for _, d := range f.Databases {
		lines = slices.Concat(lines, v.Lines(d), []string{""})
	}
	return lines
}

// isSummed reports whether a database's table replaces the row of a digest. It has no errors and percentiles.
func (f *Frame) isSummed(x Digest) bool {
	v := f.databaseView
	if v.Wide || v.Sort == "p99" || x.Errors > 0 {
		return false
	}
	return slices.ContainsFunc(f.Databases, func(d *query.Database) bool {
		copies := d.Members()[len(d.Gateways)+len(d.ConfigServers):]
		return slices.ContainsFunc(v.statements(d), func(s query.Statement) bool { return s.Digest == x.ID }) &&
			slices.ContainsFunc(copies, func(m query.Member) bool { return m.Name == x.name })
	})
}
