package query

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/units"
)

var recordColumns = []string{
	"time", "member", "shard", "kind", "class", "durationSeconds", "user", "role", "database", "application", "client", "code",
	"rows", "digest", "statement", "tables", "tags", "rules", "traceID", "cpuSeconds", "runQueueSeconds", "queuedSeconds",
	"diskSeconds", "clientSeconds", "asleepSeconds", "unattributedSeconds",
}

var groupColumns = []string{"count", "failed", "totalSeconds", "longestSeconds", "first", "last", "statement"}

// ExportCSV writes up to limit records or groups of a search as they arrive. The last rows have only the column "note",
// which says what is missing. It calls progress after each page, and returns the result of EachPage.
func ExportCSV(
	ctx context.Context, w io.Writer, ask RecordSource, spec RecordsRequest, limit int, progress func(written, total int),
) (*Records, error) {
	file := csvFile{writer: csv.NewWriter(w)}

	summary, err := EachPage(ctx, ask, spec, limit, func(page *Records) error {
		err := file.writePage(page)
		if err != nil {
			return err
		}

		progress(file.records, min(limit, file.matched))
		return nil
	})
	if err != nil {
		// Without this note, the part that is written would look like the whole result.
		if file.columns > 0 {
			_ = file.writeNotes([]string{"the export has failed after " + units.Counted(file.records, "record")})
		}
		return nil, err
	}

	notes := slices.Concat([]string{summary.countWith(file.records)}, summary.NotChecked, summary.Dropped(time.UTC))
	return summary, file.writeNotes(notes)
}

// csvFile is the state of an export.
type csvFile struct {
	writer *csv.Writer
	// columns is 0 until the heading is written.
	columns int
	matched int
	records int
}

func (f *csvFile) writePage(page *Records) error {
	var rows [][]string
	if f.columns == 0 {
		heading := recordColumns
		if len(page.GroupBy) > 0 {
			heading = slices.Concat(page.GroupBy, groupColumns)
		}

		rows = append(rows, append(slices.Clip(heading), "note"))
		f.columns = len(heading) + 1
		f.matched = int(page.Matched)
	}

	for _, x := range page.Records {
		rows = append(rows, x.cells())
	}
	for _, m := range page.Groups {
		g := m.Value
		rows = append(rows, append(page.KeysOf(g), fmt.Sprint(g.GetCount()), fmt.Sprint(g.GetFailed()), secondsCell(g.GetTotal()),
			secondsCell(g.GetLongest()), timeCell(g.GetFirst().AsTime()), timeCell(g.GetLast().AsTime()), g.GetText()))
	}

	f.records += len(page.Records)
	return f.writeRows(rows)
}

func (f *csvFile) writeNotes(notes []string) error {
	var rows [][]string
	for _, note := range notes {
		rows = append(rows, append(make([]string, f.columns-1), note))
	}

	return f.writeRows(rows)
}

func (f *csvFile) writeRows(rows [][]string) error {
	for i, row := range rows {
		rows[i] = make([]string, f.columns)
		for j, cell := range row {
			rows[i][j] = asText(cell)
		}
	}

	return f.writer.WriteAll(rows)
}

func (r Record) cells() []string {
	x := r.Record.Value
	t := r.Record.Value.GetTimeSplit()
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
	cell = strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, cell)

	// The search is slow, and most cells start with a letter or a digit.
	first, _ := utf8.DecodeRuneInString(cell)
	startsPlainly := cell == "" || unicode.IsLetter(first) || unicode.IsDigit(first)
	if startsPlainly && !strings.Contains(cell, ";") {
		return cell
	}

	return formulaStart.ReplaceAllString(cell, "$1'$2")
}
