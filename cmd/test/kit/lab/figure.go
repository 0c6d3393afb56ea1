package lab

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
)

// This file prints what was measured: a table for people, then one JSON
// object per line for programs. The goal and the comparison belong to the code
// that measures; whether a figure is good is computed here, never stated.

// Figure is one measured value.
type Figure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit"`
	// Goal is the comparison in words, such as ">= 0.99".
	Goal string `json:"goal"`
	OK   bool   `json:"ok"`
	// N is how many measurements went into Value.
	N int `json:"n"`
	// Spread is the distance between the quartiles, 0 for a single value.
	Spread float64 `json:"spread"`
}

// Figures collects figures in the order they were measured.
type Figures struct{ figures []Figure }

// AtLeast records a value that must not be below goal.
func (s *Figures) AtLeast(name string, value float64, unit string, goal float64) Figure {
	return s.add(name, value, unit, ">=", goal, value >= goal)
}

// AtMost records a value that must not be above goal.
func (s *Figures) AtMost(name string, value float64, unit string, goal float64) Figure {
	return s.add(name, value, unit, "<=", goal, value <= goal)
}

// Equal records a value that must be exactly goal.
func (s *Figures) Equal(name string, value float64, unit string, goal float64) Figure {
	return s.add(name, value, unit, "==", goal, value == goal)
}

// fewest is how many values a median must be of to meet a goal.
const fewest = 9

// MedianAtLeast records the median of values, which must not be below goal.
func (s *Figures) MedianAtLeast(name string, values []float64, unit string, goal float64) Figure {
	return s.addMedian(median(name, values, unit), ">=", goal, func(v float64) bool { return v >= goal })
}

// MedianAtMost records the median of values, which must not be above goal.
func (s *Figures) MedianAtMost(name string, values []float64, unit string, goal float64) Figure {
	return s.addMedian(median(name, values, unit), "<=", goal, func(v float64) bool { return v <= goal })
}

// Noted records the median of values that have no goal: it is enough that they
// were measured.
func (s *Figures) Noted(name string, unit string, values ...float64) Figure {
	f := median(name, values, unit)
	f.Goal = "measured"
	f.OK = f.N > 0
	return s.record(f)
}

// median leaves values as they are. That of none is no number.
func median(name string, values []float64, unit string) Figure {
	f := Figure{Name: name, Value: math.NaN(), Unit: unit, N: len(values)}
	if f.N > 0 {
		sorted := slices.Sorted(slices.Values(values))
		f.Value = sorted[f.N/2]
		f.Spread = sorted[f.N*3/4] - sorted[f.N/4]
	}
	return f
}

func (s *Figures) addMedian(f Figure, op string, goal float64, meets func(float64) bool) Figure {
	f.Goal = op + " " + number(goal)
	f.OK = meets(f.Value) && f.N >= fewest
	if f.N < fewest {
		f.Goal += fmt.Sprintf(", of at least %d", fewest)
	}
	return s.record(f)
}

func (s *Figures) add(name string, value float64, unit, op string, goal float64, ok bool) Figure {
	return s.record(Figure{Name: name, Value: value, Unit: unit, Goal: op + " " + number(goal), OK: ok, N: 1})
}

func (s *Figures) record(f Figure) Figure {
	f.OK = f.OK && !math.IsNaN(f.Value)
	s.figures = append(s.figures, f)
	return f
}

// OK says whether there are figures and all of them meet their goals.
func (s *Figures) OK() bool {
	for _, f := range s.figures {
		if !f.OK {
			return false
		}
	}
	return len(s.figures) > 0
}

// Print writes the table, then the JSON lines.
func (s *Figures) Print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "CHECK\tMEASURED\tGOAL\tRESULT")
	for _, f := range s.figures {
		result := "ok"
		if !f.OK {
			result = "FAILED"
		}
		measured := strings.TrimSpace(number(f.Value) + " " + f.Unit)
		if f.N > 1 {
			measured += fmt.Sprintf(" (of %d, spread %s)", f.N, number(f.Spread))
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", f.Name, measured, f.Goal, result)
	}

	if err := t.Flush(); err != nil {
		return err
	}

	fmt.Fprintln(w)
	return s.PrintJSON(w)
}

// All returns the figures in the order they were recorded.
func (s *Figures) All() []Figure { return slices.Clone(s.figures) }

// PrintJSON writes one JSON object per line.
func (s *Figures) PrintJSON(w io.Writer) error {
	for _, f := range s.figures {
		// JSON has no NaN or infinity; such a figure has failed anyway.
		if math.IsNaN(f.Value) || math.IsInf(f.Value, 0) {
			f.Value = -1
		}
		b, err := json.Marshal(f)
		if err != nil {
			return fmt.Errorf("encode figure %q: %w", f.Name, err)
		}
		fmt.Fprintln(w, string(b))
	}
	return nil
}

// number writes a value with three digits behind the point at most.
func number(v float64) string {
	return fmt.Sprint(math.Round(v*1000) / 1000)
}
