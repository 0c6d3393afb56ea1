package page

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// findingParts is what a page shows apart from a finding's texts.
type findingParts struct {
	digest, endCommand string
	// commands are the statements in the advice.
	commands []string
	// unchained is the evidence without the lines that describe a blocker chain.
	unchained []string
}

func partsOf(f *agentpb.Finding) findingParts {
	p := findingParts{endCommand: explain.EndCommand(f)}
	p.unchained = f.GetEvidence()[min(int(f.GetChainLines()), len(f.GetEvidence())):]
	for _, step := range f.GetAdvice() {
		argument := step.GetArgument()
		if argument != "" && (argument == p.endCommand || strings.HasSuffix(argument, ";")) {
			p.commands = append(p.commands, argument)
		}
	}

	if agentpb.IsStatement(f.GetDigest()) {
		p.digest = f.GetDigest()
	}
	return p
}
