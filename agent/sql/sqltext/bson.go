package sqltext

import (
	"bytes"
	"encoding/binary"
)

// The BSON element types whose contents the lexer reads (bsonspec.org).
const (
	bsonString   = 0x02
	bsonDocument = 0x03
	bsonArray    = 0x04
)

// element is one field of a BSON document.
type element struct {
	kind       byte
	name, data []byte
}

// bson iterates over the elements of a document, which may be truncated.
type bson struct{ b []byte }

// bsonOf returns an iterator for the document at the start of b.
func bsonOf(b []byte) bson {
	if len(b) < 5 {
		return bson{}
	}
	if n := int(int32(binary.LittleEndian.Uint32(b))); n >= 5 && n < len(b) {
		b = b[:n]
	}
	return bson{b[4:]}
}

// next returns the next element, whose data may be truncated. ok is false at the end or for invalid
// input.
func (s *bson) next() (e element, ok bool) {
	if len(s.b) < 2 || s.b[0] == 0 {
		return e, false
	}

	k := bytes.IndexByte(s.b[1:], 0)
	if k < 0 {
		return e, false
	}

	e = element{s.b[0], s.b[1 : 1+k], s.b[2+k:]}
	n := bsonSize(e.kind, e.data)
	if n < 0 || n >= len(e.data) {
		s.b = nil
		return e, n >= 0
	}

	s.b = e.data[n:]
	e.data = e.data[:n]
	return e, true
}

// bsonSize is the length of a value, or -1 if its type is unknown.
func bsonSize(kind byte, b []byte) int {
	long := func(extra int) int {
		if len(b) < 4 {
			return len(b) + 1
		}
		n := int(int32(binary.LittleEndian.Uint32(b)))
		if n < 0 {
			return -1
		}
		return n + extra
	}
	switch kind {
	case 0x06, 0x0a, 0xff, 0x7f:
		return 0
	case 0x08:
		return 1
	case 0x10:
		return 4
	case 0x01, 0x09, 0x11, 0x12:
		return 8
	case 0x07:
		return 12
	case 0x13:
		return 16
	case bsonString, 0x0d, 0x0e:
		return long(4)
	case 0x05:
		return long(5)
	case 0x0c:
		return long(16)
	case bsonDocument, bsonArray, 0x0f:
		return long(0)
	case 0x0b:
		k := bytes.IndexByte(b, 0)
		if k < 0 {
			return len(b) + 1
		}
		if m := bytes.IndexByte(b[k+1:], 0); m >= 0 {
			return k + 1 + m + 1
		}
		return len(b) + 1
	}
	return -1
}

// nextDocument is like next for a sequence of documents without names.
func (s *bson) nextDocument() (e element, ok bool) {
	n := bsonSize(bsonDocument, s.b)
	if len(s.b) < 5 || n < 5 {
		return e, false
	}
	n = min(n, len(s.b))
	e = element{kind: bsonDocument, data: s.b[:n]}
	s.b = s.b[n:]
	return e, true
}

// all yields the remaining elements.
func (s *bson) all(yield func(element) bool) {
	for {
		e, ok := s.next()
		if !ok || !yield(e) {
			return
		}
	}
}

// children yields the elements of a document or an array, and nothing for other values.
func (e element) children(yield func(element) bool) {
	if e.kind == bsonDocument || e.kind == bsonArray {
		s := bsonOf(e.data)
		s.all(yield)
	}
}

// child returns a field of a document, or the zero element.
func (e element) child(name string) element {
	for field := range e.children {
		if string(field.name) == name {
			return field
		}
	}
	return element{}
}

// shortString returns the value of a string that is complete and short enough for a name, or else nil.
func (e element) shortString() []byte {
	if e.kind != bsonString || len(e.data) <= 5 || len(e.data) > longestName || bsonSize(e.kind, e.data) != len(e.data) {
		return nil
	}
	return e.data[4 : len(e.data)-1]
}

// text is shortString as a string.
func (e element) text() (string, bool) {
	value := e.shortString()
	return string(value), value != nil
}

// isCut reports whether b has only the start of a document.
func isCut(b []byte) bool { return bsonSize(bsonDocument, b) > len(b) }
