package lab

import (
	"bufio"
	"bytes"
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestResultsAreComputed(t *testing.T) {
	for _, c := range []struct {
		name string
		fill func(*Figures)
		ok   bool
	}{
		{"an empty set is not a success", func(*Figures) {}, false},
		{"at the goal is enough", func(s *Figures) { s.AtLeast("x", 1, "", 1) }, true},
		{"below the goal is not", func(s *Figures) { s.AtLeast("x", 0.9, "", 1) }, false},
		{"above a maximum is not", func(s *Figures) { s.AtMost("x", 2, "ms", 1) }, false},
		{"equal means equal", func(s *Figures) { s.Equal("x", 400, "", 399) }, false},
		{"one failure fails the set", func(s *Figures) { s.Equal("x", 1, "", 1); s.Equal("y", 1, "", 2) }, false},
		{"what was not measured fails", func(s *Figures) { s.AtMost("x", math.NaN(), "", 1) }, false},
		{"a median at the goal is enough", func(s *Figures) { s.MedianAtLeast("x", []float64{0, 0, 0, 0, 1, 2, 2, 2, 2}, "", 1) }, true},
		{"a median above a maximum is not", func(s *Figures) { s.MedianAtMost("x", []float64{0, 0, 0, 0, 1, 2, 2, 2, 2}, "", 0.9) }, false},
		{"a median of few values meets no goal", func(s *Figures) { s.MedianAtMost("x", []float64{1, 1, 1}, "", 2) }, false},
		{"what has no goal was measured", func(s *Figures) { s.Noted("x", "ns", 12) }, true},
		{"or was not", func(s *Figures) { s.Noted("x", "ns") }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s Figures
			c.fill(&s)
			require.Equal(t, c.ok, s.OK())
		})
	}
}

func TestPrintEndsInOneJSONObjectPerFigure(t *testing.T) {
	var s Figures
	s.AtLeast("ratio", 0.995, "", 0.99)
	s.AtMost("delay", 3, "ms", 1)
	s.Noted("tax", "ns", 9, 1, 5, 7, 3)
	var out bytes.Buffer
	require.NoError(t, s.Print(&out))
	require.Contains(t, out.String(), "FAILED")
	require.Contains(t, out.String(), "5 ns (of 5, spread 4)")
	var got []Figure
	for sc := bufio.NewScanner(&out); sc.Scan(); {
		if strings.HasPrefix(sc.Text(), "{") {
			var f Figure
			require.NoError(t, json.Unmarshal(sc.Bytes(), &f))
			got = append(got, f)
		}
	}
	require.Equal(t, s.figures, got)
}
