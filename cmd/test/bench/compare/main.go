// Command compare measures how often a comparison says "worse" at arbitrary hours of load traces, when nobody has
// changed anything. Each value of a trace is taken as the time of one statement, which is the hardest reading: as a
// rate of calls, it could never be a regression.
package main

import (
	"encoding/csv"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/timelines"
	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	day = 24 * time.Hour
	// minSteps is the number of steps that a period needs.
	minSteps     = 3
	maxWorseRate = 0.01
)

// realSteps are the lasting rises in the traces of the Numenta Anomaly Benchmark.
var realSteps = map[string][]string{
	"rds_cpu_utilization_cc0c53.csv": {"2014-02-25 07:15:00"},
	"rds_cpu_utilization_e47b3b.csv": {"2014-04-13 06:52:00", "2014-04-18 23:27:00"},
}

func main() {
	dir := flag.String("traces", "", "directory with CSV files, each with a header and then a time and a value per line")
	flag.Parse()

	if err := run(*dir); err != nil {
		log.Fatal(err)
	}
}

func run(dir string) error {
	paths, err := filepath.Glob(filepath.Join(dir, "*.csv"))
	if err != nil {
		return err
	}
	if len(paths) == 0 {
		return fmt.Errorf("directory %q has no CSV files: set TRACES", dir)
	}

	totals := map[query.Verdict]int{}
	missed := 0
	for _, path := range paths {
		t, err := readTrace(path)
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}

		counts := t.arbitraryHours()
		fmt.Printf("%s: %d as good, %d unknown, %d worse\n", t.name, counts[query.AsGood], counts[query.Unknown], counts[query.Worse])
		for verdict, n := range counts {
			totals[verdict] += n
		}

		for _, text := range realSteps[t.name] {
			r := t.compareAt(slices.Index(t.times, text))
			fmt.Printf("  step at %s: %s: %s\n", text, r.Verdict.Text(), r.Reason)
			if r.Verdict != query.Worse {
				missed++
			}
		}
	}

	hours := totals[query.AsGood] + totals[query.Unknown] + totals[query.Worse]
	rate := float64(totals[query.Worse]) / float64(hours)
	fmt.Printf("all: %d hours, %d unknown, %d worse (%.2f%%); %d real steps missed\n",
		hours, totals[query.Unknown], totals[query.Worse], 100*rate, missed)
	if rate > maxWorseRate || missed > 0 {
		return errors.New("a goal is missed")
	}
	return nil
}

// trace has values at equal intervals.
type trace struct {
	name   string
	step   time.Duration
	times  []string
	values []float64
}

func readTrace(path string) (*trace, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(rows) < 3 || len(rows[0]) < 2 {
		return nil, errors.New("it needs a header, and two lines with a time and a value")
	}

	t := &trace{name: filepath.Base(path)}
	for _, row := range rows[1:] {
		value, err := strconv.ParseFloat(row[1], 64)
		if err != nil {
			return nil, err
		}
		t.times = append(t.times, row[0])
		t.values = append(t.values, value)
	}

	for _, layout := range []string{time.DateTime, "2006.01.02-15:04:05:000"} {
		first, firstErr := time.Parse(layout, t.times[0])
		second, secondErr := time.Parse(layout, t.times[1])
		if firstErr == nil && secondErr == nil && second.After(first) {
			t.step = second.Sub(first)
			return t, nil
		}
	}
	return nil, fmt.Errorf("the time %q has an unknown form", t.times[0])
}

// length is that of a period: an hour, unless the steps are too long for that.
func (t *trace) length() time.Duration { return max(time.Hour, minSteps*t.step) }

// arbitraryHours compares at every hour after the first day.
func (t *trace) arbitraryHours() map[query.Verdict]int {
	counts := map[query.Verdict]int{}
	for i := int(day / t.step); i < len(t.values)-int(t.length()/t.step); i += int(time.Hour / t.step) {
		counts[t.compareAt(i).Verdict]++
	}
	return counts
}

func (t *trace) compareAt(index int) *query.Comparison {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	end := start.Add(time.Duration(len(t.values)) * t.step)
	change := start.Add(time.Duration(index) * t.step)

	server := timelines.Server{Step: t.step, Load: func(at time.Time) timelines.Load {
		if at.Before(start) {
			return timelines.Load{Down: true}
		}
		milliseconds := t.values[at.Sub(start)/t.step]
		return timelines.Load{Statements: []timelines.Statement{{Text: "select ?", Rate: 10, CPU: milliseconds / 1000}}}
	}}

	p := comparison.Around(query.Span{From: change, To: change}, change, t.length(), nil, end)
	pair := func(age int) comparison.Pair {
		shift := -time.Duration(age) * day
		return comparison.Pair{
			Before: server.Timeline(p.Before.From.Add(shift), p.Before.To.Add(shift), end),
			After:  server.Timeline(p.After.From.Add(shift), p.After.To.Add(shift), end),
		}
	}

	m := &comparison.Member{Name: t.name, Pair: pair(0), Earlier: map[int]comparison.Pair{}}
	for _, age := range comparison.EarlierDays() {
		m.Earlier[age] = pair(age)
	}
	return comparison.Compare(comparison.Input{Periods: p, Members: []*comparison.Member{m}})
}
