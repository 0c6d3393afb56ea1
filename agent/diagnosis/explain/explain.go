package explain

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/evidence"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// Severity is the urgency of a finding.
type Severity int

// The severities.
const (
	Notice Severity = iota + 1
	Warning
	Critical
)

// String returns the severity in lower case.
func (s Severity) String() string {
	switch s {
	case Notice:
		return "notice"
	case Warning:
		return "warning"
	case Critical:
		return "critical"
	}
	return "unknown"
}

// Finding is one detected problem.
type Finding struct {
	Kind     string
	Severity Severity
	// Title is a one-line summary.
	Title string
	// Since is when the problem started. If SinceAtLeast is true, there is no earlier data, and the
	// problem may be older.
	Since        time.Time
	SinceAtLeast bool
	// Until is when the problem ended, or zero if it is ongoing.
	Until time.Time
	// Latest is the end of the last step that shows the problem, if that is known.
	Latest time.Time `json:"-"`
	// Evidence lists measurements with their units and periods.
	Evidence []string
	// ChainLines is the number of lines at the start of Evidence that describe the chain of a lock wait.
	ChainLines int `json:",omitempty"`
	// Statistics is what the server reports about the Digest.
	Statistics []string `json:",omitempty"`
	// Plan describes the execution plans of the Digest. It is hidden with the statement texts.
	Plan []string `json:",omitempty"`
	// Advice is the recommended next step, and Next its text.
	Advice advice.Advice `json:",omitempty"`
	Next   string
	Cause  Cause `json:",omitzero"`
	// Charged is the added time that the cause accounts for, and Unexplained the added time that no finding does. Both
	// are in seconds per second. Harm is the share of the usual work that fails, is late or is missing.
	Charged, Unexplained, Harm float64 `json:",omitempty"`
	// Subject distinguishes concurrent findings of one kind: it is a digest or a resource.
	Subject string
	// Digest is the statement that accounts for the problem, if one does.
	Digest string
	// User and Application are those of its sessions, or of the blocker. They are set only with Options.Identify.
	User, Application string
	// Effects lists the kinds of the findings that this one explains and replaces.
	Effects []string
	// Silenced is true if the policy has turned the finding into a notice that lists must disclose.
	Silenced bool
	// Blocking is the chain of a lock wait. It is set only with Options.Identify.
	Blocking *state.Blocking
	// failures is the rate of the failed requests that are charged to it. impact ranks findings without a charge.
	failures, impact float64
}

// Cause says what kind of holder occupies which resource. Holder is empty if it is not inside the instance, or unknown.
type Cause struct{ Holder, Resource string }

// Page is the diagnosis of one instance.
type Page struct {
	ID, Name, Engine string
	// From and To delimit the requested window. History is the length of the available history before
	// To, which limits how early a finding can start.
	From, To time.Time
	History  time.Duration
	// Widened is true if the window includes more than was requested, because only longer steps are left.
	Widened  bool `json:",omitempty"`
	Findings []Finding
	// Changes are those of the window, with the statements that were new or wrote many rows when a problem started.
	// The Detail of DDL is its text, if that is known.
	Changes []state.Change
	// Checked lists the metrics that were examined. NotMeasured lists the metrics that are unavailable
	// for this instance or node, with the reason.
	Checked     []string
	NotMeasured []string
	// Evidence is the verdict apart from the findings. See Result. Past is as in Options.
	Evidence state.Verdict `json:",omitzero"`
	Past     bool          `json:",omitempty"`
	// Departure is for the continuous diagnosis.
	Departure Departure `json:"-"`

	reader advice.Reader
}

// Options selects the time window to analyze.
type Options struct {
	Now   time.Time
	Since time.Duration
	// Past asks for a verdict about the whole window, instead of its end.
	Past bool
	// Identify adds users, clients and their statements to the evidence and advice. Set it only for authenticated readers.
	Identify bool
	// Kubectl words the advice for a reader who has no shell on the node.
	Kubectl bool
}

// MaxInterruption is the longest gap in the history of a running server over which a problem can continue.
const MaxInterruption = period.MaxInterruption

// DefaultSince is the default length of the window.
const DefaultSince = 5 * time.Minute

// Explain analyzes a history and returns its findings.
func Explain(h trendbook.History, o Options) Page {
	if o.Since <= 0 {
		o.Since = DefaultSince
	}
	p := Page{ID: h.ID, Name: h.Name, Engine: h.Engine, From: o.Now.Add(-o.Since), To: o.Now, reader: readerOf(&h, o)}
	if len(h.Points) > 0 {
		p.History = max(0, o.Now.Sub(h.Points[0].Start))
	}

	p.Past = o.Past
	if p.Past {
		p.Evidence = evidence.Period(&h, p.From, p.To)
	} else {
		p.Evidence = evidence.Present(&h, p.To)
	}

	v := period.NewView(&h, p.From, p.To)
	if v == nil {
		p.NotMeasured = []string{wording.NoData(o.Since)}
		return p
	}
	v.Identify = o.Identify
	p.From = v.From
	p.Findings, p.Departure = findingsOf(v, p.reader)
	p.Checked = wording.Checked(v)
	p.NotMeasured = wording.NotMeasured(v, p.reader)
	p.Checked = append(p.Checked, wording.LogChecked(v.Window.ErrorLog)...)
	p.NotMeasured = append(p.NotMeasured, wording.LogGaps(v.Window.ErrorLog)...)
	p.Changes = changesOf(v, p.Findings)
	return p
}

// UnknownSessions describes the sessions whose state the agent cannot see. The counts are those of state.Sessions.
func UnknownSessions(engine state.Engine, silent, unreadable int) []string {
	return wording.UnknownSessions(engine, silent, unreadable)
}
