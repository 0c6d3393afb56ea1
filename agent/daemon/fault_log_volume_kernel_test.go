//go:build kernel

package daemon

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestALogOnAVolumeOfItsOwnIsFull(t *testing.T) {
	a, in := tangible(t)
	log := t.TempDir()
	require.NoError(t, unix.Mount("tmpfs", log, "tmpfs", 0, "size=1m"))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(log, unix.MNT_DETACH)) })
	require.NoError(t, os.Symlink(log, filepath.Join(in.DataDir, "pg_wal")))
	// write makes a file as a process of the instance.
	write := func(dir string) error {
		group, err := os.Open("/sys/fs/cgroup" + in.Cgroup.Path)
		require.NoError(t, err)
		defer group.Close()
		cmd := exec.Command("sh", "-c", "echo 1 > "+filepath.Join(dir, "segment"))
		cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(group.Fd())}
		return cmd.Run()
	}
	require.NoError(t, write(log))
	_, _, err := a.StartFault(t.Context(), chaos.Spec{
		UID:      "full",
		Kind:     "disk-full",
		Instance: "orders",
		Duration: time.Minute,
		Params:   map[string]string{"path": "pg_wal"},
	}, injector.Options{})
	require.NoError(t, err)
	require.Error(t, write(log))
	require.NoError(t, write(in.DataDir), "the data has room")
	require.NoError(t, os.WriteFile(filepath.Join(log, "other"), []byte("1"), 0o600), "others can write there")
	_, err = a.StopFault("full")
	require.NoError(t, err)
	require.NoError(t, write(log))
}

func TestFaultsOfTheVolumeOfALog(t *testing.T) {
	data := dbserver.NewVolume(t, "data")
	log := dbserver.NewVolume(t, "log")
	require.NoError(t, os.WriteFile("/sys/fs/cgroup/cgroup.subtree_control", []byte("+io"), 0))
	a, in := tangible(t)
	in.DataDir = data.Mount
	in.DataDevice = state.Device{Major: data.Major, Minor: data.Minor}
	in.Declared = &state.Declared{
		Directories: [state.MaxDirectories]state.NamedPath{
			{Name: "log", Path: log.Mount}, {Name: "gone", Path: "/nowhere"}, {Name: "part", Path: log.Mount + "/lost+found"},
		},
	}
	for _, name := range []string{"disk-delay", "disk-throttle", "load"} {
		a.capabilities = append(a.capabilities, state.Capability{Name: name, OK: true})
	}
	a.tick(t.Context())

	// shown is all that these faults change of a volume.
	shown := func(v *dbserver.Volume) string {
		limits, err := os.ReadFile("/sys/fs/cgroup" + in.Cgroup.Path + "/io.max")
		require.NoError(t, err)
		var st unix.Statfs_t
		require.NoError(t, unix.Statfs(v.Mount, &st))
		return fmt.Sprintf("%s, limited %t, full %t", v.Table(t), strings.Contains(string(limits), fmt.Sprintf("%d:%d ", v.Major, v.Minor)),
			st.Bavail < 16)
	}
	dataWas := shown(data)
	logWas := shown(log)
	faults := []string{"disk-delay delay=20ms", "disk-throttle", "disk-fill"}
	for i, text := range faults {
		uid := strconv.Itoa(i)
		require.NoError(t, a.breakAs(t, uid, text+" directory=log"))
		require.Eventually(t, func() bool { return shown(log) != logWas }, 45*time.Second, 50*time.Millisecond, text)
		require.Equal(t, dataWas, shown(data), text)
		ended, err := a.StopFault(uid)
		require.NoError(t, err)
		require.True(t, ended.Verified, "%s: %s %v", text, ended.Err, ended.Residue)
		require.Equal(t, logWas, shown(log), text)
	}

	require.ErrorContains(t, a.breakAs(t, "gone", "disk-fill directory=gone"), `inspect the volume of "/nowhere"`)
	require.ErrorContains(t, a.breakAs(t, "part", "disk-fill directory=part"), "which is not the mount point")

	found := &a.sources.instances.(*fixture).Result
	found.Instances = append(found.Instances, inhabitedBy(t, "/mooring-beside-log", "other-0", "", ""))
	found.Instances[1].Declared = nil
	a.discovery.Invalidate()
	a.tick(t.Context())
	for _, text := range faults {
		require.ErrorContains(t, a.breakAs(t, "shared", text+" directory=log"),
			`also contains possible data of instance "bank/other-0/db" in`)
	}
}

func TestVolumesOfALogThatAreRefused(t *testing.T) {
	data := dbserver.NewVolume(t, "data")
	log := dbserver.NewVolume(t, "log")
	require.NoError(t, os.WriteFile("/sys/fs/cgroup/cgroup.subtree_control", []byte("+io"), 0))
	link := filepath.Join(data.Mount, "pg_wal")
	require.NoError(t, os.Symlink(log.Mount, link))
	a, in := tangible(t)
	in.PodUID = "u1" // outside a pod a link is refused before, for not being where the volume is mounted
	in.DataDir = data.Mount
	in.DataDevice = state.Device{Major: data.Major, Minor: data.Minor}
	in.Declared = &state.Declared{
		Directories: [state.MaxDirectories]state.NamedPath{{Name: "log", Path: log.Mount}, {Name: "link", Path: link}},
	}
	a.capabilities = append(a.capabilities, state.Capability{Name: "disk-throttle", OK: true}, state.Capability{Name: "load", OK: true})
	a.tick(t.Context())
	require.ErrorContains(t, a.breakAs(t, "link", "disk-fill directory=link"), "contains a symbolic link")

	// Both volumes are made to look like partitions of one disk.
	a.Close()
	cfg := a.cfg
	source := a.sources.instances
	capabilities := a.capabilities
	cfg.SysRoot = t.TempDir()
	a, err := New(cfg, a.log)
	require.NoError(t, err)
	t.Cleanup(a.Close)
	a.discoverFrom(source)
	a.capabilities = capabilities
	a.tick(t.Context())
	disk := filepath.Join(a.cfg.SysRoot, "devices/sda")
	fakenode.Write(t, filepath.Join(disk, "dev"), "8:0\n")
	require.NoError(t, os.MkdirAll(filepath.Join(a.cfg.SysRoot, "dev/block"), 0o755))
	for _, v := range []*dbserver.Volume{data, log} {
		fakenode.Write(t, filepath.Join(disk, v.Name, "partition"), "1\n")
		require.NoError(t, os.Symlink(filepath.Join(disk, v.Name), fmt.Sprintf("%s/dev/block/%d:%d", a.cfg.SysRoot, v.Major, v.Minor)))
	}
	require.ErrorContains(t, a.breakAs(t, "beside", "disk-throttle directory=log"), "on another partition of the data disk")
}
