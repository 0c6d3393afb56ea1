package recordstore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// maxFileBytes limits what is read of a file. No writer reaches it.
const maxFileBytes = 32 << 20

// reader decodes one segment at a time, and reuses its memory for the next.
type reader struct {
	noText bool
	// miss receives the periods in which a segment lacks records.
	miss func(Gap)
	// err is the first error of the file system.
	err error

	view       view
	statements definitions[statement]
	sessions   definitions[session]
	pool       stringPool
	// damagedSince is where the damage starts that no record has followed yet, or zero.
	damagedSince time.Time
	// damaged is true if a part of the segment could not be read.
	damaged bool
	// lastEnd is the time of the latest record that was read, in microseconds.
	lastEnd int64

	texts definitions[decoder]
	// textsLost is the reason for a text that is missing. It is empty until one is needed.
	textsLost        string
	records, strings bytes.Buffer
}

// each calls visit for the records of a segment in their order. They are valid until the next call. It returns false
// if ctx has ended first.
func (r *reader) each(ctx context.Context, v view, visit func(head)) bool {
	r.view = v
	r.statements.reset()
	r.sessions.reset()
	r.textsLost = ""
	r.damaged = false
	r.damagedSince = time.Time{}
	r.lastEnd = v.start

	path := v.path(v.dir)
	file, err := v.records.read(path, &r.records)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !exists(path+textsSuffix) && v.records.finished:
		r.miss(v.gap(agentpb.GapSize)) // it was just removed
		return true
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		r.fail(err)
		r.miss(v.gap(agentpb.GapUnreadable))
		return true
	}

	size := v.records.written
	if v.records.finished {
		size = max(1, extentOf(file))
	}
	isCut := int64(len(file)) < size
	if v.records.written > 0 { // the writer may be replacing the extent
		file = file[min(len(file), extentBytes):]
	}

	for payload := range payloads(file) {
		if ctx.Err() != nil {
			return false
		}
		if payload == nil {
			r.startDamage()
		}
		r.decode(payload, visit)
	}
	if isCut {
		r.startDamage()
	}

	r.decode(v.records.pending, visit)
	r.endDamage(v.end)
	return true
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *reader) decode(payload []byte, visit func(head)) {
	for d := decoder(payload); len(d) > 0; {
		switch kind, content := d.entry(); kind {
		case positionEntry:
			if p, ok := content.position(); ok {
				r.statements.seek(p.statements)
				r.sessions.seek(p.sessions)
			}
		case statementEntry:
			r.statements.add(content.statement(&r.pool))
		case sessionEntry:
			r.sessions.add(content.session(&r.pool))
		case recordEntry:
			h := content.head(r.view.start)
			r.lastEnd = h.end
			if !r.damagedSince.IsZero() {
				r.endDamage(time.UnixMicro(h.end).Add(lateness))
			}
			visit(h)
		}
	}
}

func (r *reader) startDamage() {
	r.damaged = true
	r.statements.adrift = true
	r.sessions.adrift = true
	if r.damagedSince.IsZero() {
		r.damagedSince = time.UnixMicro(r.lastEnd).Add(-lateness)
	}
}

func (r *reader) endDamage(until time.Time) {
	if r.damagedSince.IsZero() {
		return
	}

	g := r.view.gap(agentpb.GapDamaged)
	if r.view.category != gap {
		g.Since = r.damagedSince
	}
	g.Until = until
	r.miss(g)
	r.damagedSince = time.Time{}
}

// storedText returns the reason if a statement's text is missing from its file. A hidden text is empty.
func (r *reader) storedText(s *statement) (_ decoder, lost string) {
	if s.text == 0 || r.noText {
		return nil, ""
	}
	if r.textsLost == "" {
		r.textsLost = r.readTexts()
	}

	stored := r.texts.at(s.text - 1)
	if stored == nil {
		return nil, r.textsLost
	}
	return *stored, ""
}

// textOf is storedText, decoded.
func (r *reader) textOf(s *statement) (t text, lost string) {
	d, lost := r.storedText(s)
	t.statement = r.pool.of(d.bytes())
	t.tables = sqltext.TableUses(r.pool.of(d.bytes()))
	return t, lost
}

// tablesOf is a cheaper textOf.
func (r *reader) tablesOf(s *statement) (_ sqltext.TableUses, lost string) {
	d, lost := r.storedText(s)
	d.bytes() // the statement
	return sqltext.TableUses(r.pool.of(d.bytes())), lost
}

// readTexts returns the reason for any text that it does not find.
func (r *reader) readTexts() string {
	r.texts.reset()
	file, err := r.view.texts.read(r.view.path(r.view.dir)+textsSuffix, &r.strings)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return agentpb.GapTextless
	case err != nil:
		r.fail(err)
		return agentpb.GapUnreadable
	}

	for payload := range payloads(file) {
		if payload == nil {
			r.texts.adrift = true
		}
		r.decodeTexts(payload)
	}
	r.decodeTexts(r.view.texts.pending)

	if r.view.texts.isEmpty() { // the writer has forgotten them
		return agentpb.GapTextless
	}
	return agentpb.GapDamaged
}

func (r *reader) decodeTexts(payload []byte) {
	for d := decoder(payload); len(d) > 0; {
		switch kind, content := d.entry(); kind {
		case positionEntry:
			if p, ok := content.position(); ok {
				r.texts.seek(p.texts)
			}
		case textEntry:
			r.texts.add(content)
		}
	}
}

// definitionsOf stands in for the definitions that are lost, because the time and the duration of a record are still known.
func (r *reader) definitionsOf(h head) (s *statement, who *session) {
	s = r.statements.at(h.statement)
	if s == nil {
		s = &statement{kind: r.view.category.kind()}
	}

	who = r.sessions.at(h.session)
	if who == nil {
		who = &session{}
	}
	return s, who
}

// record also returns the reason if the text is missing.
func (r *reader) record(h head) (_ record.Record, lost string) {
	s, who := r.definitionsOf(h)
	t, lost := r.textOf(s)
	return h.record(s, who, t), lost
}

// isEmpty reports whether the part has no file.
func (p part) isEmpty() bool { return !p.finished && p.written == 0 }

// read returns the written part of a file. It is valid until the buffer is used again.
func (p part) read(path string, buffer *bytes.Buffer) ([]byte, error) {
	if p.isEmpty() {
		return nil, nil
	}

	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	limit := p.written
	if p.finished {
		limit = maxFileBytes
	}
	buffer.Reset()
	_, err = buffer.ReadFrom(io.LimitReader(f, limit))
	return buffer.Bytes(), err
}
