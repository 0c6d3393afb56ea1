package explain

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// These are the numbers of lines of evidence that matter more than the plans, and than the server's statistics.
const (
	planAfter       = 2
	statisticsAfter = 3
)

func readerOf(h *trendbook.History, o Options) advice.Reader {
	return advice.Reader{Engine: state.Engine(h.Engine), ID: h.ID, Owner: h.Owner, Kubectl: o.Kubectl}
}

func (f *Finding) advise(r advice.Reader, a advice.Advice) {
	f.Advice = a
	f.Next = r.Next(a)
}

// Reword words the advice of a stored finding for its reader. One that was stored without advice keeps its text.
func (f *Finding) Reword(x trendbook.Identity, kubectl bool) {
	r := advice.Reader{Engine: state.Engine(x.Engine), ID: x.ID, Owner: x.Owner, Kubectl: kubectl}
	if !f.Until.IsZero() {
		f.advise(r, f.Advice.AfterEnd())
		return
	}
	next := r.Next(f.Advice)
	if next == "" {
		f.Advice = nil
	}
	f.Next = cmp.Or(next, f.Next)
}

// Retire leaves a finding only the advice that applies after its end.
func (p *Page) Retire(f *Finding) { f.advise(p.reader, f.Advice.AfterEnd()) }

// Message converts a finding without its Blocking, which only some replies contain.
func (f *Finding) Message() *agentpb.Finding {
	m := &agentpb.Finding{
		Kind: f.Kind, Severity: f.Severity.String(), Title: validUTF8(f.Title), Next: validUTF8(f.Next),
		Since: timestampOf(f.Since), SinceAtLeast: f.SinceAtLeast, Until: timestampOf(f.Until),
		Digest: f.Digest, Effects: f.Effects, Advice: adviceMessage(f.Advice), ChainLines: uint32(f.ChainLines),
		Charged: f.Charged, Unexplained: f.Unexplained, Harm: f.Harm,
	}
	if f.Cause != (Cause{}) {
		m.Cause = &agentpb.FindingCause{Holder: f.Cause.Holder, Resource: f.Cause.Resource}
	}

	for _, line := range f.Evidence {
		m.Evidence = append(m.Evidence, validUTF8(line))
	}

	at := min(len(f.Evidence), max(f.ChainLines, statisticsAfter))
	for i, line := range f.Statistics {
		m.Evidence = slices.Insert(m.Evidence, at+i, "server statistics: "+validUTF8(line))
	}

	at = min(len(f.Evidence), max(f.ChainLines, planAfter))
	for i, line := range f.Plan {
		m.Evidence = slices.Insert(m.Evidence, at+i, validUTF8(line))
	}
	return m
}

func adviceMessage(a advice.Advice) (steps []*agentpb.AdviceStep) {
	for _, s := range a {
		steps = append(steps, &agentpb.AdviceStep{Action: s.Action, Argument: validUTF8(s.Argument)})
	}
	return steps
}

// EndCommand returns the command with which a finding advises ending a session, or "". Its next step ends with it.
func EndCommand(f *agentpb.Finding) string {
	if steps := f.GetAdvice(); len(steps) > 0 && steps[len(steps)-1].GetAction() == advice.EndBlocker[0].Action {
		return steps[len(steps)-1].GetArgument()
	}
	return ""
}

// ChargeToSource gives a replica's lag the cause that its agent cannot see: the pod from which it replicates is down.
func ChargeToSource(f *agentpb.Finding, pod string) {
	a := advice.CheckSource.With(pod)
	f.Evidence = slices.Insert(f.Evidence, 0, wording.Effect(f.Title))
	f.Title = wording.SourceDown(pod)
	f.Cause = &agentpb.FindingCause{Holder: "source", Resource: "replication"}
	f.Advice = adviceMessage(a)
	f.Next = advice.Reader{}.Next(a)
}

// validUTF8 keeps a name that a client has chosen from making protobuf reject the whole reply.
func validUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func timestampOf(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
