package record

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
)

// maxBatch is the number of records that share one write to the sink.
const maxBatch = 128

// Run writes records to the sink until ctx is done, then drains the queue and returns.
func (r *Recorder) Run(ctx context.Context) error {
	for {
		select {
		case rec := <-r.queue:
			r.write(r.dequeue(rec)...)
		case <-ctx.Done():
			r.flushGaps()
			for len(r.queue) > 0 {
				r.write(r.dequeue(<-r.queue)...)
			}
			return nil
		}
	}
}

// dequeue returns first and the records that already wait behind it, and releases their places in the queue.
func (r *Recorder) dequeue(first *Record) []*Record {
	batch := []*Record{first}
	for len(batch) < maxBatch && len(r.queue) > 0 {
		batch = append(batch, <-r.queue)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range batch {
		r.queued.remove(rec.Instance)
	}
	return batch
}

// write writes records and counts those whose line is incomplete as failed. The next records use the sink again,
// because a full disk may have space by then.
func (r *Recorder) write(batch ...*Record) {
	r.lines.Reset()
	if r.torn {
		r.lines.WriteByte('\n')
	}
	start := r.lines.Len()
	encoder := json.NewEncoder(&r.lines)
	kinds := make([]string, 0, len(batch))
	var encodeErr error
	for _, rec := range batch {
		if err := encoder.Encode(rec); err != nil {
			encodeErr = err
			continue
		}
		kinds = append(kinds, rec.Kind)
	}
	lines := r.lines.Bytes()
	n, writeErr := r.sink.Write(lines)
	n = min(n, len(lines))
	if n > 0 {
		r.torn = lines[n-1] != '\n'
	}
	complete := bytes.Count(lines[start:max(start, n)], []byte{'\n'})

	r.mu.Lock()
	defer r.mu.Unlock()
	r.stats.SinkErr = cmp.Or(writeErr, encodeErr)
	r.stats.SinkFailed += uint64(len(batch) - complete)
	for _, kind := range kinds[:complete] {
		r.stats.Made[kind]++
	}
}
