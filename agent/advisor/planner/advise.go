package planner

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
)

// advise adds the indexes that would help, and says where it could not look for one.
func (p *Planner) advise(r *Result, d *draft) {
	if err := r.Query.CheckSize(); err != nil {
		r.addGap(err.Error())
		return
	}

	if err := p.addUnplannedWork(r, d); err != nil {
		r.addGap("no index is searched, because the catalog cannot be read: " + failureOf(err).Error())
		return
	}

	if d.estimator != nil {
		if err := r.Query.Measure(d.estimator); err != nil {
			r.addGap("Mooring cannot tell how many rows the conditions match: " + failureOf(err).Error())
		}
	}

	r.choose(d, p.session.budget)

	explanation := r.Query.Explain(r.Advice)
	r.Notes = append(r.Notes, explanation.Notes...)
	for _, gap := range explanation.Gaps {
		r.addGap(gap)
	}

	const listed = 3
	if names := d.undescribed(r.Tables); len(names) > 0 {
		examples := strings.Join(names[:min(len(names), listed)], ", ")
		r.addGap(fmt.Sprintf("no index is searched for %d of the plan's tables, such as %s: Mooring describes only the %d most costly, "+
			"and no foreign table or one that its account cannot see", len(names), examples, maxTables))
	}
}

func (r *Result) addGap(reason string) {
	r.Gaps = append(r.Gaps, reason)
	r.Notes = append(r.Notes, reason)
}

// addUnplannedWork completes the query with the foreign keys, which its plan does not show, and with the lengths of its keys.
func (p *Planner) addUnplannedWork(r *Result, d *draft) error {
	target := tableOf(d.root, r.Tables)
	if target != nil {
		keys, complete, err := p.foreignKeys(target, d.statement)
		if err != nil {
			return err
		}
		if !complete {
			r.addGap(fmt.Sprintf("only the first %d foreign keys that refer to %s are checked for an index", maxReferences, target.Table))
		}
		r.Query.ForeignKeys = keys
	}

	if d.withLengths == nil {
		return nil
	}
	for _, read := range r.Query.ReadsOfStrings() {
		table, err := d.withLengths(read.Table)
		if err != nil {
			return err
		}
		read.Table = table
	}
	return nil
}

// choose sets the advice, and lets the server confirm it if it can.
func (r *Result) choose(d *draft, b Budget) {
	r.Advice = r.Query.Suggest()
	reason := d.noTrial

	if d.trial != nil {
		confirmed, err := r.Query.Confirm(d.affordableTrials(b, r.Query.Trials()))
		if err == nil {
			r.Advice = confirmed
			return
		}
		reason = "the advice cannot be confirmed: " + failureOf(err).Error()
	}

	if len(r.Advice) > 0 && reason != "" {
		r.Notes = append(r.Notes, reason)
	}
}

// affordableTrials declines a trial unless the budget has time for all that are expected to remain.
func (d *draft) affordableTrials(b Budget, expected int) indexadvice.Trial {
	return func(indexes []indexadvice.Index) (float64, error) {
		if err := b.Afford(time.Duration(max(1, expected)) * d.trialTime); err != nil {
			return 0, &Failure{Reason: "its trials would exceed Mooring's share of the server's time or memory"}
		}

		start := time.Now()
		cost, err := d.trial(indexes)
		d.trialTime = time.Since(start)
		expected--
		return cost, err
	}
}
