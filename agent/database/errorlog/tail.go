package errorlog

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/netip"
	"os"
	"path"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// sampleBytes is what is read of a log to recognize it, and bufferBytes the part of a line that is read.
	sampleBytes = 64 << 10
	bufferBytes = 128 << 10
	// maxBacklog is how far the agent may fall behind a log before it skips lines.
	maxBacklog = 128 << 20
)

// quota is what one read may cost. What remains is left to the next.
type quota struct {
	bytes, lines int64
	// until keeps a slow read from running into the timeout.
	until time.Time
}

func (q *quota) take(bytes int) {
	q.bytes -= int64(bytes)
	q.lines--
}

func (q *quota) isSpent() bool {
	const checkEvery = 256
	return q.bytes <= 0 || q.lines <= 0 || q.lines%checkEvery == 0 && time.Now().After(q.until)
}

// position is where the reading of a log continues. file is nil before the first read.
type position struct {
	source
	file   os.FileInfo
	offset int64
	// inLine is true if offset is not the start of a line.
	inLine bool
	// backlog is the number of bytes that the quota has left unread.
	backlog int64
}

// reading is the result of one poll.
type reading struct {
	position
	log state.ErrorLog
	// bytes is how much was read.
	bytes int64
	// dumpClients are the connections that a dump tool has opened.
	dumpClients []netip.AddrPort
	// locks are those that were taken or released.
	locks backupLocks
	// recognized is true if a line had the engine's format, and translated if the last such line was not in English.
	recognized, translated bool
}

// read classifies the complete lines from a position on. A file that was rotated is read to its end, and its successor
// from its start. With a negative offset, it only recognizes the last lines. The file does not stay open, because that
// would keep its volume busy.
func (t *table) read(procRoot string, from position, q quota) (r reading, _ error) {
	f, info, err := open(procRoot, from.source)
	if err != nil {
		return r, err
	}
	defer f.Close()

	r.position = from
	sampling := from.offset < 0
	switch {
	case sampling:
		r.offset = max(0, info.Size()-sampleBytes)
		r.inLine = r.offset > 0
	case from.file != nil && !os.SameFile(from.file, info):
		t.readRenamed(procRoot, &r, &q)
		r.restart()
	case info.Size() < from.offset:
		r.restart()
	}

	r.file = info
	err = t.scan(f, info.Size(), &r, &q)
	if sampling {
		r.log = state.ErrorLog{}
	}
	return r, err
}

func open(procRoot string, s source) (*os.File, os.FileInfo, error) {
	f, err := safefile.Open(procRoot, s.pid, s.path)
	if err != nil {
		return nil, nil, err
	}

	info, err := f.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, info, nil
}

// restart moves to the start of a new file.
func (r *reading) restart() {
	r.log.SkippedBytes += uint64(r.backlog)
	r.position = position{source: r.source}
}

// readRenamed reads the rest of the file that a rotation has renamed, if that is still in its directory.
func (t *table) readRenamed(procRoot string, r *reading, q *quota) {
	dir, base := path.Split(r.path)
	names, _ := safefile.List(procRoot, r.pid, dir) // the known rest then counts as skipped
	stem := strings.TrimSuffix(base, path.Ext(base))
	for _, name := range names {
		if !strings.HasPrefix(name, stem) {
			continue
		}

		f, info, err := open(procRoot, source{r.pid, path.Join(dir, name)})
		if err != nil {
			continue
		}
		found := os.SameFile(r.file, info)
		if found {
			_ = t.scan(f, info.Size(), r, q) // what it cannot read stays in the backlog
		}
		f.Close()
		if found {
			return
		}
	}
}

// scan classifies the lines of a file up to a size.
func (t *table) scan(f *os.File, size int64, r *reading, q *quota) error {
	if behind := size - r.offset - maxBacklog; behind > 0 {
		r.offset += behind
		r.inLine = true
		r.log.SkippedBytes += uint64(behind)
	}

	rest := max(0, size-r.offset)
	r.backlog = rest
	lines := bufio.NewReaderSize(io.NewSectionReader(f, r.offset, rest), int(min(rest+1, bufferBytes)))
	for r.backlog > 0 && !q.isSpent() {
		line, err := lines.ReadSlice('\n')
		if err == io.EOF { // the server has yet to end the line
			r.backlog = 0
			break
		}
		if err != nil && err != bufio.ErrBufferFull {
			return err
		}

		if !r.inLine {
			t.count(line, r)
		}
		r.inLine = err == bufio.ErrBufferFull
		r.offset += int64(len(line))
		r.bytes += int64(len(line))
		r.backlog -= int64(len(line))
		q.take(len(line))
	}
	return nil
}

func (t *table) count(line []byte, r *reading) {
	const runtimePrefix = 64
	if !bytes.HasPrefix(line, []byte(dockerPrefix)) {
		line = line[:min(len(line), runtimePrefix+maxLine)]
	}

	text := unwrap(string(line))
	if t == mongo {
		r.locks = r.locks.after(text)
		client, found := dumpClient(text)
		if found {
			r.dumpClients = addDumpClients(r.dumpClients, client)
		}
	}

	class, s := t.classify(text)
	if s != unknown {
		r.recognized = true
		r.translated = s == translated
	}
	if class == "" {
		return
	}

	for i := range r.log.Counts {
		if r.log.Counts[i].Class == class {
			r.log.Counts[i].Lines++
			return
		}
	}
	r.log.Counts = append(r.log.Counts, state.LogCount{Class: class, Lines: 1})
}
