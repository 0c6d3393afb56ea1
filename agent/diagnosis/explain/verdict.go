package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/evidence"
)

// Evidence follows the steps of an instance, and says what they show about its health apart from findings.
type Evidence = evidence.Log

// The bases of a verdict with all of the usual clients, and without some that have closed their connections.
const (
	BasisServed      = evidence.BasisServed
	BasisClientsLeft = evidence.BasisClientsLeft
)

// ClientsLeft applies until it is known what has become of the clients that have closed their connections.
var ClientsLeft = evidence.ClientsLeft

// WithBaseline withholds health while a moved server awaits its baseline.
var WithBaseline = evidence.WithBaseline

// WithProbe corrects a verdict, which can be a step old, with the latest result of the active probe. in is nil if the
// server is not running.
func WithProbe(v state.Verdict, in *state.InstanceStatus) state.Verdict {
	switch {
	case in == nil:
		return evidence.NoData
	case in.Active != nil && in.Active.Up != nil && !*in.Active.Up:
		return state.Verdict{Value: state.VerdictProblem, Basis: agentpb.BasisNoAnswer, Reason: "the server does not answer its probe"}
	}
	return v
}

// SilencedVerdict applies while the policy silences a finding.
var SilencedVerdict = state.Verdict{
	Value: state.VerdictUnknown, Basis: state.Silenced, Reason: "the policy silences a finding",
	Next: "see spec.findings in the DatabasePolicy",
}

// WithFindings completes a verdict with the title of the leading problem, or "", and with whether the policy silences one.
func WithFindings(v state.Verdict, problem string, silenced bool) state.Verdict {
	switch {
	case v.Value == state.VerdictProblem:
	case problem != "":
		return state.Verdict{Value: state.VerdictProblem, Basis: agentpb.BasisFinding, Reason: problem}
	case silenced:
		return SilencedVerdict
	}
	return v
}

// Result returns the verdict about the present, or about the window if that is in the past.
func (p *Page) Result() state.Verdict {
	var problem string
	var silenced bool
	for _, f := range slices.Backward(p.Findings) {
		if !p.Past && !f.Until.IsZero() {
			continue
		}

		silenced = silenced || f.Silenced
		if f.Severity >= Warning {
			problem = f.Title
		}
	}
	return WithFindings(p.Evidence, problem, silenced)
}

// Verdict returns a one-line summary of the page.
func (p *Page) Verdict() string { return p.VerdictFor(false, false) }

// VerdictFor is like Verdict for a window that may be in the past, and a reader who may know of another problem.
func (p *Page) VerdictFor(past, another bool) string {
	window := " in the last " + units.Duration(p.To.Sub(p.From))
	if past {
		window = " in these " + units.Duration(p.To.Sub(p.From))
	}

	found := p.countFindings()
	v := p.Result()
	switch {
	case found != "":
		found += window
	case len(p.Checked) == 0 && p.Evidence.Value == "":
		return "no data to analyze"
	case v.Value == state.VerdictUnknown, v.Value == state.VerdictProblem:
	case another:
		found = "no other problems found" + window
	default:
		found = "no problems found" + window
	}

	reason := VerdictMessage(v).Text()
	switch {
	case p.Evidence.Value == "": // the page has no verdict
		return found
	case v.Basis == agentpb.BasisFinding:
		return v.Value + ": " + found
	case found == "":
		return v.Value + ": " + reason
	}
	return v.Value + ": " + reason + "; " + found
}

func (p *Page) countFindings() string {
	counts := map[Severity]int{}
	for _, f := range p.Findings {
		counts[f.Severity]++
	}
	var words []string
	for s := Critical; s >= Notice; s-- {
		if n := counts[s]; n > 0 {
			words = append(words, fmt.Sprintf("%d %s", n, s))
		}
	}
	return strings.Join(words, ", ")
}

// VerdictMessage converts a verdict. It returns nil for the zero value.
func VerdictMessage(v state.Verdict) *agentpb.Verdict {
	if v == (state.Verdict{}) {
		return nil
	}
	return &agentpb.Verdict{Value: v.Value, Basis: v.Basis, Reason: validUTF8(v.Reason), Measured: v.Measured, Next: v.Next}
}
