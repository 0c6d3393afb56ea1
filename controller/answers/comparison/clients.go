package comparison

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// minAbsence spans two listings of the sockets.
	minAbsence = 35 * time.Second
	// A client is missing after absenceFactor times its longest pause in the earlier period.
	absenceFactor = 3
	// longStay tells an application from a job, however long the period is.
	longStay = 10 * time.Minute
	// keptTraffic is the share of the calls that shows that others have taken over a client's work.
	keptTraffic = 0.9
)

// presence is when an address was connected.
type presence struct {
	query.Span
	longestPause time.Duration
}

// patience is the absence after which the client is missing.
func (p *presence) patience() time.Duration { return max(minAbsence, absenceFactor*p.longestPause) }

func (a *activity) clients() map[string]*presence {
	all := map[string]*presence{}
	for _, s := range a.steps {
		for _, address := range s.GetDetail().GetClients() {
			p := all[address]
			if p == nil {
				all[address] = &presence{Span: s.Span}
				continue
			}

			p.longestPause = max(p.longestPause, s.From.Sub(p.To))
			if s.To.After(p.To) {
				p.To = s.To
			}
		}
	}
	return all
}

// checkClients looks at the whole database, because a client can move between members.
func (c *comparison) checkClients() {
	before := c.before.all.clients()
	after := c.after.all.clients()
	_, partial := after[state.LoadOther]

	// A member that has a new address also replaces the one that it had.
	newcomers := 0
	for address := range after {
		if before[address] == nil {
			newcomers++
		}
	}

	work := c.missingWork()
	regularStay := min(c.before.all.timeInUse()/2, longStay)

	var found findings
	var unexplained []query.MissingClient
	regulars := 0
	for _, address := range slices.Sorted(maps.Keys(before)) {
		if address == state.LoadOther || slices.Contains(c.Addresses, address) || !c.stayedUntilChange(before[address]) {
			continue
		}

		// A client that came lately may be a job or an administrator, and counts only if its work is missing too.
		lately := before[address].Length() < regularStay
		if lately && work == "" {
			continue
		}
		regulars++

		missing, verdict := c.judgeClient(address, before[address], after[address])
		switch {
		case verdict == query.AsGood:
		case c.after.measured().Length() < before[address].patience():
			found.add(query.Unknown, "%s has not connected yet, and has paused for up to %s before",
				missing.Name(), before[address].longestPause.Round(time.Second))
		case lately && !missing.Running:
		case lately:
			c.report.Clients = append(c.report.Clients, missing)
			found.add(query.Unknown, "%s no longer connects, and %s: it had come lately, and may have finished", missing.Name(), work)
		case !missing.Running:
			unexplained = append(unexplained, missing)
		case partial:
			found.add(query.Unknown, "%s may not have returned: there are too many clients to list", missing.Name())
		default:
			c.report.Clients = append(c.report.Clients, missing)
			found.add(verdict, "%s no longer connects, although its pod still runs", missing.Name())
		}
	}

	if len(unexplained) > newcomers {
		c.report.Clients = append(c.report.Clients, unexplained...)
		if work != "" {
			found.add(query.Unknown, "%s no longer connects, and %s: it may have ended, or be unable to connect",
				unexplained[0].Name(), work)
		}
	}

	evidence := fmt.Sprintf("%d of %d client addresses are still connected, or were replaced", regulars-len(c.report.Clients), regulars)
	if regulars == 0 {
		evidence = "no client from outside the pods was connected all the time"
	}
	if len(c.after.all.steps) == 0 {
		found.add(query.Unknown, "no connections were measured")
	}
	c.report.Clients = limited(c.report.Clients, maxListed)
	c.addCheck(checkClients, found, evidence)
}

// missingWork describes the calls that no other client has taken over, or returns "".
func (c *comparison) missingWork() string {
	kept := c.after.front().rate() / max(minRate, c.before.front().finalRate())
	if kept < keptTraffic {
		return fmt.Sprintf("%.0f%% of the calls are missing", 100*(1-kept))
	}

	for _, s := range c.report.Statements {
		if s.Trend == query.TrendGone {
			return quoted(s.Digest, s.Text) + " no longer runs"
		}
	}
	return ""
}

func (c *comparison) stayedUntilChange(p *presence) bool {
	return p.Length() >= minAbsence && c.before.measured().To.Sub(p.To) <= max(minAbsence, p.longestPause)
}

// judgeClient returns "as good" for a client that is not missing. after is nil if it has not been seen.
func (c *comparison) judgeClient(address string, before, after *presence) (query.MissingClient, query.Verdict) {
	missing := query.MissingClient{Address: address, LastSeen: before.To}
	measured := c.after.measured()
	absent := measured.Length()
	if after != nil {
		missing.LastSeen = after.To
		absent = measured.To.Sub(after.To)
	}

	// A client that has come at intervals must come once more.
	early := absent < before.patience()
	awaited := after == nil && absent >= minAbsence && before.Length() >= before.patience()
	if len(c.after.all.steps) == 0 || early && !awaited {
		return missing, query.AsGood
	}

	var pod Client
	if c.Client != nil {
		pod = c.Client(address, missing.LastSeen)
	}
	if pod.Completed || early && !pod.Running {
		return missing, query.AsGood
	}
	missing.Workload = pod.Workload
	missing.Running = pod.Running

	verdict := c.onEarlierDays(func(day periodPair) (alike, known bool) {
		then := day.after.all.clients()[address]
		left := then == nil || day.after.measured().To.Sub(then.To) >= minAbsence
		return left, day.before.all.clients()[address] != nil
	})
	if verdict == query.Worse && (early || 2*absent < measured.Length()) {
		verdict = query.Unknown // it may still come, or had returned and left for a reason of its own
	}
	return missing, verdict
}
