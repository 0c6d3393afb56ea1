package devmapper

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// header is struct dm_ioctl of include/uapi/linux/dm-ioctl.h.
type header struct {
	Version     [3]uint32
	DataSize    uint32
	DataStart   uint32
	TargetCount uint32
	OpenCount   int32
	Flags       uint32
	EventNumber uint32
	_           uint32
	Device      uint64
	Name        [128]byte
	UUID        [129]byte
	_           [7]byte
}

// targetSpec is struct dm_target_spec, one segment of a table. Its parameter string follows it.
type targetSpec struct {
	Start, Length uint64 // sectors of 512 bytes
	Status        int32
	Next          uint32
	Kind          [16]byte
}

const (
	headerSize     = int(unsafe.Sizeof(header{}))
	targetSpecSize = int(unsafe.Sizeof(targetSpec{}))
	// bufferSize is the size of the ioctl data buffer. Larger tables are rejected.
	bufferSize = 64 << 10
)

// Device-mapper ioctl commands.
const (
	deviceSuspend = 6 // and resume
	tableLoad     = 9
	tableClear    = 10
	tableStatus   = 12
	listVersions  = 13
	targetVersion = 17 // since Linux 5.4
)

// Flags of struct dm_ioctl.
const (
	flagReadOnly    = 1 << 0
	flagSuspend     = 1 << 1
	flagStatusTable = 1 << 4
	flagInactive    = 1 << 6
	flagFull        = 1 << 8
	flagSkipLockFS  = 1 << 10
	flagNoFlush     = 1 << 11
	flagQueryNext   = 1 << 12
)

// control is the open /dev/mapper/control device.
type control struct{ file *os.File }

func openControl() (control, error) {
	file, err := os.OpenFile("/dev/mapper/control", os.O_RDWR, 0)
	if err != nil {
		drivers, _ := os.ReadFile("/proc/misc") // only to explain the error
		return control{}, explainOpen(err, string(drivers))
	}
	return control{file}, nil
}

// explainOpen adds the next step to an error from opening the control device. drivers is the content of /proc/misc,
// which lists the node's drivers even in a container that cannot open their devices.
func explainOpen(err error, drivers string) error {
	if drivers != "" && !strings.Contains(drivers, " device-mapper\n") {
		return errors.New("the node does not use device-mapper, so it has no LVM volume: use disk-throttle instead")
	}
	return fmt.Errorf("the agent has no access to device-mapper (%w): "+
		"on Kubernetes, run `kubectl mooring install --disk-delay`, or use disk-throttle instead", err)
}

func (c control) close() { _ = c.file.Close() } // nothing is written to it

// call runs one ioctl and returns the response's header and data.
func (c control) call(number uintptr, h header, data []byte) (header, []byte, error) {
	buffer := make([]byte, headerSize+max(len(data), bufferSize))
	h.Version = [3]uint32{4}
	h.DataSize = uint32(len(buffer))
	h.DataStart = uint32(headerSize)
	if _, err := binary.Encode(buffer, binary.NativeEndian, h); err != nil {
		return h, nil, fmt.Errorf("encode call: %w", err)
	}

	copy(buffer[headerSize:], data)
	// _IOWR(DM_IOCTL, number, struct dm_ioctl)
	request := 3<<30 | uintptr(headerSize)<<16 | 0xfd<<8 | number
	version := (*uint32)(unsafe.Pointer(&buffer[0]))
	errno := interruptAfter(ioctlTimeout, func() { atomic.StoreUint32(version, 0) }, func() syscall.Errno {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, c.file.Fd(), request, uintptr(unsafe.Pointer(version)))
		return errno
	})
	if errno != 0 {
		return h, nil, errno
	}

	if _, err := binary.Decode(buffer, binary.NativeEndian, &h); err != nil {
		return h, nil, fmt.Errorf("decode answer: %w", err)
	}
	if h.Flags&flagFull != 0 || int(h.DataStart) > len(buffer) {
		return h, nil, errors.New("the response is too long")
	}
	return h, buffer[h.DataStart:], nil
}

// interruptAfter runs a system call and interrupts it with SIGURG, the Go runtime's harmless preemption
// signal, each time the timeout expires. The kernel may restart the call and read its arguments again.
// The first callback therefore invalidates them, so that a restarted call fails immediately.
func interruptAfter(timeout time.Duration, invalidate func(), do func() syscall.Errno) syscall.Errno {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := unix.Gettid()
	done := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		late := time.NewTicker(timeout)
		defer late.Stop()
		for {
			select {
			case <-done:
				return
			case <-late.C:
				invalidate()
				_ = unix.Tgkill(unix.Getpid(), thread, unix.SIGURG) // the thread stays locked until this goroutine ends
			}
		}
	})
	errno := do()
	close(done)
	watch.Wait()
	return errno
}

// device is the status of a device-mapper device.
type device struct {
	name, uuid string
	// table has one line per segment, as dmsetup prints it.
	table     []string
	readOnly  bool
	suspended bool
	// loading is true if an inactive table, stored in next, is loaded but not yet swapped in.
	loading bool
	next    []string
	// users is the open count. A mounted file system counts once.
	users int
}

// errGone means that the device does not exist.
var errGone = errors.New("no device-mapper device")

// read returns the status of a device, given its number from stat(2).
func (c control) read(number uint64) (device, error) {
	h, table, err := c.table(number, 0)
	if err != nil {
		return device{}, err
	}

	d := device{
		name: text(h.Name[:]), uuid: text(h.UUID[:]), users: int(h.OpenCount), table: table,
		readOnly: h.Flags&flagReadOnly != 0, suspended: h.Flags&flagSuspend != 0, loading: h.Flags&flagInactive != 0,
	}
	if d.loading {
		_, d.next, err = c.table(number, flagQueryNext)
	}
	return d, err
}

// table reads the active table, or the inactive one with flagQueryNext.
func (c control) table(number uint64, which uint32) (header, []string, error) {
	h, data, err := c.call(tableStatus, header{Device: number, Flags: flagStatusTable | flagNoFlush | which}, nil)
	if errors.Is(err, unix.ENXIO) {
		return h, nil, errGone
	}
	if err != nil {
		return h, nil, fmt.Errorf("read table: %w", err)
	}

	var table []string
	next := 0 // offset from the first segment
	for range h.TargetCount {
		var p targetSpec
		if next < 0 || next > len(data) {
			return h, nil, errors.New("read table: truncated response")
		}
		if _, err := binary.Decode(data[next:], binary.NativeEndian, &p); err != nil {
			return h, nil, fmt.Errorf("read table: %w", err)
		}
		table = append(table,
			strings.TrimSpace(fmt.Sprintf("%d %d %s %s", p.Start, p.Length, text(p.Kind[:]), text(data[next+targetSpecSize:]))))
		next = int(p.Next)
	}
	return h, table, nil
}

// text converts a NUL-terminated C string.
func text(b []byte) string {
	s, _, _ := bytes.Cut(b, []byte{0})
	return string(s)
}

// swap loads a new table and resumes the device, which activates it.
func (c control) swap(number uint64, table []string, readOnly bool) error {
	h := header{Device: number, TargetCount: uint32(len(table))}
	if readOnly {
		h.Flags = flagReadOnly
	}

	data, err := encode(table)
	if err != nil {
		return err
	}
	if _, _, err := c.call(tableLoad, h, data); err != nil {
		return fmt.Errorf("load table: %w", err)
	}

	_, _, err = c.call(deviceSuspend, header{Device: number, Flags: flagSkipLockFS | flagNoFlush}, nil)
	if err == nil {
		return nil
	}

	err = fmt.Errorf("swap tables: %w", err)
	// Clear the inactive table if it is still loaded, and resume the device with its current table.
	err = errors.Join(err, c.clear(number))
	if _, _, rerr := c.call(deviceSuspend, header{Device: number}, nil); rerr != nil {
		err = errors.Join(err, fmt.Errorf("resume: %w", rerr))
	}
	return err
}

// clear removes the inactive table.
func (c control) clear(number uint64) error {
	if _, _, err := c.call(tableClear, header{Device: number}, nil); err != nil {
		return fmt.Errorf("clear table: %w", err)
	}
	return nil
}

// encode serializes a table for the load ioctl.
func encode(table []string) ([]byte, error) {
	var data []byte
	for _, line := range table {
		var p targetSpec
		var kind string
		if _, err := fmt.Sscan(line, &p.Start, &p.Length, &kind); err != nil {
			return nil, fmt.Errorf("read line %q of a table: %w", line, err)
		}

		copy(p.Kind[:len(p.Kind)-1], kind)
		params := ""
		if f := strings.SplitN(line, " ", 4); len(f) == 4 {
			params = f[3]
		}

		// Segments are aligned to 8 bytes, and their parameters are NUL-terminated.
		size := (targetSpecSize + len(params) + 8) &^ 7
		p.Next = uint32(size)
		begin := len(data)
		data, _ = binary.Append(data, binary.NativeEndian, p) // cannot fail for a fixed-size struct
		data = append(data, params...)
		data = append(data, make([]byte, begin+size-len(data))...)
	}
	return data, nil
}

// version returns the version of a device-mapper target type.
func (c control) version(kind string) (string, error) {
	var h header
	copy(h.Name[:], kind)
	_, _, _ = c.call(targetVersion, h, nil) // only to load the module, which older kernels cannot do here
	_, data, err := c.call(listVersions, header{}, nil)
	if err != nil {
		return "", fmt.Errorf("list device-mapper targets: %w", err)
	}

	for {
		var v struct{ Next, Major, Minor, Patch uint32 } // struct dm_target_versions, followed by the name
		size, err := binary.Decode(data, binary.NativeEndian, &v)
		if err == nil && text(data[size:]) == kind {
			return fmt.Sprintf("%d.%d.%d", v.Major, v.Minor, v.Patch), nil
		}
		if v.Next == 0 || int(v.Next) > len(data) {
			return "", fmt.Errorf("the kernel module dm-%s is not loaded", kind)
		}
		data = data[v.Next:]
	}
}
