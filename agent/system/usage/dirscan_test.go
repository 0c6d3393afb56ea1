package usage

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// server makes a procfs with one process, whose data directory has so many files.
func server(t *testing.T, files int) (proc, data string) {
	proc = t.TempDir()
	data = filepath.Join(proc, "7/root/data")
	require.NoError(t, os.MkdirAll(data, 0o700))
	for i := range files {
		require.NoError(t, os.WriteFile(filepath.Join(data, strconv.Itoa(i)), nil, 0o600))
	}
	return proc, data
}

// ofDirectories surveys nothing but an instance's data directory, in which its log is, too.
func ofDirectories(proc string) *Surveyor {
	s := NewSurveyor(proc)
	s.collect = func(in *state.Instance, _ *surveyed) *state.Survey {
		return &state.Survey{Directories: []state.Directory{{Name: "data", Path: in.DataDir}, {Name: "log", Path: in.DataDir}}}
	}
	return s
}

// begin has instances surveyed until the first one's directory is looked through, and those of
// the others wait for their turn.
func begin(s *Surveyor, dirs Dirs, instances ...*state.Instance) {
	for _, pause := range []time.Duration{firstScanDelay, 0} {
		for _, in := range instances {
			s.Latest(in, dirs)
			synctest.Wait()
		}
		time.Sleep(pause)
	}
}

// taken is what the newest survey says once all that can be done at the moment was done.
func taken(s *Surveyor, in *state.Instance, dirs Dirs) *state.Contents {
	synctest.Wait()
	return s.Latest(in, dirs).Directories[1].Contents
}

// allocated is what these files take, by the system call that is not used for it.
func allocated(t *testing.T, names ...string) (bytes int64) {
	for _, name := range names {
		var st syscall.Stat_t
		require.NoError(t, syscall.Lstat(name, &st))
		bytes += st.Blocks * 512
	}
	return bytes
}

func TestDirectorySize(t *testing.T) {
	proc, data := server(t, 0)
	write := func(name string, size int) string {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		f, err := os.Create(name)
		require.NoError(t, err)
		_, err = f.Write(make([]byte, size))
		require.NoError(t, err)
		require.NoError(t, f.Sync()) // only then is it allocated
		require.NoError(t, f.Close())
		return name
	}
	table := write(filepath.Join(data, "base/1/table"), 1<<16)
	hole := write(filepath.Join(data, "base/hole"), 0)
	require.NoError(t, os.Truncate(hole, 1<<40))
	other := write(filepath.Join(proc, "7/root/other/file"), 1<<18)
	link := filepath.Join(data, "link")
	require.NoError(t, os.Symlink("/other", link))
	shared := filepath.Join(data, "shared")
	require.NoError(t, os.Link(other, shared))
	long := time.Unix(1e9, 0)
	require.NoError(t, os.Chtimes(data, long, time.Now()))

	process, err := os.Open(filepath.Join(proc, "7"))
	require.NoError(t, err)
	defer process.Close()
	w := &walk{process: process, slot: make(chan struct{}, 1), watchdog: time.NewTimer(time.Hour), resumed: time.Now()}
	w.slot <- struct{}{}
	require.NoError(t, w.run("/data"))
	want := allocated(t, data, filepath.Join(data, "base"), filepath.Join(data, "base/1"), table, hole, link) + allocated(t, shared)/2
	require.Equal(t, want, int64(w.bytes))
	require.InDelta(t, 6.5, w.inodes, 1e-9, "one has a name elsewhere")
	var st unix.Stat_t
	require.NoError(t, unix.Stat(data, &st))
	require.Equal(t, long.Unix(), st.Atim.Sec, "nobody sees that it was read")
	require.ErrorIs(t, w.run("/none"), os.ErrNotExist)
}

func TestDirectoriesAreLookedThroughSlowlyAndByTurns(t *testing.T) {
	proc, data := server(t, 1050)
	require.NoError(t, os.Mkdir(filepath.Join(proc, "7/root/small"), 0o700))
	synctest.Test(t, func(t *testing.T) {
		s := ofDirectories(proc)
		large := &state.Instance{ID: "a", MainPID: 7, DataDir: "/data"}
		small := &state.Instance{ID: "b", MainPID: 7, DataDir: "/small"}
		begin(s, nil, large, small)
		require.Nil(t, taken(s, small, nil))
		time.Sleep(minPause)
		require.Equal(t, int64(1), taken(s, small, nil).Inodes, "it does not wait for all of the large one")
		time.Sleep(time.Second - time.Millisecond)
		require.Nil(t, taken(s, large, nil), "a thousand names take a second")
		time.Sleep(time.Millisecond)
		first := taken(s, large, nil)
		require.Equal(t, int64(1051), first.Inodes)

		require.NoError(t, os.WriteFile(filepath.Join(data, "new"), nil, 0o600))
		again := func(after time.Duration) *state.Contents {
			time.Sleep(after)
			taken(s, large, nil) // begins a survey, and that a walk if it is time
			synctest.Wait()
			time.Sleep(2 * time.Second)
			return taken(s, large, nil)
		}
		require.Equal(t, first, again(scanInterval-time.Minute))
		require.Equal(t, int64(1052), again(time.Minute).Inodes)
	})
}

func TestAWalkGoesOnWhenADatabaseIsDropped(t *testing.T) {
	proc, database := server(t, entriesPerBatch+50)
	synctest.Test(t, func(t *testing.T) {
		s := ofDirectories(proc)
		in := &state.Instance{ID: "a", MainPID: 7, DataDir: "/"}
		begin(s, nil, in)
		require.NoError(t, os.RemoveAll(database)) // while the walk rests in it
		time.Sleep(3 * minPause)
		require.NotNil(t, taken(s, in, nil))
	})
}

func TestAWalkEndsWithItsServer(t *testing.T) {
	proc, _ := server(t, 1050)
	root := filepath.Join(proc, "7/root")
	elsewhere := filepath.Join(proc, "elsewhere")
	synctest.Test(t, func(t *testing.T) {
		s := ofDirectories(proc)
		in := &state.Instance{ID: "a", MainPID: 7, DataDir: "/data"}
		s.Latest(in, nil)
		synctest.Wait()
		require.Empty(t, s.scanSlot, "a server that starts is left alone")
		begin(s, nil, in)
		require.Len(t, s.scanSlot, 1)
		require.NoError(t, os.Rename(root, elsewhere))
		time.Sleep(2 * minPause)
		require.Nil(t, taken(s, in, nil))
		require.Empty(t, s.scanSlot)

		require.NoError(t, os.Rename(elsewhere, root))
		begin(s, nil, in)
		time.Sleep(2 * time.Second)
		require.NotNil(t, taken(s, in, nil))
	})
}

func TestAWalkWaitsWhileTheInstanceSuffers(t *testing.T) {
	proc, _ := server(t, 1050)
	group := t.TempDir()
	pressure := func(now, usual string) {
		line := "some avg10=" + now + " avg60=0.00 avg300=" + usual + " total=1\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0\n"
		require.NoError(t, os.WriteFile(filepath.Join(group, "io.pressure"), []byte(line), 0o600))
	}
	pressure("40.00", "15.00")
	synctest.Test(t, func(t *testing.T) {
		s := ofDirectories(proc)
		in := &state.Instance{ID: "a", MainPID: 7, DataDir: "/data"}
		dirs := Dirs{"": group}
		begin(s, dirs, in)
		time.Sleep(time.Minute)
		require.Nil(t, taken(s, in, dirs))
		synctest.Wait()
		pressure("40.00", "20.00")
		time.Sleep(2 * time.Second)
		require.NotNil(t, taken(s, in, dirs), "it has become usual")
	})
}

func TestAWalkThatHangsLosesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSurveyor("testdata/proc")
		began := time.Now()
		var err error
		go s.withScanSlot(func(turn *time.Timer) {
			time.Sleep(2 * scanTimeout) // in a system call
			err = (&walk{watchdog: turn}).pause()
		})
		synctest.Wait()
		for range 2 {
			s.withScanSlot(func(*time.Timer) { require.Equal(t, scanTimeout, time.Since(began)) })
		}

		time.Sleep(scanTimeout)
		synctest.Wait()
		require.ErrorContains(t, err, "no answer")
		require.Empty(t, s.scanSlot)
	})
}

func TestASharedDirectoryIsScannedOnce(t *testing.T) {
	proc, data := server(t, 150)
	synctest.Test(t, func(t *testing.T) {
		s := ofDirectories(proc)
		a := &state.Instance{ID: "a", MainPID: 7, DataDir: "/data"}
		b := &state.Instance{ID: "b", MainPID: 7, DataDir: "/data"}
		for range 3 {
			begin(s, nil, a, b)
			time.Sleep(time.Second)
		}
		require.Equal(t, int64(151), taken(s, b, nil).Inodes)
		require.Same(t, taken(s, a, nil), taken(s, b, nil))

		require.NoError(t, os.WriteFile(filepath.Join(data, "new"), nil, 0o600))
		s.Begin([]state.Instance{*b})
		for range 3 {
			begin(s, nil, b)
			time.Sleep(time.Second)
		}
		require.Equal(t, int64(152), taken(s, b, nil).Inodes, "the remaining instance takes over")
	})
}

func TestManyFilesAreScannedLessOften(t *testing.T) {
	s := NewSurveyor("")
	for files, pause := range map[int64]time.Duration{1000: scanInterval, 120_000: 20 * time.Minute, 1e7: time.Hour} {
		c := &contents{found: &state.Contents{Inodes: files}, walked: directoryID{1, 1}}
		s.kept["a"] = &surveyed{contents: map[string]*contents{"/data": c}}
		require.Equal(t, pause, s.scanPause())
	}
}
