package recordstore

import (
	"encoding/binary"
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// The types of entries.
const (
	recordEntry = iota + 1
	statementEntry
	sessionEntry
	textEntry
	positionEntry
	extentEntry
)

const (
	// A stored trace context has the trace ID, the span ID and the flags. Its version is always 00.
	traceIDBytes = 16
	spanIDBytes  = 8
	traceBytes   = traceIDBytes + spanIDBytes + 1
)

func appendEntry(dst []byte, kind byte, content []byte) []byte {
	return append(binary.AppendUvarint(append(dst, kind), uint64(len(content))), content...)
}

func appendStrings(dst []byte, all ...string) []byte {
	for _, s := range all {
		dst = append(binary.AppendUvarint(dst, uint64(len(s))), s...)
	}
	return dst
}

func appendNumbers(dst []byte, all ...uint64) []byte {
	for _, n := range all {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// decoder returns zero values after the end of its data.
type decoder []byte

// numberAt returns the number at an offset, and the offset after it.
func (d decoder) numberAt(at int) (n uint64, next int) {
	if at < len(d) && d[at] < 0x80 {
		return uint64(d[at]), at + 1
	}

	n, size := binary.Uvarint(d[at:])
	if size <= 0 {
		return 0, len(d)
	}
	return n, at + size
}

// bytesAt returns the offsets of the bytes whose length is at an offset.
func (d decoder) bytesAt(at int) (start, end int) {
	size, start := d.numberAt(at)
	return start, start + int(min(size, uint64(len(d)-start)))
}

func (d *decoder) number() uint64 {
	n, next := d.numberAt(0)
	*d = (*d)[next:]
	return n
}

func (d *decoder) bytes() []byte {
	start, end := d.bytesAt(0)
	content := (*d)[start:end]
	*d = (*d)[end:]
	return content
}

func (d *decoder) entry() (kind uint64, content decoder) {
	kind, at := d.numberAt(0)
	start, end := d.bytesAt(at)
	content = (*d)[start:end]
	*d = (*d)[end:]
	return kind, content
}

// strings sets fields to the next strings, which share one of the pool.
func (d *decoder) strings(pool *stringPool, fields []string) {
	end := 0
	for range fields {
		_, end = d.bytesAt(end)
	}
	all := pool.of((*d)[:end])

	at := 0
	for i := range fields {
		start, end := d.bytesAt(at)
		fields[i] = all[start:end]
		at = end
	}
	*d = (*d)[end:]
}

func microseconds(seconds float64) uint64 { return uint64(math.Round(max(0, seconds) * 1e6)) }

func flag(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

// statement is the definition of what ran, and how it ended.
type statement struct {
	kind, class, digest, operation, code, reason string
	tags                                         state.Tags
	rules                                        record.Names
	// text is the number of the text, counted from 1, or 0.
	text  uint64
	drops bool
}

func appendStatement(dst []byte, r *record.Record, text uint64) []byte {
	dst = appendStrings(dst, r.Kind, r.Class, r.Digest, r.Operation, r.Code, r.Reason, string(r.Tags), string(r.Rules))
	return appendNumbers(dst, text, flag(r.Drops))
}

func (d decoder) statement(pool *stringPool) statement {
	var f [8]string
	d.strings(pool, f[:])

	s := statement{
		kind:      f[0],
		class:     f[1],
		digest:    f[2],
		operation: f[3],
		code:      f[4],
		reason:    f[5],
		tags:      state.Tags(f[6]),
		rules:     record.Names(f[7]),
	}
	s.text = d.number()
	s.drops = d.number() != 0
	return s
}

// session is the definition of who ran it. The addresses have no ports.
type session struct{ user, database, role, application, client, proxy string }

func appendSession(dst []byte, r *record.Record) []byte {
	client, _ := splitPort(r.Client)
	proxy, _ := splitPort(r.Proxy)
	return appendStrings(dst, r.User, r.Database, r.Role, r.Application, client, proxy)
}

func (d decoder) session(pool *stringPool) session {
	var f [6]string
	d.strings(pool, f[:])

	return session{user: f[0], database: f[1], role: f[2], application: f[3], client: f[4], proxy: f[5]}
}

func splitPort(address string) (host string, port uint64) {
	if i := strings.LastIndexByte(address, ':'); i >= 0 {
		if port, err := strconv.ParseUint(address[i+1:], 10, 16); err == nil && port > 0 {
			return address[:i], port
		}
	}
	return address, 0
}

func joinPort(host string, port uint64) string {
	if port == 0 || host == "" {
		return host
	}
	return host + ":" + strconv.FormatUint(port, 10)
}

type text struct {
	statement string
	tables    sqltext.TableUses
}

// head has the fields of a record that a search needs. Its times are in microseconds.
type head struct {
	end, duration      int64
	statement, session uint64
	// rest starts with the trace context and the client's port.
	rest decoder
}

// timesOf lists the times of a record in their stored order.
func timesOf(r *record.Record) [9]*float64 {
	return [...]*float64{
		&r.FirstByteSeconds, &r.BlockedSeconds, &r.CPUSeconds, &r.RunQueueSeconds, &r.DiskSeconds, &r.ClientSeconds,
		&r.AsleepSeconds, &r.QueuedSeconds, &r.UnattributedSeconds,
	}
}

func appendRecord(dst []byte, r *record.Record, start int64, statement, session uint64) []byte {
	dst = binary.AppendVarint(dst, r.Time.UnixMicro()-start)
	dst = appendNumbers(dst, microseconds(r.DurationSeconds), statement, session)
	var trace []byte
	if digits, ok := strings.CutPrefix(r.Traceparent, "00-"); ok {
		trace, _ = hex.DecodeString(strings.ReplaceAll(digits, "-", "")) // a reader checks the length
	}

	_, port := splitPort(r.Client)
	_, proxyPort := splitPort(r.Proxy)
	dst = append(appendNumbers(dst, uint64(len(trace))), trace...)
	dst = appendNumbers(dst, port, proxyPort, r.Rows, r.RequestBytes, r.ResponseBytes, r.DiskReadBytes)
	dst = appendNumbers(dst, uint64(r.Statements), flag(r.Abandoned))
	for _, seconds := range timesOf(r) {
		dst = appendNumbers(dst, microseconds(*seconds))
	}
	return dst
}

func (d decoder) head(start int64) head {
	offset, at := d.numberAt(0)
	duration, at := d.numberAt(at)
	statement, at := d.numberAt(at)
	session, at := d.numberAt(at)

	end := start + (int64(offset>>1) ^ -int64(offset&1)) // as binary.AppendVarint encodes it
	return head{end: end, duration: int64(duration), statement: statement, session: session, rest: d[at:]}
}

// record returns the record without its instance.
func (h head) record(s *statement, who *session, t text) record.Record {
	r := record.Record{
		Time: time.UnixMicro(h.end), DurationSeconds: float64(h.duration) / 1e6,
		Kind: s.kind, Class: s.class, Digest: s.digest, Operation: s.operation, Code: s.code, Reason: s.reason,
		Tags: s.tags, Rules: s.rules, Drops: s.drops, Statement: t.statement, Tables: t.tables,
		User: who.user, Database: who.database, Role: who.role, Application: who.application,
	}
	d := h.rest
	if trace := d.bytes(); len(trace) == traceBytes {
		digits := hex.EncodeToString(trace)
		const (
			span  = 2 * traceIDBytes
			flags = 2 * (traceIDBytes + spanIDBytes)
		)
		r.Traceparent = "00-" + digits[:span] + "-" + digits[span:flags] + "-" + digits[flags:]
	}

	r.Client = joinPort(who.client, d.number())
	r.Proxy = joinPort(who.proxy, d.number())
	for _, n := range []*uint64{&r.Rows, &r.RequestBytes, &r.ResponseBytes, &r.DiskReadBytes} {
		*n = d.number()
	}

	r.Statements = uint32(d.number())
	r.Abandoned = d.number() != 0
	for _, seconds := range timesOf(&r) {
		*seconds = float64(d.number()) / 1e6
	}
	return r
}
