package iofault

import (
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func validIORule() change.IORule {
	return change.IORule{
		CgroupID: 4711, Major: 253, Minor: 260,
		Write: true, Errno: int(unix.EIO), PPM: 1_000_000,
		Deadline: 90 * time.Second,
	}
}

func TestIORuleEncoding(t *testing.T) {
	t.Run("a rule survives the way to the kernel and back", func(t *testing.T) {
		for _, edit := range []func(*change.IORule){
			func(*change.IORule) {},
			func(r *change.IORule) {
				r.Read = true
				r.Write = false
			},
			func(r *change.IORule) { r.Read = true },
			func(r *change.IORule) {
				r.Major = 4095
				r.Minor = 1<<20 - 1
			},
			func(r *change.IORule) {
				r.Errno = 4095
				r.PPM = 1
			},
			func(r *change.IORule) { r.Place = 2*change.Places - 1 },
			func(r *change.IORule) { r.CgroupID = 1<<63 + 5 },
			func(r *change.IORule) {
				r.Open = true
				r.Create = true
				r.Inode = 1 << 40
			},
			func(r *change.IORule) {
				r.OpenToWrite = true
				r.Delete = true
				r.Truncate = true
			},
			func(r *change.IORule) {
				r.Write = false
				r.Descriptors = true
				r.Major = 0
				r.Minor = 0
			},
			func(r *change.IORule) {
				r.Write = false
				r.Alter = true
				r.Errno = 0
				r.Inode = 5
			},
			func(r *change.IORule) {
				r.Write = false
				r.Alter = true
				r.Numbered = true
				r.Errno = 0
				r.Inode = 5
			},
		} {
			r := validIORule()
			edit(&r)
			require.NoError(t, checkIORule(r))
			require.Equal(t, r, decodeIORule(encodeIORule(r)))
		}
	})
	t.Run("the device is in the kernel's encoding", func(t *testing.T) {
		key, _ := encodeIORule(validIORule())
		require.Equal(t, uint32(253<<20|260), key.Dev)
		require.NotEqual(t, unix.Mkdev(253, 260), uint64(key.Dev), "stat(2) splits the minor number")
	})
	t.Run("the errno is negative", func(t *testing.T) {
		_, val := encodeIORule(validIORule())
		require.Equal(t, int64(-5), val.Err)
	})
	t.Run("sizes agree with the C side", func(t *testing.T) {
		require.Equal(t, uintptr(16), unsafe.Sizeof(iofaultIoKey{}))
		require.Equal(t, uintptr(40), unsafe.Sizeof(iofaultIoRule{}))
	})
}

func TestIORuleRefused(t *testing.T) {
	for name, tc := range map[string]struct {
		edit func(*change.IORule)
		want string
	}{
		"no cgroup": {func(r *change.IORule) { r.CgroupID = 0 }, "no cgroup id"},
		"no device": {func(r *change.IORule) {
			r.Major = 0
			r.Minor = 0
		}, "requires a device"},
		"major too large":  {func(r *change.IORule) { r.Major = 4096 }, "device 4096:260"},
		"minor too large":  {func(r *change.IORule) { r.Minor = 1 << 20 }, "device 253:1048576"},
		"a place too many": {func(r *change.IORule) { r.Place = 2 * change.Places }, "invalid slot 8"},
		"no operation":     {func(r *change.IORule) { r.Write = false }, "no operation is selected"},
		"a device for descriptors": {func(r *change.IORule) {
			r.Write = false
			r.Descriptors = true
		}, "must not have one"},
		"more than descriptors": {func(r *change.IORule) {
			r.Descriptors = true
			r.Major = 0
			r.Minor = 0
		}, "cannot select other operations"},
		"more than altered reads": {func(r *change.IORule) {
			r.Alter = true
			r.Errno = 0
			r.Inode = 5
		}, "cannot have other operations or an errno"},
		"altered reads that fail": {func(r *change.IORule) {
			r.Write = false
			r.Alter = true
			r.Inode = 5
		}, "cannot have other operations or an errno"},
		"altered reads everywhere": {func(r *change.IORule) {
			r.Write = false
			r.Alter = true
			r.Errno = 0
		}, "requires a directory"},
		"numbered files that fail": {func(r *change.IORule) { r.Numbered = true }, "only a corruption rule"},
		"a path not found yet":     {func(r *change.IORule) { r.Path = "/data/pg_wal" }, `"/data/pg_wal" has not been resolved`},
		"no errno":                 {func(r *change.IORule) { r.Errno = 0 }, "errno 0"},
		"a negative errno":         {func(r *change.IORule) { r.Errno = -5 }, "errno -5"},
		"errno too large":          {func(r *change.IORule) { r.Errno = 4096 }, "errno 4096"},
		"no share":                 {func(r *change.IORule) { r.PPM = 0 }, "share of 0 ppm"},
		"more than a whole":        {func(r *change.IORule) { r.PPM = 1_000_001 }, "share of 1000001 ppm"},
	} {
		t.Run(name, func(t *testing.T) {
			r := validIORule()
			tc.edit(&r)
			require.ErrorContains(t, checkIORule(r), tc.want)
			require.ErrorContains(t, (&IOFaults{}).Set("u", r), tc.want)
		})
	}

	t.Run("the root cgroup", func(t *testing.T) {
		r := validIORule()
		r.CgroupID = 1
		require.ErrorContains(t, (&IOFaults{}).Set("u", r), "root cgroup")
	})
}

func TestFaultObjects(t *testing.T) {
	t.Run("short names and a budget of instructions", func(t *testing.T) {
		spec, err := loadIofault()
		require.NoError(t, err)

		kerneltest.CheckFaultObject(t, spec, 500)
	})
	t.Run("every file hook names a program of the object", func(t *testing.T) {
		spec, err := loadIofault()
		require.NoError(t, err)
		for _, h := range ioHooks() {
			for _, o := range ioOperations {
				require.Contains(t, spec.Programs, o.hookFor(h).prefix+o.program)
			}
		}
	})
}

func TestBootTime(t *testing.T) {
	t.Run("never goes back and is not the wall clock", func(t *testing.T) {
		a := kernel.BootTime()
		b := kernel.BootTime()
		require.Positive(t, a)
		require.GreaterOrEqual(t, b, a)
		require.Less(t, b, time.Duration(time.Now().UnixNano()))
	})
}
