package reports

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// CanaryOf returns the canary's final result, or nil if there is none yet.
func CanaryOf(x *v1alpha1.ChaosExperiment) *report.Canary {
	v := x.Status.Verdict
	s := x.Status.Canary
	if x.Status.EndedAt == nil || v == nil && (s == nil || s.Phase == v1alpha1.CanaryWriting) {
		return nil
	}
	c := report.CanaryOf(x)
	if c != nil && v != nil && v.Canary != "" { // the verdict is final, even if the canary reported later
		c.Result = v.Canary
		c.Objectives = v.Objectives
	}
	return c
}

// PrintCanary prints the canary's measurements, objectives and timeline. c may be nil.
func PrintCanary(out io.Writer, c *report.Canary) {
	if c == nil {
		return
	}

	for _, s := range c.Sections() {
		fmt.Fprintf(out, "\n%s:\n", screen.OneLine(s.Title))
		t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		if len(s.Head) > 0 {
			fmt.Fprintf(t, "  %s\n", strings.ToUpper(strings.Join(s.Head, "\t")))
		}

		for _, cells := range s.Rows {
			for i, cell := range cells {
				cells[i] = cmp.Or(screen.OneLine(cell), "-")
			}
			fmt.Fprintf(t, "  %s\n", strings.Join(cells, "\t"))
		}
		_ = t.Flush() // like the progress lines around it, this output is best effort
	}
}
