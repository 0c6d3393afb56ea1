// Package ledger charges each loss to the holder of the resource, and follows that chain to its start.
package ledger

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Entry is a cause, with everything that is charged to it.
type Entry struct {
	*symptom.Symptom
	// Charged includes its own loss.
	Charged period.Loss
	// Effects lists the symptoms that it explains, starting with the largest loss.
	Effects []*symptom.Symptom
	Harm    period.Harm
	// Total is the number of sessions that all concurrent symptoms lose, and Unexplained the part without a cause.
	Total, Unexplained float64
	// Suspect is true if it may cause concurrent harm that the accounts cannot trace, such as errors or a replica's lag.
	Suspect bool
}

// link passes a share of a loss on to a holder.
type link struct {
	holder *symptom.Symptom
	share  float64
}

// explained is the share of its loss that others must account for to make a symptom their effect.
const explained = 0.5

// concurrent reports whether one symptom can be the cause of another. What has ended explains nothing that continues.
func concurrent(cause, effect *symptom.Symptom) bool {
	return cause.Run.Overlaps(effect.Run) && (cause.Until.IsZero() || !effect.Until.IsZero())
}

// links has the holders of each symptom that is an effect. Their shares add up to 1, and they form no cycle.
type links map[*symptom.Symptom][]link

func (l links) reaches(from, to *symptom.Symptom) bool {
	return from == to || slices.ContainsFunc(l[from], func(x link) bool { return l.reaches(x.holder, to) })
}

// add finds the holders of a symptom's resource. What they leave goes to the accounts that it waits behind.
func (l links) add(s *symptom.Symptom, all []*symptom.Symptom) {
	others := slices.DeleteFunc(slices.Clone(all), func(o *symptom.Symptom) bool {
		hides := o.Excused && o.Kind != s.Kind && !s.Vague
		return hides || !concurrent(o, s) || l.reaches(o, s)
	})
	var held, total float64
	for _, o := range others {
		held += o.Holds[s.Account]
	}

	var found []link
	for _, o := range others {
		if share := o.Holds[s.Account] + max(0, 1-held)*s.Behind[o.Account]; share > 0 {
			found = append(found, link{o, share})
			total += share
		}
	}
	if total >= explained {
		for _, x := range found {
			l[s] = append(l[s], link{x.holder, x.share / total})
		}
	}
}

// shareOf returns the part of a symptom's loss that arrives at a cause.
func (l links) shareOf(s, cause *symptom.Symptom) (share float64) {
	if s == cause {
		return 1
	}
	for _, x := range l[s] {
		share += x.share * l.shareOf(x.holder, cause)
	}
	return share
}

// Settle returns the symptoms that nothing else explains.
func Settle(all []*symptom.Symptom) []Entry {
	causes := Charge(all)
	for i := range causes {
		causes[i].weigh(causes)
	}
	for i := range causes {
		e := &causes[i]
		e.Suspect = slices.ContainsFunc(causes, func(o Entry) bool { return o.isUntraced() && e.Run.Overlaps(o.Run) })
	}
	return causes
}

// Charge is like Settle, but does not measure harm.
func Charge(all []*symptom.Symptom) (causes []Entry) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *symptom.Symptom) int { return cmp.Compare(b.Loss.Weight(), a.Loss.Weight()) })
	l := links{}
	for _, s := range all {
		l.add(s, all)
		if l[s] == nil {
			causes = append(causes, Entry{Symptom: s})
		}
	}

	for _, s := range all {
		for i := range causes {
			causes[i].Charged = causes[i].Charged.Plus(s.Loss, l.shareOf(s, causes[i].Symptom))
		}
		main := period.Largest(causes, func(e *Entry) float64 { return l.shareOf(s, e.Symptom) })
		main.Charged.Exposed = max(main.Charged.Exposed, s.Loss.Exposed)
		if main.Symptom != s {
			main.Effects = append(main.Effects, s)
		}
	}
	return causes
}

// isUntraced reports whether an entry has harm that is not statement time with a known cause.
func (e *Entry) isUntraced() bool {
	return e.Harm.Share() >= threshold.HarmWarning.Value() && (e.Vague || e.Charged.Exposed > 0 || e.Charged.Failures > 0)
}

// weigh measures the harm of a cause. Every slowdown adds a little time to other waits, which is not a second incident.
func (e *Entry) weigh(all []Entry) {
	var most float64
	for _, o := range all {
		if concurrent(o.Symptom, e.Symptom) {
			e.Total += o.Charged.Seconds
			most = max(most, o.Charged.Seconds)
			if o.Vague {
				e.Unexplained += o.Charged.Seconds
			}
		}
	}

	loss := e.Charged
	if !e.Distinct && loss.Seconds < min(most, max(threshold.SecondLoad.Value(), threshold.SecondShare.Value()*most)) {
		loss.Seconds = 0
	}

	c := e.Comparison
	if slow := c.View.Slowdown; slow != nil && slow.Run.Overlaps(c.Run) { // a cause can be much older than its harm
		c = slow
	}
	e.Harm = c.Harm(loss)
}
