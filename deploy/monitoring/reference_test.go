package monitoring

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// labelTemplate matches a label reference in an annotation, which the runbook shows as an upper-case placeholder.
var labelTemplate = regexp.MustCompile(`\{\{ \$labels\.(\w+) \}\}`)

// manualPage matches a page that an annotation names by its path in the repository.
var manualPage = regexp.MustCompile(`docs/([a-z-]+\.md)`)

func TestReferenceDocs(t *testing.T) {
	const (
		path   = "../../docs/alerts.md"
		marker = "<!-- Generated below this line by make generate. -->\n"
	)
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	intro, _, found := strings.Cut(string(have), marker)
	require.True(t, found, "%s lacks the line %s", path, marker)

	want := intro + marker + "\n## Alerts\n\n" + alertTable() + runbook() + "\n## Recording rules\n\n" + recordingTable()
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
		return
	}
	require.Equal(t, want, string(have), "%s is stale: run make generate", path)
}

// runbook renders one section per alert.
func runbook() string {
	var b strings.Builder
	for _, g := range alerts() {
		for _, r := range g.Rules {
			fmt.Fprintf(&b, "\n### %s\n\n%s\n\n**Action:** %s\n",
				r.Alert, annotation(r, "description"), annotation(r, "runbook"))
		}
	}
	return b.String()
}

// annotation converts an annotation of an alert to Markdown.
func annotation(r Rule, name string) string {
	text := labelTemplate.ReplaceAllStringFunc(r.Annotations[name], func(template string) string {
		return strings.ToUpper(labelTemplate.FindStringSubmatch(template)[1])
	})
	return manualPage.ReplaceAllString(text, "[$1]($1)")
}

// alertTable is the index of alerts in docs/alerts.md. Each row links to the alert's section on that page.
func alertTable() string {
	var b strings.Builder
	b.WriteString("| Alert | Severity | Pending for |\n|---|---|---|\n")
	for _, g := range alerts() {
		for _, r := range g.Rules {
			fmt.Fprintf(&b, "| [%s](#%s) | %s | %s |\n",
				r.Alert, strings.ToLower(r.Alert), r.Labels["severity"], cmp.Or(r.For, "-"))
		}
	}
	return b.String()
}

// recordingTable is the list of recorded series in docs/alerts.md.
func recordingTable() string {
	var b strings.Builder
	b.WriteString("| Recorded series | Interval |\n|---|---|\n")
	for _, g := range recordings() {
		for _, r := range g.Rules {
			every := g.Interval
			if every == "" {
				every = "default"
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", r.Record, every)
		}
	}
	return b.String()
}
