package screen

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const (
	// findingLines is the height of a shortened finding, and evidenceLines that of one piece of its evidence.
	findingLines  = 12
	evidenceLines = 2
	bullet        = "  - "
)

// findingView renders findings.
type findingView struct {
	columns int
	clock   func(*timestamppb.Timestamp) string
	// flag shows all evidence. If it is empty, all is shown already.
	flag string
}

func (v findingView) text(all ...*agentpb.Finding) string {
	var b strings.Builder
	for _, f := range all {
		text := v.render(f, "", f.GetEvidence())
		if v.flag != "" && height(text) > findingLines {
			text = v.shortened(f)
		}
		b.WriteString("\n" + text)
	}
	return b.String()
}

func height(text string) int { return strings.Count(text, "\n") }

// shortened cuts long evidence and drops the last, which matters least. The title, the first evidence and the next step
// stay, however narrow the terminal is.
func (v findingView) shortened(f *agentpb.Finding) string {
	var evidence []string
	width := v.columns - len(bullet)
	for i, e := range f.GetEvidence() {
		limit := evidenceLines
		if i == 0 && f.GetChainLines() > 0 { // a blocker's statement comes after its names
			limit *= 2
		}
		if lines := wrap(Clean(e), width); len(lines) > limit {
			last := limit - 1
			e = strings.Join(lines[:last], " ") + " " + Cut(strings.Join(lines[last:], " "), width)
		}
		evidence = append(evidence, e)
	}

	for n := len(evidence); ; n-- {
		text := v.render(f, fmt.Sprintf(" (%s shows all evidence)", v.flag), evidence[:n])
		if n <= 1 || height(text) <= findingLines {
			return text
		}
	}
}

func (v findingView) render(f *agentpb.Finding, hint string, evidence []string) string {
	when := "since " + v.clock(f.GetSince())
	if f.GetSinceAtLeast() {
		when += " or earlier"
	}
	if f.GetUntil() != nil {
		when += " until " + v.clock(f.GetUntil())
	}
	var b strings.Builder
	writeLine(&b, v.columns, "", "", strings.ToUpper(f.GetSeverity())+"  "+f.GetTitle())
	writeLine(&b, v.columns, "  ", "", when+hint)
	for _, e := range evidence {
		writeLine(&b, v.columns, "", bullet, e)
	}

	// A line break inside its JSON would make a patch invalid.
	const patch = "kubectl patch "
	next, arguments, hasPatch := strings.Cut(f.GetNext(), patch)
	if f.GetNext() != "" {
		writeLine(&b, v.columns, "  ", "next: ", next)
	}
	if hasPatch {
		fmt.Fprintln(&b, "    "+patch+Clean(arguments))
	}
	return b.String()
}
