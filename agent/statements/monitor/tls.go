package monitor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// tlsStatus is what the Monitor remembers about the TLS of an instance.
type tlsStatus struct {
	// logged is the state and detail that were logged last.
	logged string
	gaps   gapTracker
	// unread is the instance's total at the time counted.
	unread    state.Unread
	counted   time.Time
	estimates estimator
}

func (mo *Monitor) tlsStatusOf(id string) *tlsStatus {
	if mo.tls[id] == nil {
		mo.tls[id] = new(tlsStatus)
	}
	return mo.tls[id]
}

// forgetTLS drops the status of instances that are gone.
func (mo *Monitor) forgetTLS(instances []state.Instance) {
	maps.DeleteFunc(mo.tls, func(id string, _ *tlsStatus) bool {
		return !slices.ContainsFunc(instances, func(in state.Instance) bool { return in.ID == id })
	})
}

// countUnread records why encrypted requests were not read, and adds estimates for those of a pause to the digests.
func (t *tlsStatus) countUnread(s *state.Statements, pauses []probe.TLSPause, now time.Time) {
	added := s.Unread.Since(t.unread).Encrypted
	s.Unread.Paused = t.unread.Paused
	s.Unread.Missed = t.unread.Missed
	covered := coverageSince(pauses, t.counted)
	switch {
	case s.TLSText == nil:
		covered = readThroughout
	case covered != readThroughout && s.TLSText.State != state.TLSTextUnsupported:
		s.Unread.Paused += added
	default:
		covered = readThroughout
		s.Unread.Missed += added
	}

	if s.Unread.Encrypted > 0 || s.TLSText != nil {
		s.Digests = t.estimates.update(s.Digests, covered)
	}

	t.unread = s.Unread
	t.counted = now
}

// reportTLS adds the checks and the cost of TLS to a snapshot that has its statements, and records the gaps of audits.
func (mo *Monitor) reportTLS(next *state.Snapshot) error {
	for i := range next.Instances {
		in := &next.Instances[i]
		mo.recordGaps(in, mo.probe.timer.TLSPauses(in.ID), time.Now())
	}
	next.Capabilities = append(next.Capabilities, tlsChecks(mo.defaults, next.Instances)...)
	cost, err := mo.probe.timer.TLSCost()
	if err == nil {
		next.Probe.TLSCost = cost
	}
	return err
}

// tlsTextOf returns whether the text inside an instance's TLS is read, or nil if that is not requested. It logs changes.
func (mo *Monitor) tlsTextOf(in *state.Instance) *state.TLSText {
	found, ok := mo.probe.timer.TLSText(in.ID)
	if !ok || !mo.policyOf(in).TLSText {
		return nil
	}
	t := tlsText(found)
	if status, text := mo.tlsStatusOf(in.ID), t.State+t.Method+t.Detail; status.logged != text {
		status.logged = text
		mo.log.Info("TLS statement text capture changed", "component", "statements", "instance", in.ID, "state", t.State,
			"method", t.Method, "detail", t.Detail)
	}
	return t
}

func tlsText(found probe.TLSText) *state.TLSText {
	t := &state.TLSText{
		State: state.TLSTextOn, Detail: strings.ReplaceAll(found.Detail, "\n", "; "),
		Method: string(found.Method), NeededBy: found.NeededBy,
	}
	switch {
	case !found.On:
		t.State = state.TLSTextUnsupported
	case found.Share > 0:
		// Omit the share from the detail, or conditions and logs would change with every time slice.
		t.State = state.TLSTextSampled
		t.Share = found.Share
		t.Detail = fmt.Sprintf("the probes on %s need more than %v%% of a CPU, so they read text only in time slices",
			found.Detail, 100*probe.TLSBudget)
	}
	return t
}
