package probe

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// libraryTimeout limits how long one call of Set waits for a server's file, and how long it keeps opening others,
// because it blocks the agent's loop.
const libraryTimeout = 500 * time.Millisecond

// libraryCode is an open library and the offsets of its functions.
type libraryCode struct {
	file      *os.File
	functions map[string]uint64
}

// open opens a server's libssl. After a timeout, the next call of Set retries.
func (t *tlsText) open(lib *library) (*libraryCode, error) {
	if time.Since(t.began) > libraryTimeout {
		return nil, errors.New("reading the files of other servers timed out: the search for libssl is retried in a few seconds")
	}
	code, err := safefile.Await(&t.files, libraryTimeout, "open "+lib.open,
		func() (*libraryCode, error) { return openLibrary(lib, "SSL_") })
	if err != nil {
		return nil, fmt.Errorf("find the functions of libssl: %w", err)
	}
	return code, nil
}

// openLibrary opens a library once, both to find the functions with a prefix and to probe them. The server
// controls the file. It could block a second open with a lease (F_SETLEASE in fcntl(2)), or swap the file, so that
// probes land at wrong offsets in code that other pods share. No lease is granted while the file is open.
func openLibrary(lib *library, prefix string) (*libraryCode, error) {
	file, err := kernel.OpenCode(lib.open)
	if err != nil {
		return nil, err
	}
	code := &libraryCode{file: file}

	code.functions, err = kernel.Functions(file, prefix)
	if err == nil {
		err = code.check(lib)
	}

	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return code, nil
}

// check verifies that the file has the device and inode numbers of the mapping, which identify the target, and
// reads the code to be probed.
func (c *libraryCode) check(lib *library) error {
	view, err := unix.Mmap(int(c.file.Fd()), 0, 1, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("map it: %w", err)
	}
	defer unix.Munmap(view)
	// stat returns different numbers on overlayfs and btrfs.
	m, err := kernel.OwnMapping(uint64(uintptr(unsafe.Pointer(&view[0]))))
	if err != nil {
		return err
	}

	if m.File != lib.file {
		return errors.New("the server has since mapped a different library")
	}

	for _, f := range tlsHooks() {
		at, ok := c.functions[f.symbol]
		if !ok {
			continue
		}
		if _, err := c.file.ReadAt(make([]byte, 1), int64(at)); err != nil {
			return fmt.Errorf("read the code of %s: %w", f.symbol, err)
		}
	}
	return nil
}

// library is a file that a process has mapped.
type library struct {
	pid  int
	path string // as the process sees it
	file string // device and inode number
	open string // a path through which this process can open the same file
}

// findLibssl finds the first of the processes that has mapped a libssl.
func findLibssl(p kernel.ProcFS, pids []int) (*library, error) {
	for _, pid := range pids {
		var found *library
		err := p.Mappings(strconv.Itoa(pid), func(m *kernel.Mapping) bool {
			if !m.Code || !strings.HasPrefix(path.Base(m.Path), "libssl.so") {
				return true
			}
			found = &library{
				pid: pid, path: m.Path, file: m.File,
				open: p.Path(pid, "map_files", fmt.Sprintf("%x-%x", m.Start, m.End)),
			}
			return false
		})
		if errors.Is(err, fs.ErrNotExist) {
			continue // it has ended
		}

		if err != nil || found != nil {
			return found, err
		}
	}
	return nil, errors.New("the server has not loaded libssl: its TLS library is statically linked or is not OpenSSL")
}
