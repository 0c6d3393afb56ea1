package recordstore

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
)

const (
	frameHeader = 8
	// frameBytes is the size from which a frame takes no further record. Damage costs whole frames.
	frameBytes = 4 << 10
	// extentBytes is the size of the frame that starts a file of records.
	extentBytes = frameHeader + 2 + 8
)

// positionStart starts each position entry, and so each frame. It is not valid UTF-8, so no name or text contains it.
var positionStart = []byte{positionEntry, 4 + 3*2, 0xff, 0xfe, 'p', 's'}

// position has the numbers of the next definitions, so that a reader can continue after a damaged frame.
type position struct{ statements, sessions, texts uint16 }

func appendPosition(dst []byte, p position) []byte {
	dst = append(dst, positionStart...)
	for _, n := range [...]uint16{p.statements, p.sessions, p.texts} {
		dst = binary.LittleEndian.AppendUint16(dst, n)
	}
	return dst
}

func (d decoder) position() (position, bool) {
	if len(d) < int(positionStart[1]) {
		return position{}, false
	}
	number := binary.LittleEndian.Uint16
	return position{statements: number(d[4:]), sessions: number(d[6:]), texts: number(d[8:])}, true
}

func appendFrame(dst, payload []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(payload)))
	dst = binary.LittleEndian.AppendUint32(dst, crc32.ChecksumIEEE(payload))
	return append(dst, payload...)
}

func frame(payload []byte) []byte { return appendFrame(nil, payload) }

// appendFrames starts a frame at each position entry.
func appendFrames(dst, entries []byte) []byte {
	start := 0
	for d := decoder(entries); len(d) > 0; {
		at := len(entries) - len(d)
		if kind, _ := d.entry(); kind == positionEntry && at > start {
			dst = appendFrame(dst, entries[start:at])
			start = at
		}
	}
	return appendFrame(dst, entries[start:])
}

// extentFrame states the size of its file, which shows a cut between two frames.
func extentFrame(size int64) []byte {
	return frame(appendEntry(nil, extentEntry, binary.LittleEndian.AppendUint64(nil, uint64(size))))
}

// extentOf returns the size that a file has had, or 0 if it does not say.
func extentOf(file []byte) int64 {
	payload, ok := payloadAt(file)
	if !ok {
		return 0
	}

	d := decoder(payload)
	kind, content := d.entry()
	if kind != extentEntry || len(content) < 8 {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(content))
}

// frameSize returns the size that the frame at the start of data claims, or 0 if it cannot have it.
func frameSize(data []byte) int {
	if len(data) <= frameHeader {
		return 0
	}

	size := int64(binary.LittleEndian.Uint32(data))
	if size == 0 || size > int64(len(data)-frameHeader) {
		return 0
	}
	return frameHeader + int(size)
}

func payloadAt(data []byte) (payload []byte, intact bool) {
	size := frameSize(data)
	if size == 0 {
		return nil, false
	}

	payload = data[frameHeader:size]
	return payload, crc32.ChecksumIEEE(payload) == binary.LittleEndian.Uint32(data[4:])
}

// payloads yields those of a file in their order, and nil in place of each damaged part.
func payloads(file []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		// Checksums of wrong lengths must not make the work quadratic.
		const passes = 16
		budget := passes * len(file)

		for rest := file; len(rest) > 0; {
			payload, intact := payloadAt(rest)
			budget -= len(payload)
			switch {
			case intact:
				rest = rest[frameHeader+len(payload):]
			case budget < 0:
				payload = nil
				rest = nil
			default:
				payload = nil
				rest = afterDamage(rest)
			}

			if !yield(payload) {
				return
			}
		}
	}
}

// afterDamage returns the data from the next possible frame on.
func afterDamage(data []byte) []byte {
	const from = frameHeader + 1
	if len(data) <= from {
		return nil
	}
	if at := bytes.Index(data[from:], positionStart); at >= 0 {
		return data[from+at-frameHeader:]
	}

	// In a file without positions, only the length of the damaged frame leads on.
	if size := frameSize(data); size > 0 {
		return data[size:]
	}
	return nil
}
