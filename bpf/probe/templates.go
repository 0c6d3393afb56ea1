package probe

import (
	"errors"
	"time"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

const (
	templateOther = 0 // TEMPLATE_OTHER
	// templateRetention is the number of readings without a call after which a template makes room for others.
	templateRetention = 10
)

// Template counts transactions with the same digests: see headers/template.h.
type Template struct {
	Calls, Commits, Rollbacks, Statements uint64
	// Busy and Idle are the sums of all steps.
	Busy, Idle time.Duration
	// Steps is nil for the transactions that were not seen in full or found no room.
	Steps []TemplateStep
}

// TemplateStep counts the statements of one digest, their duration, and the time until the next statement.
type TemplateStep struct {
	Digest     uint32
	Calls      uint64
	Busy, Idle time.Duration
}

// templateTable reads the templates, and deletes the unused ones.
type templateTable struct {
	*registry
	readings map[queryCoreDigestKey]*templateReading
}

type templateReading struct {
	value     queryCoreTemplateValue
	unchanged int
}

// Templates returns the transactions that have finished since its last call, by Watched.ID.
func (tt *templateTable) Templates() (map[string][]Template, error) {
	m := tt.coll.Maps["templates"]
	all := map[string][]Template{}
	var use tableUse
	var errs []error
	err := kernel.Each(m, func(k queryCoreDigestKey, v *queryCoreTemplateValue) {
		id := tt.ids[k.Slot]
		last := tt.readings[k]
		if last == nil {
			last = new(templateReading)
			tt.readings[k] = last
		}

		last.unchanged++
		if id == "" || v.Outcomes == last.value.Outcomes && last.unchanged >= templateRetention {
			errs = append(errs, kernel.Take(m, new(k), v))
			delete(tt.readings, k)
		} else {
			use.add(k.Slot, 1)
		}

		if id != "" && v.Outcomes != last.value.Outcomes {
			all[id] = append(all[id], v.since(&last.value, k.Digest != templateOther))
			*last = templateReading{value: *v}
		}
	})
	return all, errors.Join(append(errs, err, tt.recounted(tableTemplates, use))...)
}

func (v *queryCoreTemplateValue) since(old *queryCoreTemplateValue, withSteps bool) Template {
	const (
		commit   = 1
		rollback = 2
	) // OUTCOME_COMMIT and OUTCOME_ROLLBACK
	t := Template{
		Calls: kernel.Sum(v.Outcomes[:]) - kernel.Sum(old.Outcomes[:]), Statements: v.Statements - old.Statements,
		Commits: v.Outcomes[commit] - old.Outcomes[commit], Rollbacks: v.Outcomes[rollback] - old.Outcomes[rollback],
	}
	for i, s := range v.Steps {
		o := old.Steps[i]
		step := TemplateStep{uint32(s.Digest), s.Calls - o.Calls, time.Duration(s.Busy - o.Busy), time.Duration(s.Idle - o.Idle)}
		t.Busy = t.Busy + step.Busy
		t.Idle = t.Idle + step.Idle
		if withSteps && step.Digest != 0 {
			t.Steps = append(t.Steps, step)
		}
	}
	return t
}
