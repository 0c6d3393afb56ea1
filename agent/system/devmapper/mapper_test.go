package devmapper

import (
	"encoding/binary"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestADelayingTableHasTheSamePieces(t *testing.T) {
	swap := change.TableSwap{Major: 253, Minor: 1, Name: "data", Read: 5 * time.Millisecond, Write: 20 * time.Millisecond}
	swap.Old = []string{"0 65536 linear 8:16 2048", "65536 8192 linear 8:32 0"}
	table, err := delayed(swap)
	require.NoError(t, err)
	require.Equal(t, []string{
		"0 65536 delay 8:16 2048 5 8:16 2048 20 8:16 2048 20",
		"65536 8192 delay 8:32 0 5 8:32 0 20 8:32 0 20",
	}, table)
	for _, other := range []string{
		"0 8 thin 253:4 1", "0 8 striped 2 128 8:16 0 8:32 0", "0 8 crypt aes-xts-plain64 :32:logon:key 0 8:16 0", "0 8 zero",
		"0 8 linear 8:16 0 more",
	} {
		swap.Old = []string{"0 65536 linear 8:16 2048", other}
		_, err := delayed(swap)
		require.ErrorContains(t, err, "only linear segments")
	}

	swap.Old = nil
	_, err = delayed(swap)
	require.ErrorContains(t, err, "has no table")
}

func TestInactiveTableOwnership(t *testing.T) {
	swap := change.TableSwap{Name: "data", Write: 20 * time.Millisecond, Old: []string{"0 65536 linear 8:16 2048"}}
	delaying, err := delayed(swap)
	require.NoError(t, err)
	for _, c := range []struct {
		name        string
		d           device
		left, taken bool
	}{
		{"none", device{}, false, false},
		{"of a swap that was killed", device{loading: true, next: delaying}, true, false},
		{"of an undo that was killed", device{loading: true, next: swap.Old}, true, false},
		{"of LVM", device{loading: true, next: []string{"0 131072 linear 8:16 2048"}}, false, true},
		{"gone since", device{loading: true}, false, true},
		{"while LVM holds the volume", device{loading: true, next: delaying, suspended: true}, true, true},
	} {
		require.Equal(t, c.left, hasLeftoverTable(swap, c.d, delaying), c.name)
		require.Equal(t, c.taken, changedByOther(swap, c.d, delaying), c.name)
	}
}

func TestKernelWaitHasATimeout(t *testing.T) {
	var spoilt atomic.Bool
	// Like the kernel, this restarts the call while its arguments are valid.
	wait := func() syscall.Errno {
		for {
			_, _, errno := unix.Syscall(unix.SYS_PPOLL, 0, 0, 0)
			if errno != unix.EINTR || spoilt.Load() {
				return errno
			}
		}
	}

	require.Equal(t, unix.EINTR, interruptAfter(50*time.Millisecond, func() { spoilt.Store(true) }, wait))
	require.Zero(t, interruptAfter(time.Minute, nil, func() syscall.Errno { return 0 }))
}

func TestIoctlLayoutMatchesTheKernel(t *testing.T) {
	require.Equal(t, uintptr(312), unsafe.Sizeof(header{}))
	require.Equal(t, headerSize, binary.Size(header{}), "nothing is between its members")
	require.Equal(t, 40, binary.Size(targetSpec{}))

	data, err := encode([]string{"0 65536 linear 8:16 2048", "65536 8 zero"})
	require.NoError(t, err)
	var first, second targetSpec
	_, err = binary.Decode(data, binary.NativeEndian, &first)
	require.NoError(t, err)
	require.Equal(t, "linear", text(first.Kind[:]))
	require.Equal(t, "8:16 2048", text(data[targetSpecSize:]))
	require.Zero(t, first.Next%8)
	_, err = binary.Decode(data[first.Next:], binary.NativeEndian, &second)
	require.NoError(t, err)
	require.Equal(t, targetSpec{Start: 65536, Length: 8, Next: uint32(len(data)) - first.Next, Kind: second.Kind}, second)
	require.Equal(t, "zero", text(second.Kind[:]))
	_, err = encode([]string{"0 many linear 8:16 2048"})
	require.ErrorContains(t, err, "read line")
}

func TestAnOpenErrorNamesTheNextStep(t *testing.T) {
	denied := explainOpen(unix.EPERM, "236 device-mapper\n229 fuse\n")
	require.ErrorIs(t, denied, unix.EPERM)
	require.ErrorContains(t, denied, "kubectl mooring install --disk-delay")
	require.EqualError(t, explainOpen(unix.ENOENT, "229 fuse\n"),
		"the node does not use device-mapper, so it has no LVM volume: use disk-throttle instead")
}
