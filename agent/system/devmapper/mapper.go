package devmapper

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// ErrGone means that the device of a change no longer exists.
var ErrGone = errors.New("the device is gone")

// errBusy means that another program is changing the device's table.
var errBusy = errors.New("retry when that has finished")

// Delays is the handler for changes of class Table. It is safe for concurrent use. Apply and Revert wait
// up to a few seconds for in-flight I/O.
type Delays struct {
	sysRoot string
	mu      sync.Mutex
	// requestsAtStart contains each device's count of completed requests at the start of the delay.
	requestsAtStart map[string]uint64
}

// New returns a handler that finds the host's sysfs at sysRoot.
func New(sysRoot string) *Delays {
	return &Delays{sysRoot: sysRoot, requestsAtStart: map[string]uint64{}}
}

// Probe checks that dm-delay is available, which loads its module. It creates no test device, because
// udev would scan that at every agent start.
func Probe() (string, error) {
	c, err := openControl()
	if err != nil {
		return "", err
	}
	defer c.close()
	v, err := c.version("delay")
	if err != nil {
		return "", fmt.Errorf("%w: run `modprobe dm-delay` on the node and restart the agent, or use disk-throttle instead", err)
	}
	return "by dm-delay " + v, nil
}

// Prepare checks that the device is linear and has only one user, and saves its table.
func (*Delays) Prepare(c *change.Change) error {
	t := c.Table
	return withDevice(*t, func(ctl control, d device, err error) error {
		// udev opens a device briefly after each table swap, such as the end of the previous delay.
		for end := time.Now().Add(udevProbe); err == nil && d.users > 1 && time.Now().Before(end); {
			time.Sleep(udevProbe / 20)
			d, err = ctl.read(unix.Mkdev(t.Major, t.Minor))
		}

		switch {
		case errors.Is(err, errGone):
			return fmt.Errorf("device %s is not a device-mapper device, such as an LVM volume: use disk-throttle instead", t.Device())
		case err != nil:
			return err
		case d.suspended || d.loading:
			return busy(*t, d)
		case d.users != 1:
			return fmt.Errorf("device %s (%s) is open %d times, so the instance's file system is not its only user, and the others would also be delayed: use io-hang or io-error instead", t.Device(), d.name, d.users)
		}

		t.Name = d.name
		t.UUID = d.uuid
		t.Old = d.table
		_, err = delayed(*t)
		return err
	})
}

// busy returns errBusy with the device's name.
func busy(t change.TableSwap, d device) error {
	return fmt.Errorf("another program is changing device %s (%s): %w", t.Device(), d.name, errBusy)
}

// hasLeftoverTable reports whether the device's inactive table belongs to t. That happens if a process was killed
// between loading and activating it.
func hasLeftoverTable(t change.TableSwap, d device, delaying []string) bool {
	return d.loading && (slices.Equal(d.next, delaying) || slices.Equal(d.next, t.Old))
}

// changedByOther reports whether another program is changing the device, as LVM does for a snapshot or resize.
// Loading a table would discard that program's table, and resuming the device would be premature.
func changedByOther(t change.TableSwap, d device, delaying []string) bool {
	return d.suspended || d.loading && !hasLeftoverTable(t, d, delaying)
}

// delayed returns the dm-delay equivalent of t.Old.
func delayed(t change.TableSwap) ([]string, error) {
	var table []string
	for _, line := range t.Old {
		f := strings.Fields(line)
		if len(f) != 5 || f[2] != "linear" {
			return nil, fmt.Errorf("device %s (%s) has the segment %q, and only linear segments can be delayed: use disk-throttle instead",
				t.Device(), t.Name, line)
		}
		// dm-delay takes a device, offset and delay for each of reads, writes and flushes.
		class := func(d time.Duration) string { return f[3] + " " + f[4] + " " + strconv.FormatInt(d.Milliseconds(), 10) }
		table = append(table, strings.Join([]string{f[0], f[1], "delay", class(t.Read), class(t.Write), class(t.Write)}, " "))
	}

	if len(table) == 0 {
		return nil, fmt.Errorf("device %s (%s) has no table", t.Device(), t.Name)
	}
	return table, nil
}

// Apply swaps the delaying table in and reads it back.
func (h *Delays) Apply(c change.Change) error {
	t := *c.Table
	return withDevice(t, func(ctl control, d device, err error) error {
		if err != nil {
			return err
		}
		if !same(t, d) || !slices.Equal(d.table, t.Old) {
			return fmt.Errorf("device %s (%s) has changed since planning: retry", t.Device(), d.name)
		}

		table, err := delayed(t)
		if err != nil {
			return err
		}
		if changedByOther(t, d, table) {
			return busy(t, d)
		}

		served, err := h.served(t)
		if err != nil {
			return err
		}

		h.mu.Lock()
		h.requestsAtStart[t.Device()] = served
		h.mu.Unlock()
		return swap(ctl, t, table, d.readOnly)
	})
}

// Revert restores the original table. It does nothing if the device is gone or no longer has the delay
// table. It fails while another program is changing the device.
func (h *Delays) Revert(c change.Change) error {
	for try := 1; ; try++ {
		// At the deadline, the agent and the watchdog may revert concurrently.
		if err := revert(*c.Table); try == tries || !errors.Is(err, errBusy) {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func revert(t change.TableSwap) error {
	return withDevice(t, func(ctl control, d device, err error) error {
		if errors.Is(err, errGone) {
			return nil
		}
		if err != nil {
			return err
		}

		table, err := delayed(t)
		if err != nil {
			return err
		}

		switch delays := slices.Equal(d.table, table); {
		case !same(t, d):
			return nil
		case !delays && hasLeftoverTable(t, d, table):
			// Clear the leftover table, or the device's next resume would activate it.
			return ctl.clear(unix.Mkdev(t.Major, t.Minor))
		case !delays:
			return nil
		case changedByOther(t, d, table):
			return busy(t, d)
		}
		return swap(ctl, t, t.Old, d.readOnly)
	})
}

const (
	// tries is the number of attempts to swap a table, because a signal aborts the kernel's wait for
	// in-flight I/O. It also limits the attempts to revert a busy device.
	tries = 3
	// ioctlTimeout is the timeout of a table swap, so that a hung disk cannot block the agent.
	ioctlTimeout = 5 * time.Second
	// udevProbe is how long to wait for a second user, which may be udev, to close the device.
	udevProbe = 500 * time.Millisecond
)

// swap activates a table and verifies it.
func swap(ctl control, t change.TableSwap, table []string, readOnly bool) error {
	number := unix.Mkdev(t.Major, t.Minor)
	var err error
	for begun, try := time.Now(), 0; try < tries; try++ {
		if err = ctl.swap(number, table, readOnly); err == nil {
			break
		}
		if time.Since(begun) >= ioctlTimeout {
			err = fmt.Errorf("in-flight requests did not finish within %v, so nothing was changed: %w", ioctlTimeout, err)
			break
		}
	}

	if err != nil {
		return fmt.Errorf("device %s (%s): %w", t.Device(), t.Name, err)
	}

	d, err := ctl.read(number)
	if err != nil {
		return fmt.Errorf("read back table of %s (%s): %w", t.Device(), t.Name, err)
	}
	if d.suspended || !slices.Equal(d.table, table) {
		return fmt.Errorf("read back table of %s (%s): wrote %q, found %q, suspended %t", t.Device(), t.Name, table, d.table, d.suspended)
	}
	return nil
}

// Read returns the current table of c's device, one line per segment. The error wraps ErrGone if the
// device no longer exists.
func (*Delays) Read(c change.Change) (lines []string, err error) {
	t := *c.Table
	err = withDevice(t, func(_ control, d device, err error) error {
		if errors.Is(err, errGone) || err == nil && !same(t, d) {
			return fmt.Errorf("%s: %w", t.Device(), ErrGone)
		}
		lines = d.table
		return err
	})
	return lines, err
}

// Theirs reports whether another program set table: it is neither c's original table nor its delay
// table.
func Theirs(c change.Change, table []string) bool {
	ours, err := delayed(*c.Table)
	return err != nil || !slices.Equal(table, ours) && !slices.Equal(table, c.Table.Old)
}

// Hits returns the number of requests completed since the delay started, or 0 if another process started
// it.
func (h *Delays) Hits(c change.Change) (uint64, error) {
	h.mu.Lock()
	begun, known := h.requestsAtStart[c.Table.Device()]
	h.mu.Unlock()
	if !known {
		return 0, nil
	}
	now, err := h.served(*c.Table)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	return now - min(now, begun), err
}

// served reads how many reads and writes a device has completed
// (Documentation/block/stat.rst).
func (h *Delays) served(t change.TableSwap) (uint64, error) {
	b, err := os.ReadFile(filepath.Join(h.sysRoot, "dev/block", t.Device(), "stat"))
	if err != nil {
		return 0, fmt.Errorf("read counters of device: %w", err)
	}
	f := strings.Fields(string(b))
	if len(f) < 8 {
		return 0, fmt.Errorf("read counters of device %s: %q", t.Device(), b)
	}
	reads, err1 := strconv.ParseUint(f[0], 10, 64)
	writes, err2 := strconv.ParseUint(f[4], 10, 64)
	return reads + writes, errors.Join(err1, err2)
}

// same reports whether d is the device that t was prepared for, because device numbers are reused. It
// prefers the UUID, because a device can be renamed.
func same(t change.TableSwap, d device) bool {
	return d.uuid == t.UUID && (t.UUID != "" || d.name == t.Name)
}

// withDevice reads the device of t and passes the result, including any error, to do.
func withDevice(t change.TableSwap, do func(control, device, error) error) error {
	ctl, err := openControl()
	if err != nil {
		return err
	}
	defer ctl.close()
	d, err := ctl.read(unix.Mkdev(t.Major, t.Minor))
	return do(ctl, d, err)
}
