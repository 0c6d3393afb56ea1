package monitor

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unique"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	// A tag of an instance has up to maxTagValues values of maxTagBytes. Further ones count as state.LoadOther.
	maxTagValues = 500
	maxTagBytes  = 64
	// tagValueIdle is how long a value keeps its place without a new text or a record.
	tagValueIdle = time.Hour
	// maxTaggedTexts is the size of a generation of instanceTags.young.
	maxTaggedTexts = 4096
	// Each new value costs the probe a text. A form with more than maxTagExcess beyond maxTagValues within
	// tagExcessPeriod is left out for tagPause, because it would use up the budget for the texts of new statements.
	maxTagExcess    = 2000
	tagExcessPeriod = time.Minute
	tagPause        = time.Hour
	// tagNote starts the notes about tags.
	tagNote = "the business tag"
)

// tagTable knows the business tags of each text. The zero value is ready, and safe for concurrent use.
//
// The probe has one list of forms for the node, so the table also follows instances that have not asked for them.
// It never returns their tags.
type tagTable struct {
	mu        sync.Mutex
	instances map[string]*instanceTags
	// paused has the end of each pause.
	paused map[probe.TagForm]time.Time

	// Only the tick goroutine uses these. rejected are the active forms that the probe has no room for.
	active, rejected []probe.TagForm
}

type instanceTags struct {
	forms []probe.TagForm
	// young and old are the generations of the tagged texts, by hash.
	young, old map[uint64]*[]tag
	values     map[tagName]*tagValues
}

type tagName struct {
	form probe.TagForm
	name string
}

// tag is shared by the texts that have it.
type tag = unique.Handle[probe.Tag]

type tagValues struct {
	seen map[string]time.Time
	// excess counts the texts with other values since counted.
	excess  int
	counted time.Time
}

func formsOf(p state.StatementsPolicy) (forms []probe.TagForm) {
	if p.DigestsOff {
		return nil
	}
	for key := range strings.FieldsSeq(p.Tags.Keys) {
		forms = append(forms, probe.TagForm{Key: key})
	}
	if p.Tags.LeadingComment != "" {
		forms = append(forms, probe.TagForm{Leading: p.Tags.LeadingComment})
	}
	return forms
}

// watchTags gives the probe the forms of all instances.
func (mo *Monitor) watchTags(instances []state.Instance) error {
	t := &mo.records.tags
	forms := t.watch(byPriority(instances), mo.policyOf, time.Now())
	if slices.Equal(forms, t.active) {
		return nil
	}
	rejected, err := mo.probe.timer.SetTags(forms)
	if err == nil {
		t.active = forms
		t.rejected = rejected
	}
	return err
}

// watch returns the forms that are not paused.
func (t *tagTable) watch(
	instances []*state.Instance, policyOf func(*state.Instance) state.StatementsPolicy, now time.Time,
) (forms []probe.TagForm) {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := make(map[string]*instanceTags, len(instances))
	wanted := false
	for _, in := range instances {
		x := t.instances[in.ID]
		if x == nil {
			x = &instanceTags{}
		}
		x.forms = formsOf(policyOf(in))
		next[in.ID] = x
		for _, f := range x.forms {
			wanted = true
			if !slices.Contains(forms, f) && !now.Before(t.paused[f]) {
				forms = append(forms, f)
			}
		}
	}

	t.instances = next
	if !wanted {
		t.instances = nil
		t.paused = nil
	}

	return forms
}

// add remembers the tags of a new text.
func (t *tagTable) add(text *probe.Text, now time.Time) {
	if len(text.Tags) == 0 {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.instances[text.ID]
	if x == nil {
		return
	}

	var tags []tag
	for _, found := range text.Tags {
		found.Value = tagValue(found)
		if values := x.valuesOf(found); !values.admit(found.Value, now) {
			found.Value = state.LoadOther
			if values.excess > maxTagExcess {
				t.pause(found.Form, now)
			}
		}
		tags = append(tags, unique.Make(found))
	}
	x.remember(text.Hash, &tags)
}

func (t *tagTable) pause(f probe.TagForm, now time.Time) {
	if t.paused == nil {
		t.paused = map[probe.TagForm]time.Time{}
	}
	t.paused[f] = now.Add(tagPause)
}

// tagValue decodes a value as sqlcommenter specifies, and makes it short, valid and printable.
func tagValue(t probe.Tag) string {
	if decoded, err := url.PathUnescape(t.Value); err == nil && t.Form.Key != "" {
		t.Value = decoded
	}
	printable := strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, t.Value)
	return strings.Clone(state.Truncate(printable, maxTagBytes, "…"))
}

func (x *instanceTags) valuesOf(t probe.Tag) *tagValues {
	if x.values == nil {
		x.values = map[tagName]*tagValues{}
	}
	name := tagName{t.Form, t.Name}
	if x.values[name] == nil {
		x.values[name] = &tagValues{seen: map[string]time.Time{}}
	}
	return x.values[name]
}

// admit reports whether a value has a place.
func (v *tagValues) admit(value string, now time.Time) bool {
	if now.Sub(v.counted) >= tagExcessPeriod {
		v.excess = 0
		v.counted = now
		for old, seen := range v.seen {
			if now.Sub(seen) >= tagValueIdle {
				delete(v.seen, old)
			}
		}
	}

	if _, known := v.seen[value]; !known && len(v.seen) >= maxTagValues {
		v.excess++
		return false
	}

	v.seen[value] = now
	return true
}

func (x *instanceTags) remember(hash uint64, tags *[]tag) {
	if x.young == nil || len(x.young) >= maxTaggedTexts {
		x.old = x.young
		x.young = map[uint64]*[]tag{}
	}
	x.young[hash] = tags
}

// of returns the tags of a text that its instance has asked for.
func (t *tagTable) of(id string, hash uint64, now time.Time) state.Tags {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.instances[id]
	if x == nil || len(x.forms) == 0 {
		return ""
	}
	tags := x.young[hash]
	if tags == nil {
		tags = x.old[hash]
		if tags == nil {
			return ""
		}

		x.remember(hash, tags)
	}
	values := map[string]string{}
	for _, handle := range *tags {
		if found := handle.Value(); found.Name != "" && slices.Contains(x.forms, found.Form) {
			values[found.Name] = found.Value
			if found.Value != state.LoadOther && !x.valuesOf(found).admit(found.Value, now) {
				values[found.Name] = state.LoadOther
			}
		}
	}
	return state.NewTags(values)
}

// notes explains which tags of an instance are missing.
func (t *tagTable) notes(id string, now time.Time) (notes []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.instances[id]
	if x == nil {
		return nil
	}

	for _, f := range x.forms {
		missing := fmt.Sprintf("%s %q is not read", tagNote, f.Key+f.Leading)
		if until := t.paused[f]; now.Before(until) {
			notes = append(notes, missing+" until "+until.UTC().Format("15:04 MST")+
				", because nearly every statement of an instance on this node has another value: keep IDs out of tags")
		} else if slices.Contains(t.rejected, f) {
			notes = append(notes, missing+", because the policies on this node list too many: use fewer or shorter keys")
		}
	}
	return notes
}
