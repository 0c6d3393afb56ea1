package trendfile

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/autoscale"
	"github.com/mooring-dev/mooring/agent/resources/profile"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func newFile(dir string) File {
	return File{
		StateDir: dir,
		Book:     profile.NewBook(),
		Volumes:  &autoscale.Volumes{},
	}
}

// measure adds a minute of an instance that uses half a CPU, and 1 MiB more of its 660 MiB each minute.
func measure(f File, minute int64) *state.InstanceStatus {
	now := contract.Time.Truncate(24 * time.Hour).Add(time.Duration(minute) * time.Minute)

	in := state.InstanceStatus{}
	in.ID = "db"
	in.Declared = &state.Declared{}
	in.Resources.CPUUsage = time.Duration(minute) * 30 * time.Second
	in.Usage = &state.Usage{Survey: &state.Survey{
		Time: now,
		Directories: []state.Directory{{
			Name:           "data",
			SizeBytes:      660 << 20,
			UsedBytes:      minute << 20,
			AvailableBytes: (660 - minute) << 20,
		}},
	}}

	snapshot := &state.Snapshot{
		Time:      now,
		Instances: []state.InstanceStatus{in},
	}

	f.Book.Add(snapshot)
	f.Volumes.Add(snapshot)

	return &in
}

func TestCompatForecastsContinueAfterARestart(t *testing.T) {
	write := func(t *testing.T, dir string) {
		before := newFile(dir)
		for minute := range int64(58) {
			measure(before, minute)
		}

		require.NoError(t, before.Save())
	}

	load := func(t *testing.T, dir string) {
		after := newFile(dir)
		measure(after, 59) // the profiles have a file of their own
		require.NoError(t, after.Load())

		// The first ticks do not know the instance yet.
		after.Volumes.Add(&state.Snapshot{Time: contract.Time.Truncate(24 * time.Hour).Add(59 * time.Minute)})

		volume := after.Volumes.Of(measure(after, 60))[0]
		require.Equal(t, time.Hour, volume.Observed.AsDuration())
		require.InDelta(t, 10, volume.FullIn.AsDuration().Hours(), 0.01)
		require.EqualValues(t, 500, after.Book.Usage("db").Days[0].CPUMillicores)
	}

	dir := t.TempDir()
	write(t, dir)
	load(t, dir)

	contract.Fixture(t, Name, write, load)
}

func TestCorruptedFileIsSetAside(t *testing.T) {
	f := newFile(t.TempDir())
	require.NoError(t, f.Load(), "a missing file is no error")

	require.NoError(t, os.WriteFile(f.path(), []byte("garbage"), 0o600))
	require.ErrorContains(t, f.Load(), "the trend file is corrupted")
	require.NoFileExists(t, f.path())
}
