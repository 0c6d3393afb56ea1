package state

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"
)

// TagPolicy selects the parts of SQL comments that are kept as Tags.
type TagPolicy struct {
	// Keys has one sqlcommenter key per line.
	Keys string `json:"keys,omitempty"`
	// LeadingComment is the form of a comment before the statement, such as "{system}|{}|{code}".
	LeadingComment string `json:"leadingComment,omitempty"`
}

// TagDimension precedes the name of a tag in NamedLoad.Dimension, and where records are grouped.
const TagDimension = "tag:"

// Tags are the business tags of a statement: one NAME=VALUE per line, sorted, so that they can be compared with ==.
// In JSON, they are an object. The values are untrusted text.
type Tags string

// NewTags encodes tags whose names and values have no line breaks.
func NewTags(values map[string]string) Tags {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if value := values[name]; value != "" {
			name += "=" + value
		}
		lines = append(lines, name)
	}
	return Tags(strings.Join(lines, "\n"))
}

// All yields the names and their values.
func (t Tags) All() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for line := range strings.Lines(string(t)) {
			if name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "="); !yield(name, value) {
				return
			}
		}
	}
}

// Get returns the value of a tag, or "".
func (t Tags) Get(wanted string) string {
	for name, value := range t.All() {
		if name == wanted {
			return value
		}
	}
	return ""
}

// MarshalJSON implements json.Marshaler.
func (t Tags) MarshalJSON() ([]byte, error) { return json.Marshal(maps.Collect(t.All())) }

// UnmarshalJSON implements json.Unmarshaler.
func (t *Tags) UnmarshalJSON(data []byte) error {
	var values map[string]string
	err := json.Unmarshal(data, &values)
	*t = NewTags(values)
	return err
}
