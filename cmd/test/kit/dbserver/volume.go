package dbserver

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Volume is a mounted ext4 on a device-mapper device of two linear pieces, as LVM makes
// one that has grown.
type Volume struct {
	// Name is the device's, and Path where it is.
	Name, Path string
	// Mount is where the file system is.
	Mount        string
	Major, Minor uint32
}

// NewVolume makes one of 64 MiB, which is gone when the test ends.
func NewVolume(t testing.TB, name string) *Volume {
	t.Helper()
	dir := Dir(t)
	v := &Volume{Name: name, Mount: filepath.Join(dir, "mount")}
	image := filepath.Join(dir, "image")
	require.NoError(t, os.Mkdir(v.Mount, 0o755))
	require.NoError(t, os.WriteFile(image, nil, 0o600))
	require.NoError(t, os.Truncate(image, 128<<20))
	Run(t, "modprobe", "-a", "loop", "dm-mod")
	loop := strings.TrimSpace(Run(t, "losetup", "--find", "--show", image))
	t.Cleanup(func() { afterwards(t, "losetup", "--detach", loop) })
	Run(t, "dmsetup", "create", "--noudevsync", name, "--table", "0 65536 linear "+loop+" 2048\n65536 65536 linear "+loop+" 131072")
	t.Cleanup(func() { afterwards(t, "dmsetup", "remove", "--noudevsync", "--retry", name) })
	// Where there is no udev only the kernel's own name of it exists.
	v.Path = "/dev/dm-" + strings.TrimSpace(Run(t, "dmsetup", "info", "-c", "--noheadings", "-o", "minor", name))
	Run(t, "mkfs.ext4", "-q", v.Path)
	require.NoError(t, unix.Mount(v.Path, v.Mount, "ext4", 0, ""))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(v.Mount, 0)) })
	var st unix.Stat_t
	require.NoError(t, unix.Stat(v.Mount, &st))
	v.Major = unix.Major(st.Dev)
	v.Minor = unix.Minor(st.Dev)
	return v
}

// afterwards is Run for what is cleaned up, when the test's context has ended.
func afterwards(t testing.TB, name string, args ...string) {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	require.NoError(t, err, "%s %q:\n%s", name, args, out)
}

// Table returns the device's table as dmsetup prints it.
func (v *Volume) Table(t testing.TB) string {
	t.Helper()
	return strings.TrimSpace(Run(t, "dmsetup", "table", v.Name))
}

// Load gives the device another table.
func (v *Volume) Load(t testing.TB, table string) {
	t.Helper()
	Run(t, "dmsetup", "load", v.Name, "--table", table)
	Run(t, "dmsetup", "resume", "--noudevsync", "--noflush", "--nolockfs", v.Name)
}
