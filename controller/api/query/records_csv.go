package query

import (
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"google.golang.org/protobuf/types/known/durationpb"
)

var recordColumns = []string{
	"time", "member", "shard", "kind", "class", "durationSeconds", "user", "role", "database", "application", "client", "code",
	"rows", "digest", "statement", "tables", "tags", "rules", "traceID", "cpuSeconds", "runQueueSeconds", "queuedSeconds",
	"diskSeconds", "clientSeconds", "asleepSeconds", "unattributedSeconds",
}

var groupColumns = []string{"count", "failed", "totalSeconds", "longestSeconds", "first", "last", "statement"}

// WriteCSV writes the records or the groups. The last rows have only the column "note", which says what is missing.
func (r *Records) WriteCSV(w io.Writer) error {
	rows := [][]string{recordColumns}
	if len(r.GroupBy) > 0 {
		rows[0] = slices.Concat(r.GroupBy, groupColumns)
	}
	for _, x := range r.Records {
		rows = append(rows, x.cells())
	}
	for _, m := range r.Groups {
		g := m.Value
		rows = append(rows, append(r.KeysOf(g), fmt.Sprint(g.GetCount()), fmt.Sprint(g.GetFailed()), secondsCell(g.GetTotal()),
			secondsCell(g.GetLongest()), timeCell(g.GetFirst().AsTime()), timeCell(g.GetLast().AsTime()), g.GetText()))
	}
	rows[0] = append(slices.Clip(rows[0]), "note")
	for _, note := range slices.Concat([]string{r.Count()}, r.Failures(), r.Dropped(time.UTC)) {
		rows = append(rows, append(make([]string, len(rows[0])-1), note))
	}
	for i, row := range rows {
		rows[i] = make([]string, len(rows[0]))
		for j, cell := range row {
			rows[i][j] = asText(cell)
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

func (r Record) cells() []string {
	x, t := r.Record.Value, r.Record.Value.GetTimeSplit()
	return []string{
		timeCell(r.End()), r.Member, r.Shard, x.GetKind(), x.GetClass(), secondsCell(x.GetDuration()), x.GetUser(), x.GetRole(),
		x.GetDatabase(), x.GetApplication(), x.GetClient(), x.GetCode(), fmt.Sprint(x.GetRows()), x.GetDigest(), x.GetStatement(),
		strings.Join(x.GetTables(), " "), strings.Join(r.Tags(), " "), strings.Join(x.GetRules(), " "), r.TraceID(),
		secondsCell(t.GetCpu()), secondsCell(t.GetRunQueue()), secondsCell(t.GetQueued()), secondsCell(t.GetDisk()),
		secondsCell(t.GetClient()), secondsCell(t.GetAsleep()), secondsCell(t.GetUnattributed()),
	}
}

func timeCell(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000000Z") }

func secondsCell(d *durationpb.Duration) string {
	if d == nil {
		return ""
	}
	return strconv.FormatFloat(d.AsDuration().Seconds(), 'f', 6, 64)
}

// formulaStart also matches after a semicolon, which separates the cells in many locales.
var formulaStart = regexp.MustCompile(`(^|;)(["\pZ]*[=+@＝＋＠－-])`)

// asText keeps a spreadsheet from evaluating a cell, and a terminal from interpreting it.
func asText(cell string) string {
	return formulaStart.ReplaceAllString(strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, cell), "$1'$2")
}
