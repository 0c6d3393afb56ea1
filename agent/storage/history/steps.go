package history

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// A record has the gob messages of a few consecutive steps. They repeat digests and names, so they are
// compressed as one. The type definitions, which are larger than a step, are a record of their own that sorts first.
// Each record starts with the hash of its definitions, so that releases can share a file.
const (
	typesPrefix  = "d"
	stepPrefix   = "s"
	hashLength   = 16
	maxStepBytes = 2 << 20
	// stepsPerRecord is small, because bbolt wastes space when it copies large records.
	stepsPerRecord = 3
)

// The options are valid, so there is no error.
var (
	compressor, _ = zstd.NewWriter(nil,
		zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(64<<10), zstd.WithLowerEncoderMem(true))
	decompressor, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxStepBytes))
)

// decompress reads Zstandard, which has a header, or an S2 block.
func decompress(buffer, data []byte) ([]byte, error) {
	if new(zstd.Header).Decode(data) == nil {
		return decompressor.DecodeAll(data, buffer)
	}
	if n, err := s2.DecodedLen(data); err != nil || n > maxStepBytes {
		return nil, errors.New("a step has an invalid length")
	}
	return s2.Decode(buffer, data)
}

func hashOf(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:hashLength/2])
}

func stepKey(start time.Time) string {
	return string(binary.BigEndian.AppendUint64([]byte(stepPrefix), uint64(max(0, start.UnixMilli()))))
}

// stepEncoder is ready for use as the zero value.
type stepEncoder struct {
	buffer bytes.Buffer
	gob    *gob.Encoder
	types  []byte
}

func (e *stepEncoder) encode(steps []trend.Summary) (records, error) {
	if e.gob == nil {
		e.gob = gob.NewEncoder(&e.buffer)
		if err := e.gob.Encode(&trend.Summary{}); err != nil {
			return nil, err
		}
		e.types = bytes.Clone(e.buffer.Bytes())
	}

	types := hashOf(string(e.types))
	all := records{typesPrefix + types: e.types}
	for part := range slices.Chunk(steps, stepsPerRecord) {
		e.buffer.Reset()
		for i := range part {
			if err := e.gob.Encode(&part[i]); err != nil {
				return nil, err
			}
		}
		all[stepKey(part[0].Start)] = compressor.EncodeAll(e.buffer.Bytes(), []byte(types))
	}
	return all, nil
}

// stepDecoder collects the steps of the records that it visits.
type stepDecoder struct {
	from, to time.Time
	// firstRecord is the start of the earliest record that can have a step of the period.
	firstRecord time.Time
	steps       []trend.Summary
	buffer      bytes.Buffer
	byTypes     map[string]*gob.Decoder
	message     []byte
}

// newStepDecoder skips the steps that do not start in the given period.
func newStepDecoder(from, to time.Time) *stepDecoder {
	return &stepDecoder{from: from, to: to, firstRecord: from, byTypes: map[string]*gob.Decoder{}}
}

func (d *stepDecoder) visit(key, value []byte) (err error) {
	d.buffer.Reset()
	if types, ok := bytes.CutPrefix(key, []byte(typesPrefix)); ok && d.byTypes[string(types)] == nil {
		d.buffer.Write(value)
		decoder := gob.NewDecoder(&d.buffer)
		if err = decoder.Decode(&trend.Summary{}); err == nil {
			d.byTypes[string(types)] = decoder
		}
	} else if string(key) >= stepKey(d.firstRecord) && string(key) < stepKey(d.to) {
		err = d.decode(value)
	}

	if err != nil {
		return fmt.Errorf("%w: %v", errCorrupt, err)
	}
	return nil
}

func (d *stepDecoder) decode(value []byte) (err error) {
	decoder := d.byTypes[string(value[:min(len(value), hashLength)])]
	if decoder == nil {
		return errors.New("a step has no type definitions")
	}

	d.message, err = decompress(d.message[:0], value[hashLength:])
	if err != nil {
		return err
	}

	for d.buffer.Write(d.message); d.buffer.Len() > 0; {
		var s trend.Summary
		if err := decoder.Decode(&s); err != nil {
			return err
		}
		if !s.Start.Before(d.from) && s.Start.Before(d.to) {
			d.steps = append(d.steps, s)
		}
	}
	return nil
}

// Coarsen merges the steps that start in the same period of the clock. It never merges across a gap.
func Coarsen(steps []trend.Summary, period time.Duration) (merged []trend.Summary) {
	for len(steps) > 0 {
		n := 1
		end := steps[0].Start.Truncate(period).Add(period)
		for n < len(steps) && steps[n].Start.Before(end) && steps[n].Start.Equal(steps[n-1].End()) {
			n++
		}

		step := trend.Merge(steps[:n], trend.StepDigests)
		step.Sessions.Senders = nil // incidents have the sender
		for i := range step.Digests {
			// The earlier calls matter only for a statement that was faster, and so perhaps not listed.
			d := &step.Digests[i]
			if before := (trend.Counts{Calls: d.BeforeCalls, Busy: d.BeforeBusy}); d.Calls > 0 && d.Mean() < 2*before.Mean() {
				d.BeforeCalls = 0
				d.BeforeBusy = 0
			}
		}

		merged = append(merged, step)
		steps = steps[n:]
	}
	return merged
}

func startsAt(s trend.Summary, t time.Time) int { return s.Start.Compare(t) }

// fillGaps inserts into ordered steps those of more that overlap none. Steps overlap if they come from different
// sources, or if the clock was set back.
func fillGaps(steps, more []trend.Summary) []trend.Summary {
	for _, s := range more {
		i, _ := slices.BinarySearchFunc(steps, s.Start, startsAt)
		if (i == 0 || !steps[i-1].End().After(s.Start)) && (i == len(steps) || !s.End().After(steps[i].Start)) {
			steps = slices.Insert(steps, i, s)
		}
	}
	return steps
}
