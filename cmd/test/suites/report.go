package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// report prints one line per suite, and how long those without a valid pass will take.
func (r runner) report(all []status) error {
	commit, err := r.tree.commit()
	if err != nil {
		return err
	}
	if len(all) == 0 {
		fmt.Fprintln(r.out, "No suite is selected.")
		return nil
	}

	table := tabwriter.NewWriter(r.out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(table, "SUITE\tSTAGE\tRESULT\tCOMMIT\tTIME\tNOTE")
	for _, s := range all {
		tested := "-"
		if s.last != nil {
			tested = s.last.Commit
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", s.name, s.stage, s.outcome(), tested, formatDuration(s.estimate), r.note(s))
	}

	if err := table.Flush(); err != nil {
		return err
	}

	rest := pending(all)
	fmt.Fprintf(r.out, "\n%d of %d suites have a valid pass for %s.", len(all)-len(rest), len(all), commit)
	if len(rest) > 0 {
		fmt.Fprintf(r.out, " The rest will take about %s.", formatDuration(timeFor(rest)))
	}

	fmt.Fprintln(r.out)
	return nil
}

func (s status) outcome() string {
	switch {
	case s.passed():
		return "passed"
	case s.valid():
		return "FAILED"
	case s.last != nil:
		return "outdated"
	}
	return "not run"
}

func (r runner) note(s status) string {
	switch {
	case s.passed() && s.failures > 0:
		return fmt.Sprintf("earlier failures with the same files: %d", s.failures)
	case s.passed():
		return "-"
	case len(s.missing) > 0:
		return "needs " + strings.Join(s.missing, " and ")
	case s.valid():
		return s.last.Log
	case s.last != nil:
		return r.whyOutdated(s)
	}
	return "-"
}

// whyOutdated names a changed file. Git cannot if the result is from uncommitted files or from another clone.
func (r runner) whyOutdated(s status) string {
	changed, err := r.tree.changedSince(s.last.Commit)
	changed = slices.DeleteFunc(changed, func(file string) bool { return !s.covers.has(file) })
	switch {
	case err != nil || len(changed) == 0:
		return "its command or files changed"
	case len(changed) == 1:
		return changed[0] + " changed"
	}
	return fmt.Sprintf("%s and %d more changed", changed[0], len(changed)-1)
}

func describe(out io.Writer, suites []suite) {
	for _, s := range suites {
		fmt.Fprintf(out, "%s (%s, about %s)\n", s.name, s.stage, formatDuration(s.duration()))
		var needs []string
		for _, n := range s.needs {
			needs = append(needs, n.name)
		}

		field := func(name string, values []string) {
			if len(values) > 0 {
				fmt.Fprintf(out, "  %-8s %s\n", name+":", strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), ", "))
			}
		}
		field("command", []string{s.command})
		field("needs", needs)
		field("code", s.covers.code)
		field("tests", s.covers.tests)
	}
}

func formatDuration(d time.Duration) string {
	minutes := int(d.Round(time.Minute).Minutes())
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case minutes < 60:
		return fmt.Sprintf("%d min", minutes)
	}
	return fmt.Sprintf("%d h %d min", minutes/60, minutes%60)
}
