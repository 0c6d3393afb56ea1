package query

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// PackedRecords are the records on a later page of an export. As JSON, they would take most of its time.
type PackedRecords struct {
	Count int `json:"count"`
	// Origins are the distinct records without their messages.
	Origins []Record `json:"origins"`
	// Data is compressed with Zstandard. For each record, it has the index of its origin, and its message with the length.
	Data []byte `json:"data"`
}

// Pack moves the records to Packed.
func (r *Records) Pack() error {
	packed := &PackedRecords{Count: len(r.Records)}
	indexes := map[Record]int{}

	const usualBytes = 640
	data := make([]byte, 0, usualBytes*len(r.Records))

	var message []byte
	for _, x := range r.Records {
		var err error
		message, err = proto.MarshalOptions{}.MarshalAppend(message[:0], x.Record.Value)
		if err != nil {
			return fmt.Errorf("encode a record: %w", err)
		}

		x.Record.Value = nil
		if _, known := indexes[x]; !known {
			indexes[x] = len(packed.Origins)
			packed.Origins = append(packed.Origins, x)
		}

		data = binary.AppendUvarint(data, uint64(indexes[x]))
		data = protowire.AppendBytes(data, message)
	}

	const windowBytes = 1 << 20
	compressor, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(windowBytes),
		zstd.WithLowerEncoderMem(true))
	if err != nil {
		return err
	}

	packed.Data = compressor.EncodeAll(data, nil)
	r.Records = nil
	r.Packed = packed
	return nil
}

// length counts the records in either form.
func (r *Records) length() int {
	if r.Packed != nil {
		return r.Packed.Count
	}
	return len(r.Records)
}

// unpack reverses Pack, if that was called.
func (r *Records) unpack() error {
	if r.Packed == nil {
		return nil
	}

	decompressor, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxOpened))
	if err != nil {
		return err
	}
	defer decompressor.Close()

	data, err := decompressor.DecodeAll(r.Packed.Data, nil)
	if err != nil {
		return fmt.Errorf("decompress the records: %w", err)
	}

	for range r.Packed.Count {
		var x Record
		x, data, err = r.Packed.next(data)
		if err != nil {
			return fmt.Errorf("decode a record: %w", err)
		}

		r.Records = append(r.Records, x)
	}

	r.Packed = nil
	return nil
}

// next decodes the first record of the data.
func (p *PackedRecords) next(data []byte) (x Record, rest []byte, err error) {
	index, size := binary.Uvarint(data)
	if size <= 0 || index >= uint64(len(p.Origins)) {
		return x, nil, errors.New("it has no origin")
	}
	data = data[size:]

	message, size := protowire.ConsumeBytes(data)
	if size < 0 {
		return x, nil, protowire.ParseError(size)
	}

	x = p.Origins[index]
	x.Record.Value = &agentpb.Record{}
	return x, data[size:], proto.Unmarshal(message, x.Record.Value)
}
