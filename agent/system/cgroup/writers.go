package cgroup

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Writers uses fanotify to identify other processes that write to control files. Create it with
// NewWriters. Its methods are safe for concurrent use.
type Writers struct {
	proc   string
	fd     int
	events *os.File

	mu sync.Mutex
	// files contains the watched files by path. last contains the latest writer by watch key.
	files map[string]watchedFile
	last  map[string]writer
}

// writer is the PID and description of a process.
type writer struct {
	pid  int
	name string
}

// watchedFile stays open, because a fanotify mark cannot be removed by path after the cgroup is deleted.
type watchedFile struct {
	key  string
	file *os.File
}

// NewWriters returns a Writers with no watches. It requires CAP_SYS_ADMIN. The caller closes it.
func NewWriters(procRoot string) (*Writers, error) {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_NOTIF|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("watch for writers of control files: %w", err)
	}

	w := &Writers{
		proc:   procRoot,
		fd:     fd,
		events: os.NewFile(uintptr(fd), "fanotify"),
		files:  map[string]watchedFile{},
		last:   map[string]writer{},
	}
	go w.read()
	return w, nil
}

// Watch starts recording which processes write to the files. It replaces any watch with the same key.
func (w *Writers) Watch(key string, files ...string) error {
	w.Forget(key)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, path := range files {
		f, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("watch control file: %w", err)
		}
		if err := unix.FanotifyMark(w.fd, unix.FAN_MARK_ADD, unix.FAN_MODIFY, int(f.Fd()), ""); err != nil {
			return errors.Join(fmt.Errorf("watch control file %s: %w", path, err), f.Close())
		}
		w.files[path] = watchedFile{key, f}
	}
	return nil
}

// Forget removes the watch with this key.
func (w *Writers) Forget(key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for path, f := range w.files {
		if f.key == key {
			_ = unix.FanotifyMark(w.fd, unix.FAN_MARK_REMOVE, unix.FAN_MODIFY, int(f.file.Fd()), "") // the mark may have been removed with the cgroup
			f.file.Close()
			delete(w.files, path)
		}
	}
	delete(w.last, key)
}

// Last describes the last other process that wrote to the files watched under key. It returns "" if
// there was none.
func (w *Writers) Last(key string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last[key].name
}

// LastPID returns the PID of the process that Last describes, or 0.
func (w *Writers) LastPID(key string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last[key].pid
}

// Close removes all watches.
func (w *Writers) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.files {
		f.file.Close()
	}
	clear(w.files)
	return w.events.Close()
}

// read handles fanotify events until Close.
func (w *Writers) read() {
	for buffer := make([]byte, 64*unix.FAN_EVENT_METADATA_LEN); ; {
		n, err := w.events.Read(buffer)
		if err != nil || n == 0 {
			if err == nil || errors.Is(err, io.EOF) || errors.Is(err, os.ErrClosed) {
				return
			}
			continue
		}
		for e := range fanotifyEvents(buffer[:n]) {
			w.recordEvent(int(e.Fd), int(e.Pid))
		}
	}
}

// fanotifyEvents yields the events that one read has returned.
func fanotifyEvents(b []byte) iter.Seq[*unix.FanotifyEventMetadata] {
	return func(yield func(*unix.FanotifyEventMetadata) bool) {
		for len(b) >= unix.FAN_EVENT_METADATA_LEN {
			e := (*unix.FanotifyEventMetadata)(unsafe.Pointer(&b[0]))
			if e.Event_len < unix.FAN_EVENT_METADATA_LEN || int(e.Event_len) > len(b) {
				return
			}
			if !yield(e) {
				return
			}
			b = b[e.Event_len:]
		}
	}
}

// recordEvent records the writer from one event and closes the event's file descriptor.
func (w *Writers) recordEvent(fd, pid int) {
	if fd < 0 {
		return // events were lost
	}
	defer unix.Close(fd)
	if pid == os.Getpid() {
		return
	}

	path, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd))
	if err != nil {
		return
	}

	who := writer{pid, w.name(pid)}
	w.mu.Lock()
	defer w.mu.Unlock()
	if f, ok := w.files[path]; ok {
		w.last[f.key] = who
	}
}

// name describes a process. It includes the parent, because container runtimes write through child
// processes.
func (w *Writers) name(pid int) string {
	read := func(pid int) (name string, parent int) {
		b, err := os.ReadFile(filepath.Join(w.proc, strconv.Itoa(pid), "status"))
		if err != nil {
			return "", 0
		}

		for line := range strings.Lines(string(b)) {
			key, value, _ := strings.Cut(line, ":")
			value = strings.TrimSpace(value)
			switch key {
			case "Name":
				name = value
			case "PPid":
				parent, _ = strconv.Atoi(value)
			}
		}
		return name, parent
	}
	name, parent := read(pid)
	if name == "" {
		return fmt.Sprintf("process %d, which has exited", pid)
	}

	if above, _ := read(parent); above != "" && parent > 1 {
		return fmt.Sprintf("%s (process %d, child of %s)", name, pid, above)
	}
	return fmt.Sprintf("%s (process %d)", name, pid)
}
