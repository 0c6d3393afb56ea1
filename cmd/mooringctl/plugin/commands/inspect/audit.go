package inspect

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// briefItems is the number of items that a check lists without -o wide.
const briefItems = 5

func auditScore(x query.InspectedCluster) string {
	if x.Audit == nil {
		return "-"
	}
	return strconv.Itoa(x.Audit.Score)
}

// printAudit omits the checks that do not apply, unless wide is true.
func printAudit(t io.Writer, x query.InspectedCluster, wide bool) {
	fmt.Fprintf(t, "\nAudit of %s:\nCHECK\tWEIGHT\tRESULT\tEVIDENCE\n", screen.OneLine(x.Title()))
	for _, check := range x.Audit.Checks {
		if check.Result == query.CheckNotApplicable && !wide {
			continue
		}
		if cut := len(check.Items) - briefItems; cut > 0 && !wide {
			check.Items = check.Items[:briefItems]
			check.Omitted = check.Omitted + cut
		}

		lines := itemLines(check.Items)
		if check.Omitted > 0 {
			lines = append(lines, "- "+check.More())
		}

		printCheck(t, check.InspectionCheck, append(lines, itemLines(check.Exempt)...)...)
	}
	fmt.Fprintf(t, "\n%s\n", x.Audit.ChangesTitle())
	for _, c := range x.Audit.Changes {
		fmt.Fprintf(t, "  %s  %s\n", c.Time.UTC().Format(time.RFC3339), screen.OneLine(c.Description()))
	}
}

func itemLines(items []query.AuditItem) (lines []string) {
	for _, item := range items {
		lines = append(lines, "- "+screen.OneLine(item.Object+": "+item.Description()))
		if item.Statement != "" {
			lines = append(lines, "> "+screen.OneLine(item.Statement))
		}
		if item.Remedy != "" && !item.Undecided {
			lines = append(lines, "Fix: "+screen.Clean(item.Remedy)) // a name can have several spaces
		}
	}
	return lines
}
