package autoscale

import (
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// DefaultStatement is the Statement of the traces that this package returns.
const DefaultStatement = 5 * time.Millisecond

// Trace is the CPU demand in each second, scaled to Peak.
type Trace struct {
	Name       string
	Millicores []int64
	// Statement is the CPU time of one statement. Statements arrive at random, which causes bursts within a second.
	// With 0, the demand is smooth.
	Statement time.Duration
}

func scaled(name string, values []float64) Trace {
	t := Trace{Name: name, Statement: DefaultStatement}
	top := slices.Max(values)
	for _, v := range values {
		t.Millicores = append(t.Millicores, int64(v/top*Peak))
	}
	return t
}

// Read parses CSV with a header, then a timestamp and a value per line. A value lasts until the next timestamp.
func Read(name string, r io.Reader) (Trace, error) {
	reader := csv.NewReader(r)
	reader.FieldsPerRecord = 2
	rows, err := reader.ReadAll()
	if err != nil {
		return Trace{}, fmt.Errorf("read %s: %w", name, err)
	}

	var values []float64
	var start time.Time
	var previous float64
	for i := 1; i < len(rows); i++ {
		at, ok := parseTime(rows[i][0])
		value, err := strconv.ParseFloat(strings.TrimSpace(rows[i][1]), 64)
		if i == 1 {
			start = at
		}
		if !ok || err != nil || !(value >= 0) || math.IsInf(value, 0) || at.Sub(start).Seconds() > 366*day {
			return Trace{}, fmt.Errorf("%s:%d: use lines such as 2026-01-05 08:00:00,1.5 that span at most a year", name, i+1)
		}

		for len(values) < int(at.Sub(start).Seconds()) {
			values = append(values, previous)
		}
		previous = value
	}

	if len(values) <= warmUp || slices.Max(values) == 0 {
		return Trace{}, fmt.Errorf("%s: a trace needs some load and more than two days, because those are not scored", name)
	}
	return scaled(name, values), nil
}

func parseTime(text string) (time.Time, bool) {
	for _, layout := range []string{time.DateTime, time.RFC3339, "2006.01.02-15:04:05"} {
		if t, err := time.Parse(layout, strings.TrimSuffix(text, ":000")); err == nil {
			return t, true
		}
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0), err == nil
}

// Generate returns reproducible traces of typical shapes, with noise that changes every minute.
func Generate(days int) []Trace {
	random := rand.New(rand.NewPCG(1, 1))
	trace := func(name string, shape func(hour float64) float64) Trace {
		var values []float64
		for minute := range days * day / 60 {
			value := shape(float64(minute)/60) * math.Exp(0.05*random.NormFloat64())
			values = append(values, slices.Repeat([]float64{value}, 60)...)
		}
		return scaled(name, values)
	}
	pulse := func(every, length, height float64) func(float64) float64 {
		return func(hour float64) float64 {
			if math.Mod(hour, every) >= every-length {
				return height
			}
			return 1
		}
	}
	return []Trace{
		trace("daily wave", func(hour float64) float64 { return 1.5 + math.Sin(hour*math.Pi/12) }),
		trace("office hours", pulse(24, 9, 4)),
		trace("nightly batch", pulse(24, 1, 5)),
		trace("steady growth", func(hour float64) float64 { return 1 + hour/48 }),
	}
}
