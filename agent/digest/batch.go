package digest

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/sqltext"
	"github.com/mooring-dev/mooring/agent/state"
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

// batch returns the digest of a batch. It has no audit class, because the kernel classifies the members.
func (t *Table) batch(in *instance, x Text) Kept {
	b := Kept{Operation: state.OperationBatch}
	texts, incomplete := map[uint64]string{}, x.MoreMembers
	for _, m := range x.Members {
		k, ok := t.lookUp(in, m.Number, m.Hash)
		if !ok {
			incomplete = true
			continue
		}
		texts[k.Key] = cmp.Or(texts[k.Key], k.Text)
		b.Privileges = b.Privileges || k.Privileges
	}
	key := []byte(batchPrefix)
	for _, member := range slices.Sorted(maps.Keys(texts)) {
		key = binary.BigEndian.AppendUint64(key, member)
	}
	if incomplete {
		key = append(key, omitted...)
	}
	h := fnv.New64a()
	h.Write(key)
	b.Key, b.Text = h.Sum64(), batchText(slices.Sorted(maps.Values(texts)), incomplete)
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
