package digest

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	batchPrefix = "batch: "
	separator   = "; "
	// omitted stands for text that is not shown or not known.
	omitted = "…"
	// maxNamed limits how many members appear in a batch's text, so that each one stays readable.
	maxNamed = 16
)

// Member identifies a statement in a batch: by its digest number, or by its text hash if Number is 0.
type Member struct {
	Number uint32
	Hash   uint64
}

// describeBatch returns the digest of a batch. It has no audit class, because the kernel classifies the members.
func describeBatch(members []Kept, incomplete bool) Kept {
	b := Kept{Operation: state.OperationBatch}
	byKey := map[uint64]Kept{}
	for _, m := range members {
		if byKey[m.Key].Text == "" {
			byKey[m.Key] = m
		}
		b.Privileges = b.Privileges || m.Privileges
	}
	b.members = slices.Sorted(maps.Keys(byKey))

	key := []byte(batchPrefix)
	for _, member := range b.members {
		key = binary.BigEndian.AppendUint64(key, member)
	}
	if incomplete {
		key = append(key, omitted...)
	}
	h := fnv.New64a()
	h.Write(key)
	b.Key = h.Sum64()

	textAt := func(evidence Evidence) string {
		var texts []string
		for _, m := range byKey {
			texts = append(texts, m.cover.with(evidence).show(m.Text))
		}
		slices.Sort(texts)
		return batchText(texts, incomplete)
	}
	b.Text = textAt(Accepted)
	b.cover = cover{parts: &textParts{outline: textAt(Pending), guarded: textAt(Undisputed)}}
	return b
}

// batchText joins sorted texts into at most maxText bytes. Long texts get the space that short ones do
// not use.
func batchText(texts []string, incomplete bool) string {
	members := len(texts)
	texts = slices.DeleteFunc(texts, func(text string) bool { return text == "" })
	texts = texts[:min(len(texts), maxNamed)]
	byLength := make([]*string, len(texts))
	for i := range texts {
		byLength[i] = &texts[i]
	}

	slices.SortStableFunc(byLength, func(a, b *string) int { return cmp.Compare(len(*a), len(*b)) })
	room := maxText - len(batchPrefix) - len(texts)*len(separator) - len(omitted)
	for i, text := range byLength {
		*text = sqltext.Shorten(*text, room/(len(texts)-i))
		room -= len(*text)
	}
	if incomplete || len(texts) < members {
		texts = append(texts, omitted)
	}
	return batchPrefix + strings.Join(texts, separator)
}
