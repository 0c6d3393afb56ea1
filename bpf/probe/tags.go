package probe

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// Business tags need no code in the kernel. SetTags extends the automaton of shape.go, so that the hash covers the
// tags in block comments. Each combination of a statement and its tags is then one text, which is reported once.

// TagForm says where a comment has business tags. One of its fields is set.
type TagForm struct {
	// Key is that of key='value', key=value or Rails' key:value in a comment before or after the statement.
	Key string
	// Leading is the form of a comment before the statement: text with tags as {NAME}, and other fields as {}.
	Leading string
}

// Tag is a value in a comment, as the client has sent it. Name is empty if the comment only starts like the form. The
// hash covers such a value too.
type Tag struct {
	Form        TagForm
	Name, Value string
}

// Elements of a tagPattern other than literal bytes. A field ends before the literal that follows it.
const (
	bareField    = '\x01' // a value that also ends at a blank or any of bareFieldEnds
	quotedField  = '\x02'
	droppedField = '\x03' // like bareField
	anyBlanks    = '\x04'

	bareFieldEnds = ",'="
	// patternEnd separates the patterns in shapeState.tags.
	patternEnd = "\n"
)

// tagPattern is one way to write a TagForm. names has those of the fields that are not dropped.
type tagPattern struct {
	form     TagForm
	elements string
	names    []string
	// trailingOnly is true for a pattern that is not read before the statement.
	trailingOnly bool
}

// patterns includes Rails' form after the statement, where Rails puts it by default. With railsLeads, it can also come before.
func (f TagForm) patterns(railsLeads bool) []tagPattern {
	if f.Key != "" {
		names := []string{f.Key}
		return []tagPattern{
			{form: f, elements: f.Key + "='" + string(quotedField) + "'", names: names},
			{form: f, elements: f.Key + "=" + string(bareField), names: names},
			{form: f, elements: f.Key + ":" + string(bareField), names: names, trailingOnly: !railsLeads},
		}
	}

	p := tagPattern{form: f, elements: string(anyBlanks)}
	for rest := strings.TrimSpace(f.Leading); rest != ""; {
		literal, field, found := strings.Cut(rest, "{")
		var name string
		name, rest, _ = strings.Cut(field, "}")
		p.elements += literal
		switch {
		case name != "":
			p.elements = p.elements + string(bareField)
			p.names = append(p.names, name)
		case found:
			p.elements += string(droppedField)
		}
	}
	return []tagPattern{p}
}

// canStart reports whether the pattern is tried at a border. leading is true in a comment before the statement, and
// first at the start of a comment.
func (p *tagPattern) canStart(leading, first bool) bool {
	if p.form.Key == "" {
		return leading && first
	}
	return !leading || !p.trailingOnly
}

// inField reports whether a byte continues the field or the blanks at the start of elements. Like the automaton, it
// cannot tell the bytes of one class apart.
func inField(elements string, b byte) bool {
	b = shapeInput(b)
	switch {
	case elements[0] == anyBlanks:
		return isBlank(b)
	case elements[0] > anyBlanks, len(elements) > 1 && shapeInput(elements[1]) == b, b < ' ':
		return false
	}
	return elements[0] == quotedField || b != ' ' && strings.IndexByte(bareFieldEnds, b) < 0
}

func isTagBorder(b byte) bool { return isBlank(b) || b == ',' }

// automaton is the table that the kernel runs, with the patterns that it was built for.
type automaton struct {
	table    *queryCoreShapeTable
	patterns []tagPattern
}

// starting returns the patterns that can start at a border, with their bytes as the automaton sees them.
func (a *automaton) starting(leading, first bool) (all []string) {
	for _, p := range a.patterns {
		if p.canStart(leading, first) {
			all = append(all, strings.Map(func(r rune) rune {
				if r <= anyBlanks {
					return r
				}
				return rune(shapeInput(byte(r)))
			}, p.elements))
		}
	}
	return all
}

// step is shapeState.step with the tags.
func (a *automaton) step(s shapeState, b byte) shapeStep {
	step := s.step(b)
	var active []string
	switch step.next.token {
	case atCommentStart:
		active = a.starting(step.next.context == inStart, true)
	case atCommentVendor, inComment, inCommentStar, inCommentSlash:
		active, step.keep = a.advance(s.tags, b, step.next.context == inStart)
		if step.keep && b == '/' {
			step.marker = markCode // otherwise the hash could not tell it from the end of the comment
		}
	}

	slices.Sort(active)
	step.next.tags = strings.Join(slices.Compact(active), patternEnd)
	return step
}

// advance returns what remains of each pattern after a byte, and whether the byte belongs in the hash.
func (a *automaton) advance(tags string, b byte, leading bool) (active []string, keep bool) {
	quoted := false
	for rest := range strings.SplitSeq(tags, patternEnd) {
		for rest != "" && rest[0] <= anyBlanks && !inField(rest, b) {
			keep = keep || rest[0] == bareField && b >= ' '
			rest = rest[1:]
		}

		switch {
		case rest == "":
		case rest[0] <= anyBlanks:
			active = append(active, rest)
			keep = keep || rest[0] < droppedField
			quoted = quoted || rest[0] == quotedField
		case rest[0] == b:
			keep = true
			if len(rest) > 1 {
				active = append(active, rest[1:])
			}
		}
	}

	if isTagBorder(b) && !quoted {
		active = append(active, a.starting(leading, false)...)
	}
	return active, keep
}

// match returns the tags at the start of a comment's text, and the rest of it.
func (p *tagPattern) match(text []byte) (tags []Tag, rest []byte) {
	names := p.names
	for elements := p.elements; elements != ""; elements = elements[1:] {
		n := 0
		for n < len(text) && inField(elements, text[n]) {
			n++
		}

		switch e := elements[0]; {
		case e < droppedField:
			if n > 0 {
				tags = append(tags, Tag{p.form, names[0], string(text[:n])})
			}
			names = names[1:]
		case e <= anyBlanks:
		case len(text) == 0 || !bytes.EqualFold(text[:1], []byte{e}):
			for i := range tags {
				tags[i].Name = ""
			}
			return tags, nil
		default:
			n = 1
		}
		text = text[n:]
	}
	return tags, text
}

// tagsIn reads the comments before a statement, and those after it if the text is complete. Elsewhere, what looks
// like a comment can be inside a literal.
func (a *automaton) tagsIn(text []byte, complete bool) (tags []Tag) {
	text, _, _ = bytes.Cut(text, []byte{0})
	for {
		body, ok := bytes.CutPrefix(bytes.TrimSpace(text), []byte("/*"))
		comment, rest, closed := bytes.Cut(body, []byte("*/"))
		if !ok || !closed {
			break
		}
		tags = append(tags, a.tagsOf(comment, true)...)
		text = rest
	}

	for complete {
		body, ok := bytes.CutSuffix(bytes.TrimRight(text, "; \t\r\n"), []byte("*/"))
		start := bytes.LastIndex(body, []byte("/*"))
		if !ok || start < 0 || endsInQuotes(body[start:]) {
			break
		}
		tags = append(tags, a.tagsOf(body[start+len("/*"):], false)...)
		text = body[:start]
	}
	return tags
}

// endsInQuotes reports whether a text has an unclosed quote. sqlcommenter escapes a quote in a value with a backslash.
func endsInQuotes(text []byte) (quoted bool) {
	for i, b := range text {
		escaped := quoted && text[i-1] == '\\'
		if b == '\'' && !escaped {
			quoted = !quoted
		}
	}

	return quoted
}

func (a *automaton) tagsOf(comment []byte, leading bool) (tags []Tag) {
	if isCode := bytes.IndexAny(comment, "+!") == 0 || bytes.IndexByte(comment, '!') == 1; isCode {
		return nil
	}
	for first := true; len(comment) > 0; first = false {
		next := comment
		for i := range a.patterns {
			if p := &a.patterns[i]; p.canStart(leading, first) {
				found, rest := p.match(comment)

				tags = append(tags, found...)
				if len(found) > 0 && p.form.Key != "" && rest != nil {
					next = rest
				}
			}
		}
		border := slices.IndexFunc(next, isTagBorder)
		if border < 0 {
			break
		}
		comment = next[border+1:]
	}
	return tags
}

// newAutomaton returns nil if the forms need more states than the table has.
func newAutomaton(forms []TagForm) *automaton {
	a := buildAutomaton(forms, true)
	if a != nil {
		return a
	}

	// A colon does not end the field of a leading form, so both forms together need many more states.
	return buildAutomaton(forms, false)
}

func buildAutomaton(forms []TagForm, railsLeads bool) *automaton {
	a := &automaton{}
	for _, f := range forms {
		a.patterns = append(a.patterns, f.patterns(railsLeads)...)
	}
	// The states keep their rows, and so texts without tags keep their hashes.
	_, states := baseShapes()

	a.table, _ = buildShapes(slices.Clone(states), a.step)
	if a.table == nil {
		return nil
	}

	return a
}

// SetTags selects the business tags of all servers, for Text.Tags. It returns the forms for which the automaton has no
// room. Earlier ones have priority.
//
// A form with unique values makes each statement a new text, so the caller should remove it.
func (pr *programs) SetTags(forms []TagForm) (rejected []TagForm, _ error) {
	a := newAutomaton(forms)
	if a == nil {
		var accepted []TagForm
		a = newAutomaton(nil)
		for _, f := range forms {
			if larger := newAutomaton(append(accepted, f)); larger != nil {
				a = larger
				accepted = append(accepted, f)
			} else {
				rejected = append(rejected, f)
			}
		}
	}

	if err := pr.coll.Maps["shapes"].Put(uint32(0), a.table); err != nil {
		return nil, fmt.Errorf("update the SQL automaton: %w", err)
	}

	pr.tags.Store(a)
	return rejected, nil
}

// automaton returns the one that the kernel runs.
func (pr *programs) automaton() automaton {
	if a := pr.tags.Load(); a != nil {
		return *a
	}
	return automaton{table: shapeTable()}
}
