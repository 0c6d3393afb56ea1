package usage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// scanInterval is the minimum pause between two scans of a directory. After a longer scan, the pause is
	// as long as that scan.
	scanInterval = 10 * time.Minute
	// On a node with many files, the pause is timePerEntry for each, up to maxScanInterval. That takes about a
	// thousandth of a CPU.
	timePerEntry    = 10 * time.Millisecond
	maxScanInterval = time.Hour
	// firstScanDelay delays the first scan, because a starting server is busy reading its own files.
	firstScanDelay = time.Minute
	// A scan pauses after entriesPerBatch entries or maxBatchTime of work. The pause is at least minPause,
	// which allows 1,000 entries per second. It is also at least pauseFactor times the working time,
	// including disk waits, which allows 2% of one CPU and disk.
	entriesPerBatch = 500
	maxBatchTime    = 10 * time.Millisecond
	minPause        = 500 * time.Millisecond
	pauseFactor     = 49
	// scanTimeout is how long a scan of an unresponsive file system can block other scans.
	scanTimeout = time.Minute
	// maxDepth limits the directory depth, and so the number of open descriptors of a scan.
	maxDepth = 100
)

// contents is the disk usage and scan state of one directory.
type contents struct {
	found *state.Contents // result of the latest complete scan, or nil
	err   string          // error of the latest scan
	busy  bool            // a scan is running or queued
	next  time.Time       // earliest start of the next scan
	// walked identifies the directory, unless the result comes from the scan of another instance.
	walked directoryID
}

type directoryID struct{ device, inode uint64 }

// errShared ends a scan whose directory is already scanned for another instance, as a common backup volume can be.
var errShared = errors.New("the directory is shared")

// claim reports whether c has to scan its directory. Otherwise it copies the latest result of the scan that does.
func (s *Surveyor) claim(c *contents, id directoryID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.walked = directoryID{}
	for _, k := range s.kept {
		for _, other := range k.contents {
			if other.walked == id && other.err == "" && (other.busy || s.now().Before(other.next.Add(firstScanDelay))) {
				c.found = cmp.Or(other.found, c.found)
				return false
			}
		}
	}

	c.walked = id
	return true
}

// scanPause returns the pause between two scans of a directory. The caller holds mu.
func (s *Surveyor) scanPause() (pause time.Duration) {
	for _, k := range s.kept {
		for _, c := range k.contents {
			if c.found != nil && c.walked != (directoryID{}) {
				pause += time.Duration(c.found.Inodes) * timePerEntry
			}
		}
	}
	return min(max(pause, scanInterval), maxScanInterval)
}

// addContents adds the last known directory sizes to a new survey, and starts the scans that are due.
// The caller holds mu.
func (s *Surveyor) addContents(in *state.Instance, dirs Dirs, k *surveyed, v *state.Survey) {
	pressure := ""
	if group, ok := dirs[""]; ok {
		pressure = group + "/io.pressure"
	}
	if k.contents == nil {
		k.contents = map[string]*contents{}
	}

	for i := range v.Directories {
		d := &v.Directories[i]
		c := k.contents[d.Path]
		if c == nil {
			c = &contents{next: s.now().Add(firstScanDelay)}
			k.contents[d.Path] = c
		}

		d.Contents = c.found
		if c.err != "" {
			v.Err = strings.TrimPrefix(v.Err+"\n"+c.err, "\n")
		}
		if !c.busy && !s.now().Before(c.next) {
			c.busy = true
			go s.scanDirectory(k, c, in.MainPID, d.Path, pressure)
		}
	}
}

// scanDirectory waits for the scan slot and scans one directory.
func (s *Surveyor) scanDirectory(k *surveyed, c *contents, pid int, path, pressure string) {
	// Open the process before waiting, because its PID could be reused in the meantime.
	process, err := os.Open(s.root + "/" + strconv.Itoa(pid))
	if err != nil {
		s.finishScan(k, c, path, &walk{began: s.now()}, err)
		return
	}
	defer process.Close()
	s.withScanSlot(func(watchdog *time.Timer) {
		w := &walk{process: process, pressure: pressure, slot: s.scanSlot, watchdog: watchdog, began: s.now(), resumed: time.Now()}
		w.claim = func(id directoryID) bool { return s.claim(c, id) }
		s.finishScan(k, c, path, w, w.run(path))
		_ = w.pause() // apply the rate limit between directories too
	})
}

// withScanSlot calls the function while holding the node's only scan slot, which is granted in FIFO order. The
// timer releases the slot if the scan hangs. A function that stops the timer must release the slot
// itself.
func (s *Surveyor) withScanSlot(scan func(watchdog *time.Timer)) {
	s.scanSlot <- struct{}{}
	watchdog := time.AfterFunc(scanTimeout, func() { <-s.scanSlot })
	scan(watchdog)
	if watchdog.Stop() {
		<-s.scanSlot
	}
}

// finishScan stores the result of a scan and adds it to the latest survey.
func (s *Surveyor) finishScan(k *surveyed, c *contents, path string, w *walk, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	c.busy = false
	c.err = ""
	if ended(err) || errors.Is(err, errShared) {
		c.walked = directoryID{}
		c.next = now.Add(firstScanDelay) // give the next server time to start, or the other scan time to end
		k.publish(path, c)
		return
	}

	c.next = now.Add(max(s.scanPause(), now.Sub(w.began)))
	if err != nil {
		// Permission errors are expected, for example for backups on NFS with root_squash.
		if !errors.Is(err, fs.ErrPermission) {
			c.err = fmt.Sprintf("scan directory %q: %v", path, err)
		}
		return
	}

	c.found = &state.Contents{Time: now, Bytes: int64(w.bytes), Inodes: int64(w.inodes + 0.5)}
	k.publish(path, c)
}

// publish adds the result of a scan to the latest survey.
func (k *surveyed) publish(path string, c *contents) {
	if k.last == nil || k.contents[path] != c {
		return // the instance was removed during the scan
	}

	// Copy the survey, because published snapshots share it.
	newer := *k.last
	newer.Directories = slices.Clone(newer.Directories)
	for i := range newer.Directories {
		if d := &newer.Directories[i]; d.Path == path {
			d.Contents = c.found
		}
	}
	k.last = &newer
}

// walk is one recursive directory scan. It runs at normal priority to avoid priority inversion: the
// kernel holds the directory lock while it reads an inode from disk, which blocks file creation there.
type walk struct {
	// process is the server's procfs directory. Lookups in it fail after the server exits.
	process *os.File
	// pressure is the path of the instance's io.pressure file, or "" if there is none.
	pressure string
	// claim can be nil. See Surveyor.claim.
	claim    func(directoryID) bool
	slot     chan struct{} // the Surveyor's scan slot
	watchdog *time.Timer   // releases the slot if the scan hangs
	began    time.Time
	resumed  time.Time // end of the last pause
	names    int       // entries read since the last pause
	// Each of a file's n hard links counts as 1/n of the file.
	bytes, inodes float64
}

// run scans the directory at path, resolved inside the server's root.
func (w *walk) run(path string) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	root, err := w.root()
	if err != nil {
		return err
	}

	dir, err := safefile.OpenAt(root, path, noAtime(unix.RESOLVE_IN_ROOT))
	unix.Close(root) // an O_PATH descriptor, so errors do not matter
	if err != nil {
		return err
	}
	return w.directory(dir, maxDepth)
}

// root opens the server's root directory. It fails after the server exits.
func (w *walk) root() (int, error) {
	return unix.Openat(int(w.process.Fd()), "root", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
}

// noAtime returns options to open a directory without updating its access time. This requires CAP_FOWNER
// for another user's directory.
func noAtime(resolve uint64) *unix.OpenHow {
	return &unix.OpenHow{Flags: unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC | unix.O_NOATIME, Resolve: resolve}
}

// directory adds the usage of a directory and of up to depth levels below it. It closes fd.
func (w *walk) directory(fd, depth int) error {
	dir := os.NewFile(uintptr(fd), "directory")
	defer dir.Close()
	if depth == 0 {
		return fmt.Errorf("there are more than %d levels of directories", maxDepth)
	}

	var st unix.Statx_t
	if err := unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_BASIC_STATS, &st); err != nil {
		return err
	}
	if depth == maxDepth && w.claim != nil && !w.claim(directoryID{unix.Mkdev(st.Dev_major, st.Dev_minor), st.Ino}) {
		return errShared
	}

	w.add(&st, 1)
	for {
		names, err := dir.Readdirnames(entriesPerBatch)
		for _, name := range names {
			err := w.entry(fd, name, depth)
			for errors.Is(err, unix.EINTR) { // Go's preemption signal can interrupt a slow file system
				err = w.entry(fd, name, depth)
			}
			if err != nil {
				return err
			}
		}

		if errors.Is(err, io.EOF) || errors.Is(err, unix.ENOENT) { // ENOENT: the directory was removed, for example by DROP DATABASE
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// entry adds the usage of one directory entry. It skips deleted entries and mount points.
func (w *walk) entry(dir int, name string, depth int) error {
	w.names++
	if w.names >= entriesPerBatch || time.Since(w.resumed) >= maxBatchTime {
		if err := w.pause(); err != nil {
			return err
		}
	}

	var st unix.Statx_t
	err := unix.Statx(dir, name, unix.AT_SYMLINK_NOFOLLOW|unix.AT_NO_AUTOMOUNT|unix.AT_STATX_DONT_SYNC, unix.STATX_BASIC_STATS, &st)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFDIR {
		w.add(&st, max(1, st.Nlink))
		return nil
	}

	below, err := safefile.OpenAt(dir, name, noAtime(unix.RESOLVE_NO_XDEV|unix.RESOLVE_NO_SYMLINKS))
	switch {
	case errors.Is(err, unix.EXDEV), errors.Is(err, unix.ENOENT), errors.Is(err, unix.ENOTDIR), errors.Is(err, unix.ELOOP):
		return nil
	case err != nil:
		return err
	}
	return w.directory(below, depth-1)
}

func (w *walk) add(st *unix.Statx_t, names uint32) {
	w.bytes += float64(st.Blocks) * 512 / float64(names)
	w.inodes += 1 / float64(names)
}

// pause pauses the scan to limit its disk and CPU usage. It then lets queued scans run first, so that a
// large directory does not block them for hours. The pause continues while the instance is under I/O
// pressure.
//
// If the server exits, it releases the scan slot and returns an error, because open descriptors would
// prevent the volume from being detached.
func (w *walk) pause() error {
	if !w.watchdog.Stop() {
		return fmt.Errorf("no answer within %v", scanTimeout)
	}

	err := w.wait(min(time.Minute, max(minPause, pauseFactor*time.Since(w.resumed))))
	<-w.slot
	for err == nil {
		if !underIOPressure(w.pressure) {
			select {
			case w.slot <- struct{}{}:
				w.resumed = time.Now()
				w.names = 0
				w.watchdog.Reset(scanTimeout)
				return nil
			case <-time.After(time.Second):
			}
		}
		err = w.wait(minPause)
	}
	return err
}

// wait sleeps for the given time. It returns an error early if the server exits.
func (w *walk) wait(pause time.Duration) error {
	for end := time.Now().Add(pause); time.Now().Before(end); {
		time.Sleep(min(time.Second, pause))
		root, err := w.root()
		if err != nil {
			return err
		}
		unix.Close(root) // opened only to check that the server is running
	}
	return nil
}

// underIOPressure reports whether the instance's I/O pressure over the last ten seconds is at least 10%, and
// more than twice its five-minute average.
func underIOPressure(pressure string) bool {
	data, err := os.ReadFile(pressure)
	var now, minute, usual float64
	if err == nil {
		_, err = fmt.Sscanf(string(data), "some avg10=%f avg60=%f avg300=%f", &now, &minute, &usual)
	}
	return err == nil && now >= 10 && now > 2*usual
}
