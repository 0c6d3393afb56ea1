package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// goal is one of a benchmark's, for each of its cases.
type goal struct {
	// of is the unit in which the benchmark tells it, and by how many of that make one of the figure's.
	of         string
	by         float64
	name, unit string
	most       float64
}

// code runs the benchmarks of the packages whose speed has a goal, each once for a pair. It is to be
// called in the module, as make does.
func (b *bench) code(ctx context.Context) error {
	for _, c := range []struct {
		pkg, name string
		goals     []goal
	}{
		{"./exporter", "BenchmarkScrape", []goal{{"ns/op", 1e6, "scrape", "ms", 100}}},
		{"./agent", "BenchmarkDryRun", []goal{{"ns/op", 1e6, "a resize is decided on", "ms", 1}}},
		{
			"./agent/system/cri", "BenchmarkCreateContainer",
			[]goal{{"longest-ms", 1, "a container runtime waits for the place of a new container", "ms", 50}},
		},
		{
			"./agent/sql/sqltext", "BenchmarkKey",
			[]goal{{"ns/B", 1, "digest of a text", "ns/B", 1.5}, {"allocs/op", 1, "digest of a text", "allocs/op", 0}},
		},
	} {
		out, err := goBenchmark(ctx, c.pkg, c.name, b.pairs)
		if err != nil {
			return err
		}

		for _, g := range c.goals {
			cases, err := benchmarkValues(out, c.name, g.of)
			if err != nil {
				return err
			}
			for _, name := range slices.Sorted(maps.Keys(cases)) {
				for i := range cases[name] {
					cases[name][i] /= g.by
				}
				b.figures.MedianAtMost(g.name+", "+strings.ReplaceAll(name, "_", " "), cases[name], g.unit, g.most)
			}
		}
	}
	return nil
}

// goBenchmark returns what a benchmark printed in so many runs.
func goBenchmark(ctx context.Context, pkg, name string, runs int) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "test", "-run", "^$", "-bench", "^"+name+"$", "-count", strconv.Itoa(runs),
		pkg).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go test -bench %s %s: %w: %s", name, pkg, err, out)
	}
	return string(out), nil
}

// benchmarkValues returns the values of one unit by the names of a benchmark's
// cases. It reads lines like "BenchmarkKey/point-2  1000  91 ns/op  2.1 ns/B".
func benchmarkValues(out, name, unit string) (map[string][]float64, error) {
	line := regexp.MustCompile(`(?m)^` + name + `/(\S+?)(?:-\d+)?\s.*?([0-9.]+) ` + regexp.QuoteMeta(unit) + `(?:\s|$)`)
	values := map[string][]float64{}
	for _, m := range line.FindAllStringSubmatch(out, -1) {
		v, err := strconv.ParseFloat(m[2], 64)
		if err != nil {
			return nil, fmt.Errorf("read %q: %w", m[0], err)
		}
		values[m[1]] = append(values[m[1]], v)
	}

	if len(values) == 0 {
		return nil, errors.New(name + " printed nothing in " + unit + ": " + out)
	}
	return values, nil
}
