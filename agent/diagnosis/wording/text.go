// Package wording turns symptoms into titles and evidence. A title never contains a statement's text or a client's name.
package wording

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/ledger"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// maxItems limits the statements, changes and wait events in one finding.
const maxItems = 3

// runningShare is the share of its time on a CPU from which a statement does not count as waiting.
const runningShare = 0.95

// Text is the wording of one symptom.
type Text struct {
	view *period.View
	// title is the main clause, and digest the statement that ends the title.
	title, digest string
	// consequence continues the title of the symptom's cause.
	consequence string
	// complete is true if no consequence continues the title, because its effects only look like other problems.
	complete bool
	// facts identify the cause, and figures support it. A printer may omit the last lines.
	facts, figures []string
	// shared is the evidence that also belongs to the symptom's cause.
	shared []string
	// ChainLines is the number of leading lines that describe a chain.
	ChainLines int
}

// NewText returns an empty text.
func NewText(v *period.View) *Text { return &Text{view: v} }

func (t *Text) say(format string, args ...any) { t.title += fmt.Sprintf(format, args...) }

func (t *Text) fact(format string, args ...any) {
	t.facts = append(t.facts, fmt.Sprintf(format, args...))
}

func (t *Text) figure(format string, args ...any) {
	t.figures = append(t.figures, fmt.Sprintf(format, args...))
}

var mixedDigests = map[string]string{
	state.DigestOther:     "all statements that are not tracked individually",
	state.DigestUnsampled: "all statements whose text was not read",
	state.DigestTLS:       "all encrypted requests whose text is not read",
	state.DigestNone:      "all requests without a text, such as logins and pings",
	state.DigestBatch:     "all pipelines whose statements are unknown",
}

// statement adds the text of a digest.
func (t *Text) statement(s *period.Step, id string) {
	if meaning, ok := mixedDigests[id]; ok {
		t.fact("the digest %q combines %s", id, meaning)
	} else if text := t.view.History.Texts[id]; text != "" {
		t.fact("text: %s", text)
	}
	if x := s.Sessions.Unread; x != nil && id == state.DigestTLS {
		t.fact("the oldest of them: %s", t.session(*x))
	}
}

// victim returns the statement that suffers the most from a wait, or nil if even that one hardly waits.
func victim(c *period.Comparison, classes ...state.WaitClass) *trend.DigestSummary {
	d := c.Victim(classes...)
	if d.ID == "" || d.Waits().Share(state.WaitCPU) >= runningShare {
		return nil
	}
	return d
}

// waiter adds the victim of a wait.
func (t *Text) waiter(c *period.Comparison, classes ...state.WaitClass) {
	if d := victim(c, classes...); d != nil {
		t.fact("digest %s waits the most: %s", d.ID, split(d.Waits()))
		t.statement(c.Now, d.ID)
	}
}

// Finding returns the title and evidence of a cause. texts has the wording of it and of its effects.
func Finding(e *ledger.Entry, texts map[*symptom.Symptom]*Text) (title string, evidence []string) {
	t := texts[e.Symptom]
	if e.SenderShare > 0 && t.view.Identify {
		t.fact("%s %s (%s of the samples)", cmp.Or(senderVerbs[e.SenderOf], "sent by"), t.session(e.Session),
			units.Percent(e.SenderShare))
	}

	harmful := e.Harm.Share() >= threshold.HarmWarning.Value()
	var consequence string
	var effects []string
	for _, s := range e.Effects {
		effect := texts[s]
		large := s.Loss.Exposed > 0 || s.Loss.Weight() >= threshold.SecondShare.Value()*e.Charged.Weight()
		if harmful && large && !t.complete && s.Kind != e.Kind && e.Kind != symptom.KindDeadlock {
			consequence = cmp.Or(consequence, effect.consequence)
		}
		if s.Kind != e.Kind && (s.Subject == "" || s.Subject != e.Digest) { // otherwise it says the same
			effects = append(effects, "effect: "+effect.title)
		}
		effects = append(effects, effect.shared...)
	}

	t.title += consequence
	if harmful && e.Chain == nil && e.Norm.Known() {
		t.changes(e)
	}
	if e.Crept {
		t.creep(e.Comparison)
	}
	if t.digest != "" {
		t.say(": digest %s", t.digest)
	}

	if harmful {
		t.harm(e)
	} else {
		t.title += excuse(e)
	}

	for _, line := range slices.Concat(t.facts, effects, t.figures) {
		if len(evidence) < t.ChainLines || !slices.Contains(evidence, line) {
			evidence = append(evidence, line)
		}
	}
	return t.title, evidence
}

// creep compares the statement that loses the most time with its earlier day.
func (t *Text) creep(c *period.Comparison) {
	d := c.Victim(state.WaitClasses()...)
	earlier, _ := t.view.History.Reference(d.ID)
	t.fact("the wait has grown over time: digest %s takes %s, and took %s on %s", d.ID,
		units.Duration(d.Mean()), units.Duration(earlier.Cost.Mean), earlier.Day.UTC().Format(time.DateOnly))
}

var senderVerbs = map[string]string{
	state.SentLogin: "the logins are from", state.SentRefusedLogin: "the logins are from",
	state.SentConnection: "the connections are held by",
}

// excuse says why a symptom is only a notice.
func excuse(e *ledger.Entry) string {
	switch {
	case e.Usual:
		return " (not known to be unusual)"
	case e.Account == "" || e.Account == symptom.Patience || e.Account == symptom.Deadlock:
		return ""
	case period.IsMostlyEncrypted(e.Now):
		return " (its effect on encrypted statements is unknown)"
	case e.Suspect:
		return ""
	case e.Total > 0:
		return " (statements lose little time to it)"
	case e.Norm.Known():
		return " (the usual statements are not noticeably slower)"
	}
	return ""
}

func (t *Text) harm(e *ledger.Entry) {
	var parts []string
	if e.Harm.Failed > 0 {
		parts = append(parts, units.Percent(e.Harm.Failed)+" of the work fails")
	}
	if e.Harm.Missing-e.Harm.Failed >= 1-threshold.StalledRate.Value() {
		parts = append(parts, units.Percent(e.Harm.Missing)+" of the usual calls are missing")
	}
	if e.Charged.Seconds > 0 {
		parts = append(parts, addedWaits(e))
	}

	if parts != nil {
		t.fact("%s", strings.Join(parts, "; "))
	}
}

// addedWaits words the time that clients lose as a number of sessions, and says how many of them a cause explains.
func addedWaits(e *ledger.Entry) string {
	const nearlyAll = 0.995
	text := "on average, " + amount(e.Total, "more session is", "more sessions are") + " waiting than usual"
	own := period.Share(e.Charged.Seconds, e.Total)
	unknown := period.Share(e.Unexplained, e.Total)
	switch {
	case e.Vague && own >= nearlyAll:
		return text + ", for an unknown reason"
	case e.Vague:
		return text + ", " + units.Percent(own) + " of that in this wait, for an unknown reason"
	case own >= nearlyAll:
		return text + ", and this cause explains all of that"
	case unknown > 1-nearlyAll:
		return text + "; this cause explains " + units.Percent(own) + " of that, and " + units.Percent(unknown) + " has no known cause"
	}
	return text + ", and this cause explains " + units.Percent(own) + " of that"
}

// Adjusted discloses that a policy has changed a severity.
func Adjusted(from, to string) string {
	return fmt.Sprintf("the policy's spec.findings changes this finding from %s to %s", from, to)
}

// Silenced returns the title of a finding that a policy silences.
func Silenced(title string) string { return title + " (silenced by policy)" }
