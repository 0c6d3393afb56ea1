package injector

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/node/reject"
)

// baseline records the state of everything that a fault can change, as lines of text per subject. Only
// these subjects are compared after the rollback. The other settings of a cgroup or interface have other
// writers, such as the kubelet and placement, so a difference there is not caused by the fault.
type baseline map[string][]string

// errTargetGone means that the target was removed, so there is nothing to compare.
var errTargetGone = errors.New("the target no longer exists")

// recordBaseline reads the baseline of f before the fault starts. It first removes what an earlier agent
// left without a journal record, such as a qdisc tree or a load's cgroup. The caller holds mu.
func (ma *Manager) recordBaseline(f *activeFault) error {
	f.before = baseline{}
	for _, c := range f.op.Changes {
		if !c.Class.Lasts() {
			continue
		}
		if h, ok := ma.handlers.Of(c.Class).(cleaner); ok {
			if err := h.Revert(c); err != nil {
				return fmt.Errorf("%s before %s on %q: %w", h.cleanupName(), f.Kind, f.Instance, err)
			}
		}

		subject, now, err := ma.handlers.observe(c)
		if err != nil {
			return reject.Refused(fmt.Errorf("read %s before %s on %q: %w", subject, f.Kind, f.Instance, err))
		}
		f.before[subject] = now
	}
	return nil
}

// verify compares the current state with the baseline of f, and records differences as residue. The
// caller holds mu.
func (ma *Manager) verify(f *activeFault) {
	f.Verified = false
	f.Residue = nil
	if !f.lasts() {
		f.Err = "the agent was killed during this action, so its outcome is unknown"
		return
	}
	if f.op.BootID != ma.host.BootID() {
		// Changes that survive a reboot have been rolled back. See change.Class.
		f.Verified = true
		f.Err = "the node was rebooted during the fault"
		if takesDown(f.op) {
			f.Reason = nodeStarted
			f.Err = ""
			f.Hits = 1
		}
		return
	}

	var problems, notes []string
	after := baseline{}
	seen := map[string]bool{}
	for _, c := range f.op.Changes {
		subject, now, err := ma.handlers.observe(c)
		switch {
		case errors.Is(err, errTargetGone):
			seen[subject] = true
			notes = append(notes, fmt.Sprintf("%s was removed during the fault, together with all changes to it", subject))
		case err != nil:
			problems = append(problems, fmt.Sprintf("read %s after the rollback: %v", subject, err))
		case ma.handlers.setByOthers(c, now):
			seen[subject] = true
			notes = append(notes,
				fmt.Sprintf("another process set %s to %q during the fault; the agent kept that value", subject, strings.Join(now, "; ")))
		default:
			seen[subject] = true
			after[subject] = now
		}
	}

	for _, subject := range slices.Sorted(maps.Keys(f.before)) {
		if now, ok := after[subject]; ok {
			f.Residue = append(f.Residue, difference(subject, f.before[subject], now)...)
		}
	}

	f.Verified = len(problems) == 0 && len(f.before) == len(seen)
	if len(problems) == 0 && !f.Verified {
		problems = []string{"the state before the fault was not recorded"}
	}

	f.Err = strings.Join(append(problems, notes...), "; ")
	if len(f.Residue) > 0 {
		ma.log.Error("fault was not fully rolled back", "component", "chaos", "uid", f.UID, "kind", f.Kind, "instance", f.Instance,
			"residue", f.Residue)
	}
}

// difference describes a change of state in one line. It returns nil if nothing changed.
func difference(subject string, was, is []string) []string {
	if slices.Equal(was, is) {
		return nil
	}
	text := func(lines []string) string {
		if len(lines) == 0 {
			return "nothing"
		}
		return strings.Join(lines, "; ")
	}
	return []string{fmt.Sprintf("%s: was %s, is %s", subject, text(was), text(is))}
}
