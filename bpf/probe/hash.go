package probe

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
)

// hashSecret is the secret of mix. Each agent has its own, because hashes are not handed over.
var hashSecret = func() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return binary.LittleEndian.Uint64(b[:]) | 1
}()

// hashed is how the kernel has hashed a text.
type hashed uint8

const (
	shaped hashed = iota // without its literals
	unshaped
)

// isHashOf reports whether the kernel can have computed the hash from the text. System call mode hashes a text as it
// is if it has too few tail calls left: see pg_text_kind.
func (pr *programs) isHashOf(t *Text, operation uint8, table *queryCoreShapeTable) bool {
	hash := t.Hash
	if pr.syscalls && t.Length > maxSyscallText && len(t.Text) == maxSyscallText {
		hash ^= 1 // truncated: see resume_parser
	}
	return hash == table.textHash(t.Protocol, operation, t.Text, t.Length, shaped) ||
		pr.syscalls && hash == textHash(t.Protocol, operation, t.Text, t.Length, unshaped)
}

// textHash computes the kernel's hash (hash_text in text.h) of a text whose full size is length. A mismatch shows
// that the text was overwritten while it was read.
func textHash(protocol Protocol, operation uint8, text []byte, length uint32, as hashed) uint64 {
	return shapeTable().textHash(protocol, operation, text, length, as)
}

func (table *queryCoreShapeTable) textHash(protocol Protocol, operation uint8, text []byte, length uint32, as hashed) uint64 {
	w := words(text)
	hash := uint64(0)
	switch {
	case as != shaped:
	case protocol == ProtocolMySQL, protocol == ProtocolPostgres:
		hash = table.sqlShape(text, protocol == ProtocolPostgres)
		if length > maxText && len(text) == maxText && hash != 0 {
			hash ^= 1 // truncated
		}
	case protocol == ProtocolMongo:
		switch operationName(operation) {
		case "read", "insert", "update", "delete":
			hash = w.bsonShape()
		}
	}

	if hash != 0 {
		return hash
	}

	hash = mix(0xcbf29ce484222325, uint64(length))
	for i := 0; i < len(w); i += 8 {
		hash = mix(hash, w.at(i))
	}
	return hash | textBit
}

// words are a text, read as the kernel reads it.
type words []byte

// at returns the word at offset i, padded with zeros.
func (w words) at(i int) uint64 {
	if i+8 <= len(w) {
		return binary.LittleEndian.Uint64(w[i:])
	}
	var word [8]byte
	copy(word[:], w[min(i, len(w)):])
	return binary.LittleEndian.Uint64(word[:])
}

const (
	shapeSeed = 0x84222325cbf29ce4
	// textBit is set in every hash, to distinguish it from 0 and from a digest number.
	textBit = 1 << 63
	// maxText and maxSyscallText are TEXT_MAX.
	maxText        = 16384
	maxSyscallText = 4096
	// bsonSteps is BSON_STEPS, and bsonDocuments BSON_DOCUMENTS.
	bsonSteps     = 2048
	bsonDocuments = 8
)

func (pr *programs) maxText() int {
	if pr.syscalls {
		return maxSyscallText
	}
	return maxText
}

// sqlShape is sql_shape of shape.h.
func (table *queryCoreShapeTable) sqlShape(text []byte, postgres bool) uint64 {
	step := boolean(postgres) * shapeClasses << shapeNextShift
	hash := uint64(shapeSeed)
	word := uint64(0)
	kept := 0
	for _, b := range text {
		step = table.Steps[step>>shapeNextShift+uint32(table.Classes[b])]
		if step&shapeRaw != 0 {
			return 0
		}
		output := [2]byte{b, byte(step >> shapeMarkerShift)}
		for _, out := range output[:step&shapeEmits] {
			word |= uint64(out) << (8 * kept)

			kept++
			if kept == 8 {
				hash = mix(hash, word)
				word = 0
				kept = 0
			}
		}
	}
	hash = mix(hash, word|uint64(kept)<<56)
	return mix(hash, uint64(step>>shapeNextShift<<1|boolean(postgres))) | textBit
}

// bsonShape is bson_shape of shape.h.
func (w words) bsonShape() uint64 {
	hash := uint64(shapeSeed)
	at := 4
	depth := 1
	documents := 0
	command := true
	sequence := false
	inside := false
	kind := byte(0)
	for range bsonSteps {
		word := w.at(at)
		if depth == 0 && !inside {
			switch {
			case sequence && documents < bsonDocuments:
				at = at + 4
				depth = 1
				documents = documents + 1
				continue
			case !sequence && at != int(uint32(w.at(0))):
				return 0
			case sequence, byte(word) != 1, at+5 >= len(w), uint32(word>>8) < 4:
				return hash | textBit
			}
			w = w[:min(len(w), at+1+int(uint32(word>>8)))]
			at = at + 5
			kind = 0
			command = false
			sequence = true
			inside = true
			continue
		}
		k := bytes.IndexByte(binary.LittleEndian.AppendUint64(make([]byte, 0, 8), word)[:7], 0)
		ends := k >= 0
		if !ends {
			k = 7
		}
		if !inside {
			kind = byte(word)
		}
		if at+k >= len(w) {
			break
		}
		hash = mix(hash, word&(1<<(8*k)-1)|uint64(k+1)<<56)

		at += k
		if !ends {
			inside = true
			continue
		}

		at++
		if !inside && k == 0 {
			depth--
			continue
		}
		inside = false
		size := uint64(4)
		switch {
		case kind == 0:
			continue
		case kind == 0x03, kind == 0x04: // a document, an array
			depth++
		case command && kind == 0x02: // a string
			kind = 0
			inside = true
			hash = mix(hash, uint64(uint32(w.at(at))))
		default:
			var known bool

			size, known = bsonSize(kind, uint32(w.at(at)))
			if !known {
				return 0
			}
		}
		command = false
		at += int(min(size, maxText))
	}
	return hash | textBit
}

// bsonSize is bson_size of bson.h.
func bsonSize(kind byte, length uint32) (size uint64, known bool) {
	switch kind {
	case 0x0a:
		return 0, true
	case 0x08:
		return 1, true
	case 0x10:
		return 4, true
	case 0x01, 0x09, 0x11, 0x12:
		return 8, true
	case 0x07:
		return 12, true
	case 0x13:
		return 16, true
	case 0x02:
		return 4 + uint64(length), true
	case 0x05:
		return 5 + uint64(length), true
	}
	return 0, false
}

func mix(hash, word uint64) uint64 {
	hash = (hash ^ word) * 0x9e3779b97f4a7c15
	hash = (hash ^ hash>>29) * hashSecret
	return hash ^ hash>>32
}
