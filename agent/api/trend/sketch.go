package trend

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"io"
	"slices"
	"time"
)

const (
	// MinUsualRate is the rate of calls below which a step says nothing about the usual work.
	MinUsualRate = 0.5
	// A sketch has the latest sketchSpan of the steps whose mean is at most sketchSpread times the median.
	sketchSpan   = time.Hour
	sketchSpread = 2
	// maxSketchBytes bounds the memory for decoding one.
	maxSketchBytes = 1 << 20
)

// sketch is a baseline with one step. It is stored by its field names.
type sketch struct {
	Digest     string
	Step       Summary
	References map[string]Reference
}

// Sketch condenses a baseline into about a kilobyte of figures and digest IDs. It returns nil if no step had load.
func (b *Baseline) Sketch() ([]byte, error) {
	steps := typicalSteps(b.Steps())
	if len(steps) == 0 {
		return nil, nil
	}

	s := sketch{Digest: b.Digest, Step: figuresOf(Merge(steps, Digests)), References: map[string]Reference{}}
	for _, d := range s.Step.Digests {
		if r, known := b.References[d.ID]; known {
			s.References[d.ID] = r
		}
	}

	var data bytes.Buffer
	compressor, err := flate.NewWriter(&data, flate.DefaultCompression)
	if err != nil {
		return nil, err
	}

	err = jsonv2.MarshalWrite(compressor, s, json.DefaultOptionsV1(), jsonv2.OmitZeroStructFields(true))
	if err != nil {
		return nil, fmt.Errorf("encode the sketch of a baseline: %w", err)
	}

	err = compressor.Close()
	return data.Bytes(), err
}

// BaselineFromSketch returns the Bequest of a server that has served until the given time. data can be empty.
func BaselineFromSketch(data []byte, until time.Time) (*Baseline, error) {
	if len(data) == 0 {
		return &Baseline{Onset: until, Inherited: true}, nil
	}

	var s sketch
	err := json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(data)), maxSketchBytes)).Decode(&s)
	if err != nil {
		return nil, fmt.Errorf("decode the sketch of a baseline: %w", err)
	}

	// A comparison leaves out the last step, because a problem may have started in it.
	steps := []Summary{s.Step, s.Step}
	steps[0].Start = until.Add(-2 * s.Step.Length)
	steps[1].Start = until.Add(-s.Step.Length)

	b := NewBaseline(steps, until)
	b.Digest = s.Digest
	b.References = s.References
	b.Inherited = true
	return b, nil
}

// typicalSteps leaves out pauses, and the incidents and jobs that would distort an average.
func typicalSteps(steps []Summary) []Summary {
	steps = slices.DeleteFunc(steps, func(s Summary) bool { return s.Rate(s.Total.Calls) < MinUsualRate })
	if len(steps) == 0 {
		return nil
	}

	means := make([]time.Duration, len(steps))
	for i := range steps {
		means[i] = steps[i].Total.Mean()
	}
	slices.Sort(means)
	limit := sketchSpread * means[len(means)/2]
	steps = slices.DeleteFunc(steps, func(s Summary) bool { return s.Total.Mean() > limit })

	first := len(steps)
	for length := time.Duration(0); first > 0 && length < sketchSpan; first-- {
		length += steps[first-1].Length
	}
	return steps[first:]
}

// figuresOf names what it keeps, so that no name, address or text can leave the node in a later field.
func figuresOf(s Summary) Summary {
	s.Replication.StopReason = ""
	return Summary{
		Length: s.Length, Statements: s.Statements, Total: s.Total, LoadSplit: s.LoadSplit, Unread: s.Unread,
		P50: s.P50, P99: s.P99, Gauges: s.Gauges, Limits: s.Limits, CPU: s.CPU, Waits: s.Waits, Fsync: s.Fsync, Block: s.Block,
		Replication: s.Replication, Activity: s.Activity, Codes: s.Codes, Reported: s.Reported, Digests: s.Digests,
		SeenBytes: s.SeenBytes, SocketBytes: s.SocketBytes,
	}
}
