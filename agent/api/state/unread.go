package state

import (
	"fmt"
	"math"
	"strconv"
)

// UnreadLimit is the share of requests with unread replies from which the error rate is unknown.
// Below it, one monitoring client with TLS does not hide the errors of a whole application.
const UnreadLimit = 0.01

// Unread counts the requests that the statement probe timed but could not read.
type Unread struct {
	// Encrypted requests used TLS whose text is not captured. Their errors and digests are unknown.
	Encrypted uint64 `json:"encrypted"`
	// Compressed requests have unknown errors and digests too. For MySQL they include statements
	// prepared before the agent started, because the kernel counts both alike.
	Compressed uint64 `json:"compressed"`
	// Textless requests have unknown digests, but their errors are counted.
	Textless uint64 `json:"textless"`
	// Paused and Missed are the parts of Encrypted that arrived while tlsText was on: in a pause of sampling, and
	// otherwise. The counts of digests include estimates for Paused.
	Paused uint64 `json:"paused,omitempty"`
	Missed uint64 `json:"missed,omitempty"`
}

// Plus returns the sum of two counts.
func (u Unread) Plus(o Unread) Unread {
	return Unread{
		u.Encrypted + o.Encrypted, u.Compressed + o.Compressed, u.Textless + o.Textless,
		u.Paused + o.Paused, u.Missed + o.Missed,
	}
}

// WithTLSText takes whether tlsText is on now, so that Gaps does not recommend it because of older requests.
func (u Unread) WithTLSText(on bool) Unread {
	if on {
		u.Missed = u.Encrypted - min(u.Encrypted, u.Paused)
	}
	return u
}

// Since returns what was counted after old.
func (u Unread) Since(old Unread) Unread {
	return Unread{
		increase(u.Encrypted, old.Encrypted), increase(u.Compressed, old.Compressed), increase(u.Textless, old.Textless),
		increase(u.Paused, old.Paused), increase(u.Missed, old.Missed),
	}
}

// Share returns the fraction of all requests whose errors are unknown.
func (u Unread) Share(requests uint64) float64 { return fraction(u.Encrypted+u.Compressed, requests) }

// HidesErrors reports whether too many of the requests are unread to give an error rate.
func (u Unread) HidesErrors(requests uint64) bool { return u.Share(requests) >= UnreadLimit }

// Gap describes something that is unknown about a share of an instance's requests.
type Gap struct {
	// Text says what is unknown, for which share of requests, and why.
	Text string `json:"text"`
	// Remedy says how to make it visible.
	Remedy string `json:"remedy"`
	// Reason selects the Remedy.
	Reason GapReason `json:"-"`
}

// GapReason is why requests are unread. Stored incidents contain it.
type GapReason string

// GapOpaqueTLS is TLS that the agent cannot read with any setting.
const GapOpaqueTLS GapReason = "opaque-tls"

const (
	gapTLSOff               GapReason = "tls-text-off"
	gapTLSMissed            GapReason = "tls-missed"
	gapTLSSampled           GapReason = "tls-sampled"
	gapCompressed           GapReason = "compressed"
	gapPrepared             GapReason = "prepared"
	gapCompressedOrPrepared GapReason = "compressed-or-prepared"
)

// Remedy says how to make the requests visible. doctor is how the reader runs that command.
func (r GapReason) Remedy(doctor string) string {
	return map[GapReason]string{
		GapOpaqueTLS:  "the agent cannot read TLS for this engine, so only the server's own counters show errors",
		gapTLSOff:     "set statements.tlsText in the DatabasePolicy, or start the agent with --tls-text",
		gapTLSMissed:  "tlsText is on, but the agent could not read these connections (see " + doctor + ")",
		gapTLSSampled: "the probes exceeded their CPU budget, and read all statements again when the load falls",
		gapCompressed: "disable network compression in the clients or the server",
		gapPrepared:   "reconnect long-lived clients",

		gapCompressedOrPrepared: "disable protocol compression in the clients, or reconnect them",
	}[r]
}

func (r GapReason) gap(text string) Gap { return Gap{text, r.Remedy("mooringctl doctor"), r} }

func (g Gap) String() string { return g.Text + "; " + g.Remedy }

// Gaps describes each kind of unread request that occurred.
func (u Unread) Gaps(requests uint64, engine Engine) []Gap {
	var gaps []Gap
	add := func(n uint64, unknown, cause string, reason GapReason) {
		if n > 0 {
			text := fmt.Sprintf("%s are unknown for %s of requests (%s)", unknown, percentOf(n, requests), cause)
			gaps = append(gaps, reason.gap(text))
		}
	}
	unknown := "errors, logins and digests"
	if wire := engine.Wire(); wire == WireRedis || wire == WireMongoDB {
		// The wait of a blocking command, such as BLPOP, cannot be distinguished from execution time.
		unknown = "errors, logins, digests and blocking waits"
	}

	if 2*u.Paused > u.Encrypted {
		add(u.Encrypted, "errors and logins", "TLS is sampled, so digest counts are estimates", gapTLSSampled)
	} else {
		add(u.Encrypted, unknown, "TLS", u.tlsReason(engine))
	}
	if engine.Wire() == WireMySQL {
		add(u.Compressed, "errors and digests", "compressed, or prepared before the agent started", gapCompressedOrPrepared)
	} else {
		add(u.Compressed, "errors and digests", "compressed", gapCompressed)
	}

	if fraction(u.Textless, requests) >= UnreadLimit {
		add(u.Textless, "digests", "prepared before the agent started, or not sampled", gapPrepared)
	}
	return gaps
}

// SampledTLS describes the effect of TLSTextSampled.
func SampledTLS(share float64) string {
	return fmt.Sprintf("statement text in TLS connections is sampled %.2g%% of the time, "+
		"so digest counts are estimates", min(99, 100*share))
}

// SampledGaps is like Gaps for an instance whose text inside TLS may be sampled. tlsShare is TLSText.Share.
func (u Unread) SampledGaps(requests uint64, engine Engine, tlsShare float64) []Gap {
	gaps := u.Gaps(requests, engine)
	if tlsShare == 0 {
		return gaps
	}
	if u.Encrypted > 0 {
		gaps = gaps[1:] // it recommends the setting that is already on
	}
	return append([]Gap{gapTLSSampled.gap(SampledTLS(tlsShare))}, gaps...)
}

func (u Unread) tlsReason(engine Engine) GapReason {
	switch {
	case engine.Traits().OpaqueTLS:
		return GapOpaqueTLS
	case u.Paused+u.Missed > 0:
		return gapTLSMissed
	}
	return gapTLSOff
}

// UnreadCounter derives an instance's Unread from successive readings of its counters. The kernel
// has no counter for compressed requests: they are those with neither an operation nor a text.
type UnreadCounter struct {
	last  unreadReading
	total Unread
}

type unreadReading struct {
	// encrypted, unclassified and plainCommands count by operation. Plain commands never have a text.
	encrypted, unclassified, plainCommands uint64
	requests, statements                   uint64
	// unsampled and none count by digest, in statements.
	unsampled, none uint64
}

// Update takes the current counters and returns the cumulative total. With digestsOff, requests without
// text do not count as unread.
func (c *UnreadCounter) Update(wire Wire, operations []Operation, digests []Digest, digestsOff bool) Unread {
	now := readUnread(operations, digests)
	old := c.last
	c.last = now
	unclassified := increase(now.unclassified, old.unclassified)
	unsampled := increase(now.unsampled, old.unsampled)
	step := Unread{Encrypted: increase(now.encrypted, old.encrypted), Textless: unsampled}
	switch wire {
	case WireMySQL:
		step.Compressed = min(unclassified, unsampled)
		step.Textless -= step.Compressed
	case WireMongoDB:
		none := increase(now.none, old.none)
		plain := increase(now.plainCommands, old.plainCommands)
		step.Compressed = min(unclassified, none-min(none, plain))
	}

	// Digests count the statements of a pipeline one by one, but Unread is a share of requests.
	requests := increase(now.requests, old.requests)
	statements := increase(now.statements, old.statements)
	if statements > requests {
		step.Textless = uint64(math.Ceil(float64(step.Textless) * float64(requests) / float64(statements)))
	}
	if digestsOff {
		step.Textless = 0
	}

	c.total = c.total.Plus(step)
	return c.total
}

func readUnread(operations []Operation, digests []Digest) (r unreadReading) {
	for i := range operations {
		o := &operations[i]
		r.requests += o.Count
		r.statements += o.Statements
		switch o.Name {
		case "tls":
			r.encrypted += o.Count
		case "other":
			if !o.Error { // an error was read
				r.unclassified += o.Count
			}
		case "auth", "fetch", "ping", "prepare":
			r.plainCommands += o.Count
		}
	}

	for i := range digests {
		switch d := &digests[i]; d.ID {
		case DigestUnsampled:
			r.unsampled = d.Calls()
		case DigestNone:
			r.none = d.Calls()
		}
	}
	return r
}

// increase returns a counter's growth. It treats a decrease as a reset to zero.
func increase(now, old uint64) uint64 {
	if now < old {
		return now
	}
	return now - old
}

func fraction(n, all uint64) float64 {
	if n == 0 {
		return 0
	}
	return float64(n) / float64(max(n, all))
}

func percentOf(n, all uint64) string {
	share := fraction(n, all)
	if share < 0.01 {
		return "less than 1%"
	}
	return strconv.FormatFloat(100*share, 'f', 0, 64) + "%"
}
