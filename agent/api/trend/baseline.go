package trend

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"time"
)

// onsetLength is how much of a problem a baseline keeps. It shows which statements were new, and what changed.
const onsetLength = time.Minute

// MaxHandover is how long after a switchover or a move the baseline of the previous server may take to arrive.
const MaxHandover = 30 * time.Minute

// Baseline has the steps with which an instance is compared when its own recent steps are not what is usual: during an
// incident, and after a switchover or a move. It has no names and no statement texts. It is immutable.
type Baseline struct {
	// Onset is when the usual steps end.
	Onset time.Time
	// Digest is the statement that the incident delays the most, or "".
	Digest string
	// Inherited is true if the steps are those of the previous primary, or from the previous node.
	Inherited bool
	// Awaited is true if it has no steps, and only says that the server has moved and its baseline has not arrived.
	Awaited bool

	steps []*PackedStep
	// References is by digest. It is shared.
	References map[string]Reference
}

// NewBaseline keeps the steps before a problem, and its first ones.
func NewBaseline(points []Summary, onset time.Time) *Baseline {
	b := &Baseline{Onset: onset}
	var k Packer
	for _, s := range points {
		if s.Start.Sub(onset) >= onsetLength {
			break
		}
		s.Sessions = SessionSummary{Advisory: s.Sessions.Advisory}
		s.NamedLoad = nil
		s.Clients = nil
		s.Judgment = Judgment{}
		b.steps = append(b.steps, k.Pack(s))
	}
	return b
}

// IsAwaitedAt reports whether what is usual is not known at a time, but may still arrive. b can be nil.
func (b *Baseline) IsAwaitedAt(t time.Time) bool {
	return b != nil && b.Awaited && t.After(b.Onset) && t.Sub(b.Onset) < MaxHandover
}

// WithDigest returns a copy with another Digest.
func (b Baseline) WithDigest(id string) *Baseline {
	b.Digest = id
	return &b
}

// Steps returns the steps in chronological order.
func (b *Baseline) Steps() []Summary { return AppendUnpacked(nil, b.steps...) }

// storedBaseline is stored and sent by its field names.
type storedBaseline struct {
	Onset      time.Time
	Digest     string
	Inherited  bool
	Awaited    bool
	Steps      []Summary
	References map[string]Reference
}

// Encode returns the baseline for a file, or for another agent.
func (b *Baseline) Encode() ([]byte, error) {
	var data bytes.Buffer
	err := gob.NewEncoder(&data).Encode(storedBaseline{b.Onset, b.Digest, b.Inherited, b.Awaited, b.Steps(), b.References})
	return data.Bytes(), err
}

// DecodeBaseline is the inverse of Baseline.Encode.
func DecodeBaseline(data []byte) (*Baseline, error) {
	var stored storedBaseline
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&stored); err != nil {
		return nil, fmt.Errorf("decode a baseline: %w", err)
	}

	b := NewBaseline(stored.Steps, stored.Onset)
	b.Digest = stored.Digest
	b.Inherited = stored.Inherited
	b.Awaited = stored.Awaited
	b.References = stored.References
	return b, nil
}
