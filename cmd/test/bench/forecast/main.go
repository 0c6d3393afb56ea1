// Command forecast measures the date of exhaustion on recorded load.
//
// Each CSV file in a folder has a header, and then a time and a value on each line. The command reduces a trace to the
// busiest hour of each day, adds linear growth, and sets the limit that the last week's peak reaches 30 days later.
package main

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const (
	day       = 24 * time.Hour
	daysAhead = 30
	tolerance = 0.2
	// minHours excludes a day that a trace covers only in part.
	minHours = 20
)

// percents are the added growth a day, relative to the median of the daily peaks.
var percents = []float64{1, 2, 5, 10}

func main() {
	err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "forecast:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("name one folder of traces")
	}

	paths, err := filepath.Glob(filepath.Join(args[0], "*.csv"))
	if err != nil || len(paths) == 0 {
		return fmt.Errorf("no CSV file found in %q", args[0])
	}

	missed := 0
	for _, path := range paths {
		hours, err := readHours(path)
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}

		peaks := dailyPeaks(hours)
		if !trends.GrowthOf(peaks).Known {
			return fmt.Errorf("%s has only %d whole days", path, len(peaks))
		}

		missed += measure(filepath.Base(path), peaks)
	}

	if missed > 0 {
		return fmt.Errorf("%d of %d cases miss the goal", missed, len(paths)*(1+len(percents)))
	}

	return nil
}

// measure prints the results of one trace, and returns how many miss the goal.
func measure(name string, peaks []forecast.Point) (missed int) {
	grows := trends.GrowthOf(peaks).Grows()
	if grows {
		missed++
	}

	fmt.Printf("%s, %d days: a trend without growth: %t", name, len(peaks), grows)

	for _, percent := range percents {
		left, dated := daysLeft(peaks, percent)
		if math.Abs(left-daysAhead) > tolerance*daysAhead {
			missed++
		}

		if dated {
			fmt.Printf("; %g%%: %.0f days", percent, left)
		} else {
			fmt.Printf("; %g%%: no date", percent)
		}
	}

	fmt.Println()
	return missed
}

func daysLeft(peaks []forecast.Point, percent float64) (days float64, dated bool) {
	var values []float64
	for _, p := range peaks {
		values = append(values, p.Value)
	}

	lastWeek := slices.Max(values[len(values)-7:])
	slices.Sort(values)
	perDay := values[len(values)/2] * percent / 100

	growthUntil := func(t time.Time) float64 { return perDay * t.Sub(peaks[0].Time).Hours() / 24 }

	grown := slices.Clone(peaks)
	for i := range grown {
		grown[i].Value += growthUntil(grown[i].Time)
	}

	latest := grown[len(grown)-1]
	limit := lastWeek + growthUntil(latest.Time.Add(daysAhead*day))

	expected := trends.GrowthOf(grown).Reaches(latest.Time, latest.Value, limit).Expected
	if expected.IsZero() {
		return 0, false
	}

	return expected.Sub(latest.Time).Hours() / 24, true
}

// readHours returns the values of each hour.
func readHours(path string) (map[time.Time][]float64, error) {
	const layout = "2006-01-02-15"

	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	reader := csv.NewReader(strings.NewReader(string(data)))
	reader.FieldsPerRecord = 2

	rows, err := reader.ReadAll()
	if err != nil {
		return nil, err
	}

	separators := strings.NewReplacer(".", "-", " ", "-", "T", "-")
	hours := map[time.Time][]float64{}

	for _, row := range rows[min(1, len(rows)):] {
		text, _, _ := strings.Cut(row[0], ":")
		hour, err := time.Parse(layout, separators.Replace(text))
		if err != nil {
			return nil, err
		}

		value, err := strconv.ParseFloat(row[1], 64)
		if err != nil {
			return nil, err
		}

		hours[hour] = append(hours[hour], value)
	}

	return hours, nil
}

func dailyPeaks(hours map[time.Time][]float64) []forecast.Point {
	means := map[time.Time][]float64{}
	for hour, values := range hours {
		var sum float64
		for _, value := range values {
			sum += value
		}

		date := hour.Truncate(day)
		means[date] = append(means[date], sum/float64(len(values)))
	}

	var peaks []forecast.Point
	for _, date := range slices.SortedFunc(maps.Keys(means), time.Time.Compare) {
		if len(means[date]) >= minHours {
			peaks = append(peaks, forecast.Point{
				Time:  date,
				Value: slices.Max(means[date]),
			})
		}
	}

	return peaks
}
