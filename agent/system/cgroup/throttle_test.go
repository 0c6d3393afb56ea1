package cgroup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
)

func TestWhatFaultsLower(t *testing.T) {
	t.Run("on version 2", func(t *testing.T) {
		tr := tree2()
		for file, content := range map[string]string{
			"pod/cpu.max":         "150000 100000\n",
			"pod/db/cpu.max":      "100000 50000\n",
			"pod/db/pids.max":     "max\n",
			"pod/db/pids.current": "17\n",
			"pod/db/io.max":       "",
		} {
			tr[file] = content
		}

		root := tr.make(t, t.TempDir())
		g := open(t, root, 2)
		file, period, has, err := g.CPUControl()
		require.NoError(t, err)
		require.Equal(t, filepath.Join(root, "pod/db/cpu.max"), file.Path)
		require.EqualValues(t, 50_000, period)
		require.EqualValues(t, 1500, has, "the pod's limit is below the container's 2000m and the node's 8 CPUs")
		file, limit, used, err := g.HighControl()
		require.NoError(t, err)
		require.Equal(t, "memory.high", filepath.Base(file.Path))
		require.Zero(t, limit)
		require.EqualValues(t, 1<<30, used)
		_, limit, used, err = g.ThreadControl()
		require.NoError(t, err)
		require.Zero(t, limit)
		require.EqualValues(t, 17, used)
		files, err := g.DiskControls()
		require.NoError(t, err)
		require.Len(t, files, 4)
		require.Equal(t, filepath.Join(root, "pod/db/io.max"), files["wbps"].Path)
		require.Equal(t, tr, snapshot(t, root), "nothing is written")
	})
	t.Run("without a limit all CPUs count", func(t *testing.T) {
		g := open(t, tree2().make(t, t.TempDir()), 2)
		_, _, has, err := g.CPUControl()
		require.NoError(t, err)
		require.EqualValues(t, 8000, has)
	})
	t.Run("a controller that is off says so", func(t *testing.T) {
		g := open(t, tree2().make(t, t.TempDir()), 2)
		_, _, _, err := g.ThreadControl()
		require.ErrorContains(t, err, "the pids controller is not enabled")
		_, err = g.DiskControls()
		require.ErrorContains(t, err, "the io controller is not enabled")
	})
	t.Run("on version 1", func(t *testing.T) {
		tr := tree1()
		for file, content := range map[string]string{
			"pids/pod/db/pids.max":                          "100\n",
			"pids/pod/db/pids.current":                      "17\n",
			"pids/pod/db/cgroup.procs":                      "100\n",
			"blkio/pod/db/cgroup.procs":                     "100\n",
			"blkio/pod/db/blkio.throttle.read_bps_device":   "",
			"blkio/pod/db/blkio.throttle.write_bps_device":  "",
			"blkio/pod/db/blkio.throttle.read_iops_device":  "",
			"blkio/pod/db/blkio.throttle.write_iops_device": "",
		} {
			tr[file] = content
		}

		root := tr.make(t, t.TempDir())
		f, err := New(root)
		require.NoError(t, err)
		paths := map[string]string{}
		for _, c := range []string{"cpu", "cpuset", "memory", "pids", "blkio"} {
			paths[c] = "/pod/db"
		}

		g, err := f.Open(paths)
		require.NoError(t, err)
		file, _, has, err := g.CPUControl()
		require.NoError(t, err)
		require.Equal(t, filepath.Join(root, "cpu/pod/db/cpu.cfs_quota_us"), file.Path)
		require.EqualValues(t, 8000, has)
		_, limit, used, err := g.ThreadControl()
		require.NoError(t, err)
		require.EqualValues(t, []int64{100, 17}, []int64{limit, used})
		_, _, _, err = g.HighControl()
		require.ErrorContains(t, err, "memory.high")
		files, err := g.DiskControls()
		require.NoError(t, err)
		require.Equal(t, filepath.Join(root, "blkio/pod/db/blkio.throttle.write_iops_device"), files["wiops"].Path)
	})
}

func TestALimitOfOneDeviceLeavesTheOthers(t *testing.T) {
	const before = "8:16 rbps=max wbps=max riops=5 wiops=max\n8:0 rbps=1048576 wbps=max riops=max wiops=70\n"
	for like, want := range map[string]string{
		"8:0 riops=100 wiops=100": "8:0 riops=max wiops=70",
		"8:0 wbps=1":              "8:0 wbps=max",
		"8:32 rbps=1 riops=2":     "8:32 rbps=max riops=max",
		"8:1 wiops=1":             "8:1 wiops=max",
	} {
		require.Equal(t, want, partOfIOMax(before, like))
		require.NoError(t, checkIOMax(like))
		require.NoError(t, checkIOMax(want), "what was there can be written back")
	}

	for like, want := range map[string]string{"8:0 5": "8:0 1048576", "8:16 5": "8:16 0"} {
		require.Equal(t, want, partOfThrottle("8:0 1048576\n", like))
		require.NoError(t, checkThrottle(want))
	}

	for _, bad := range []string{
		"", "8:0", "8:0 wiops", "8:0 wiops=0", "8:0 wiops=-1", "8:0 idle=1", "sda wiops=1", "8:0\nwiops=1 x", "8 wiops=1",
	} {
		require.Error(t, checkIOMax(bad), "%q", bad)
		require.Error(t, checkThrottle(bad), "%q", bad)
	}
}

// TestAYieldingUndo tells what a fault wrote from what others have written since.
func TestAYieldingUndo(t *testing.T) {
	for name, c := range map[string]struct{ now, want string }{
		"still the fault's":         {"50000 100000", "max 100000"},
		"already as before":         {"max 100000", "max 100000"},
		"another limit since":       {"200000 100000", "200000 100000"},
		"another period since":      {"50000 200000", "50000 200000"},
		"a value that nobody reads": {"odd", "odd"},
	} {
		t.Run(name, func(t *testing.T) {
			root := tree2().make(t, t.TempDir())
			f := changeOf(t, root, "cpu.max", "50000 100000")
			h := Files{Yield: true, Write: fakecgroup.Write}
			require.NoError(t, h.Prepare(&f))
			require.NoError(t, h.Apply(f))
			require.NoError(t, os.WriteFile(f.File.Path, []byte(c.now+"\n"), 0o644))
			for range 2 {
				require.NoError(t, h.Revert(f))
				now, err := Read(*f.File)
				require.NoError(t, err)
				require.Equal(t, c.want, now)
			}
		})
	}

	for name, c := range map[string]struct{ since, want string }{
		"nothing":                {"8:16 riops=5", "rbps=70 wbps=max riops=max wiops=9"},
		"one of its limits":      {"8:0 wiops=500", "rbps=70 wbps=max riops=max wiops=500"},
		"all of its limits":      {"8:0 wiops=500 riops=max", "rbps=70 wbps=max riops=max wiops=500"},
		"a limit it did not set": {"8:0 rbps=50", "rbps=50 wbps=max riops=max wiops=9"},
	} {
		t.Run("of a disk, where somebody has changed "+name, func(t *testing.T) {
			root := tree2().make(t, t.TempDir())
			f := changeOf(t, root, "io.max", "8:0 riops=100 wiops=100")
			require.NoError(t, os.WriteFile(f.File.Path, []byte("8:0 rbps=70 wbps=max riops=max wiops=9\n"), 0o644))
			h := Files{Yield: true, Write: fakecgroup.Write}
			require.NoError(t, h.Prepare(&f))
			require.NoError(t, h.Apply(f))
			other := f
			other.File = &change.FileChange{Path: f.File.Path, CgroupID: f.File.CgroupID, New: c.since}
			require.NoError(t, h.Apply(other))
			for range 2 {
				require.NoError(t, h.Revert(f))
				b, err := os.ReadFile(f.File.Path)
				require.NoError(t, err)
				require.Contains(t, string(b), "8:0 "+c.want+"\n")
			}
		})
	}

	t.Run("a resize takes back whatever is there", func(t *testing.T) {
		root := tree2().make(t, t.TempDir())
		f := changeOf(t, root, "cpu.max", "50000 100000")
		h := Files{Write: fakecgroup.Write}
		require.NoError(t, h.Prepare(&f))
		require.NoError(t, os.WriteFile(f.File.Path, []byte("1000 100000\n"), 0o644))
		require.NoError(t, h.Revert(f))
		now, err := Read(*f.File)
		require.NoError(t, err)
		require.Equal(t, "max 100000", now)
	})
	t.Run("a cgroup that is gone holds nothing", func(t *testing.T) {
		root := tree2().make(t, t.TempDir())
		f := changeOf(t, root, "cpu.max", "50000 100000")
		h := Files{Yield: true, Write: fakecgroup.Write}
		require.NoError(t, h.Prepare(&f))
		require.NoError(t, os.RemoveAll(filepath.Join(root, "pod/db")))
		require.NoError(t, h.Revert(f))
		_, err := Read(*f.File)
		require.ErrorIs(t, err, ErrGone)
	})
}

func TestAPlanWhoseFileWasWrittenSinceIsNotCarriedOut(t *testing.T) {
	root := tree2().make(t, t.TempDir())
	f := changeOf(t, root, "cpu.max", "50000 100000")
	require.NoError(t, Files{}.Prepare(&f))
	require.NoError(t, Files{}.Prepare(&f), "nobody has")
	require.NoError(t, os.WriteFile(f.File.Path, []byte("200000 100000\n"), 0o644))
	require.ErrorContains(t, Files{}.Prepare(&f), `was "max 100000" at planning time`)
}

func TestThrottleCounters(t *testing.T) {
	dir := t.TempDir()
	for file, content := range map[string]string{
		"cpu.stat": "usage_usec 5\nnr_periods 3\nnr_throttled 2\n", "memory.events": "low 0\nhigh 7\nmax 0\n", "pids.events": "max 4\n",
		"io.stat":                    "8:16 rbytes=1 wbytes=1 rios=50 wios=60 dbytes=0 dios=0\n8:0 rbytes=1 wbytes=1 rios=5 wios=6 dbytes=0 dios=0\n",
		"blkio.throttle.io_serviced": "8:0 Read 3\n8:0 Write 9\n8:0 Total 12\nTotal 12\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(content), 0o644))
	}

	for _, c := range []struct {
		file, limit string
		want        uint64
	}{
		{"cpu.max", "50000 100000", 2}, {"cpu.cfs_quota_us", "50000", 2}, {"memory.high", "4096", 7}, {"pids.max", "5", 4},
		{"io.max", "8:0 riops=5", 5}, {"io.max", "8:0 wbps=5", 6}, {"io.max", "8:0 rbps=5 wiops=4", 11}, {"io.max", "8:32 riops=5", 0},
		{"blkio.throttle.read_bps_device", "8:0 5", 3}, {"blkio.throttle.write_iops_device", "8:0 5", 9}, {"cpuset.cpus", "0", 0},
	} {
		held, err := Held(change.FileChange{Path: filepath.Join(dir, c.file), New: c.limit})
		require.NoError(t, err, c.file)
		var sum uint64
		for _, n := range held {
			sum += n
		}
		require.Equal(t, c.want, sum, "%s of %q", c.file, c.limit)
	}

	_, err := Held(change.FileChange{Path: filepath.Join(dir, "gone/pids.max")})
	require.ErrorIs(t, err, ErrGone)
}
