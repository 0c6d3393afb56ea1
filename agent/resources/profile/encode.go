package profile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"
)

// magic is the header of the encoded data. It identifies the format version.
const magic = "mooring profiles 2\n"

// maxID is the maximum length of an ID in bytes. It exceeds the longest possible cgroup path.
const maxID = 8 << 10

// Encode serializes the Book. The result is at most 5 MiB for 256 instances, and includes a checksum
// that Decode verifies.
func (b *Book) Encode() ([]byte, error) {
	type row struct {
		id             string
		seen, followed time.Time
		week           week
	}
	b.mu.Lock()
	rows := make([]row, 0, len(b.entries))
	for id, e := range b.entries {
		if len(id) <= maxID {
			rows = append(rows, row{id, e.seen, e.followed, e.week})
		}
	}
	b.mu.Unlock()
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	data := []byte(magic)
	for i := range rows {
		r := &rows[i]
		data = binary.LittleEndian.AppendUint16(data, uint16(len(r.id)))
		data = append(data, r.id...)
		data = binary.LittleEndian.AppendUint64(data, uint64(r.seen.Unix()))
		data = binary.LittleEndian.AppendUint64(data, uint64(r.followed.Unix()))
		var err error

		data, err = binary.Append(data, binary.LittleEndian, &r.week)
		if err != nil {
			return nil, fmt.Errorf("encode profile of %q: %w", r.id, err)
		}

		if _, err := z.Write(data); err != nil {
			return nil, fmt.Errorf("pack profiles: %w", err)
		}
		data = data[:0]
	}
	if _, err := z.Write(data); err != nil {
		return nil, fmt.Errorf("pack profiles: %w", err)
	}
	if err := z.Close(); err != nil {
		return nil, fmt.Errorf("pack profiles: %w", err)
	}
	return out.Bytes(), nil
}

// Decode parses the output of Encode. It returns an error if the data is corrupt or has another version.
func Decode(data []byte) (*Book, error) {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("unpack profiles: %w", err)
	}
	const most = len(magic) + maxInstances*(2+maxID+timesBytes+int(weekBytes))
	plain, err := io.ReadAll(io.LimitReader(z, int64(most)+1))
	if err != nil {
		return nil, fmt.Errorf("unpack profiles: %w", err)
	}
	rest, ok := bytes.CutPrefix(plain, []byte(magic))
	if !ok {
		return nil, fmt.Errorf("the file does not start with %q", magic)
	}
	b := NewBook()
	for len(rest) > 0 {
		if len(b.entries) == maxInstances {
			return nil, fmt.Errorf("the file has more than %d instances", maxInstances)
		}
		var id string
		e := new(entry)

		id, rest, err = e.decode(rest)
		if err != nil {
			return nil, err
		}

		b.entries[id] = e
	}
	return b, nil
}

// timesBytes is the size of the two timestamps that precede an encoded week.
const timesBytes = 2 * 8

// weekBytes equals binary.Size(week{}).
const weekBytes = 2*Hours + int(ResourceCount)*Hours*bins*3

// decode reads one instance from data and returns the remaining bytes.
func (e *entry) decode(data []byte) (id string, rest []byte, err error) {
	if len(data) < 2 {
		return "", nil, errors.New("the file is truncated")
	}

	n := int(binary.LittleEndian.Uint16(data))
	data = data[2:]
	if len(data) < n+timesBytes+weekBytes {
		return "", nil, errors.New("the file is truncated")
	}

	id = string(data[:n])
	data = data[n:]
	e.seen = time.Unix(int64(binary.LittleEndian.Uint64(data)), 0)
	e.followed = time.Unix(int64(binary.LittleEndian.Uint64(data[8:])), 0)
	data = data[timesBytes:]
	read, err := binary.Decode(data, binary.LittleEndian, &e.week)
	if err != nil {
		return "", nil, fmt.Errorf("decode profile of %q: %w", id, err)
	}

	e.cpu = e.curve()
	return id, data[read:], nil
}
