package kernel

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
)

// ProcFS reads /proc, or a tree like it.
type ProcFS struct{ Root string }

// Path returns a path in the directory of a process.
func (p ProcFS) Path(pid int, elem ...string) string {
	return filepath.Join(append([]string{p.Root, strconv.Itoa(pid)}, elem...)...)
}

// Alive reports whether a process or thread exists.
func (p ProcFS) Alive(pid int) bool {
	_, err := os.Stat(p.Path(pid))
	return err == nil
}

// status returns one field of /proc/PID/status, or "" if the field does not exist.
func (p ProcFS) status(pid int, name string) (string, error) {
	text, err := os.ReadFile(p.Path(pid, "status"))
	if err != nil {
		return "", fmt.Errorf("read the status of process %d: %w", pid, err)
	}
	_, rest, _ := strings.Cut(string(text), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value), nil
}

// Children lists the child processes of a process's main thread.
func (p ProcFS) Children(pid int) ([]int, error) {
	text, err := os.ReadFile(p.Path(pid, "task", strconv.Itoa(pid), "children"))
	if err != nil {
		return nil, fmt.Errorf("list the children of process %d (CONFIG_PROC_CHILDREN): %w", pid, err)
	}

	var all []int
	for _, word := range strings.Fields(string(text)) {
		child, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("list the children of process %d: %w", pid, err)
		}
		all = append(all, child)
	}
	return all, nil
}

// Parent returns the parent's PID, or 0 if the process has exited.
func (p ProcFS) Parent(pid int) int {
	value, _ := p.status(pid, "PPid") // empty if the process has exited
	parent, _ := strconv.Atoi(value)
	return parent
}

// Mapping is a line of /proc/PID/maps.
type Mapping struct {
	Start, End, Offset uint64
	Code               bool
	File, Path         string
}

// Mappings hands each mapped file of a process to f until that returns false. A
// line is "7f2c8000-7f2c9000 r-xp 0001e000 08:01 1234   /usr/lib/libssl.so.3".
func (p ProcFS) Mappings(pid string, f func(*Mapping) bool) error {
	file, err := os.Open(path.Join(p.Root, pid, "maps"))
	if err != nil {
		return fmt.Errorf("read mappings of process %s: %w", pid, err)
	}
	defer file.Close() // read only: an error of close means nothing
	return readMappings(file, f)
}

func readMappings(r io.Reader, f func(*Mapping) bool) error {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 6 {
			continue // no file
		}
		m := Mapping{Code: strings.Contains(fields[1], "x"), File: fields[3] + " " + fields[4], Path: fields[5]}
		if _, err := fmt.Sscanf(fields[0]+" "+fields[2], "%x-%x %x", &m.Start, &m.End, &m.Offset); err != nil {
			return fmt.Errorf("read mapping %q: %w", lines.Text(), err)
		}
		if !f(&m) {
			return nil
		}
	}
	return lines.Err()
}

// OwnMapping returns the file that this process has mapped at an address.
func OwnMapping(address uint64) (*Mapping, error) {
	var found *Mapping
	err := ProcFS{Root: "/proc"}.Mappings("self", func(m *Mapping) bool {
		if address >= m.Start && address < m.End {
			found = m
		}
		return found == nil
	})
	if err == nil && found == nil {
		err = fmt.Errorf("no file is mapped at %#x", address)
	}
	return found, err
}
