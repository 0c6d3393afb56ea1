package autoscale

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestVolumesAreForecastWithoutAutoscalingAndIgnoreFaults(t *testing.T) {
	var v Volumes
	snap := &state.Snapshot{Time: time.Unix(1e9, 0), Instances: make([]state.InstanceStatus, 1)}
	in := &snap.Instances[0]
	in.ID = "db"
	in.Declared = &state.Declared{}
	for minute := range int64(61) {
		used := minute << 20
		snap.Time = snap.Time.Add(time.Minute)
		in.Interval.Disturbance = 0
		if minute == 50 {
			used = 660 << 20
			in.Interval.Disturbance = state.DisturbedByFault
		}
		in.Usage = &state.Usage{Survey: &state.Survey{Time: snap.Time, Directories: []state.Directory{
			{Name: "data", SizeBytes: 1 << 30, AvailableBytes: 1 << 30},
			{Name: "log", SizeBytes: 660 << 20, UsedBytes: used, AvailableBytes: 660<<20 - used},
		}}}
		v.Add(snap)
	}
	got := v.Of(in)
	require.Nil(t, got[0].FullIn)
	require.Equal(t, time.Hour, got[1].Observed.AsDuration())
	require.InDelta(t, 10, got[1].FullIn.AsDuration().Hours(), 0.01)

	snap.Time = snap.Time.Add(time.Hour)
	v.Add(snap)
	require.Empty(t, v.Of(in), "an old survey is not reported")
	in.Usage.Survey.Time = snap.Time
	v.Add(snap)
	require.Equal(t, 2*time.Hour, v.Of(in)[0].Observed.AsDuration())
}

func TestVolumeDemandCountsInodes(t *testing.T) {
	for _, c := range []struct{ inodes, free, wanted int64 }{{0, 0, 0}, {1000, 500, 0}, {1000, 50, 15 << 30}} {
		snap := &state.Snapshot{Time: time.Unix(1e9, 0), Instances: make([]state.InstanceStatus, 1)}
		in := &snap.Instances[0]
		in.Declared = &state.Declared{}
		in.Autoscale = &state.Autoscale{}
		in.Usage = &state.Usage{Survey: &state.Survey{Time: snap.Time, Directories: []state.Directory{
			{Name: "data", SizeBytes: 10 << 30, AvailableBytes: 6 << 30, Inodes: c.inodes, FreeInodes: c.free},
		}}}
		new(Volumes).Add(snap)
		require.Equal(t, c.wanted, in.Autoscale.Volume.Wanted)
		require.EqualValues(t, 10<<30, in.Autoscale.VolumeBytes)
	}
}

func TestTheSnapshotHasTheForecastOfAnInstanceWithoutAPolicy(t *testing.T) {
	const size = 10000 << 20

	var v Volumes
	var in *state.InstanceStatus
	start := time.Unix(1e9, 0)
	for minute := range int64(241) {
		stepped := int64(4000 << 20)
		if minute >= 120 {
			stepped = 6500 << 20
		}
		growing := (8800 + minute) << 20

		snap := &state.Snapshot{Time: start.Add(time.Duration(minute) * time.Minute), Instances: make([]state.InstanceStatus, 1)}
		in = &snap.Instances[0]
		in.Usage = &state.Usage{Survey: &state.Survey{Time: snap.Time, Directories: []state.Directory{
			{Name: "data", SizeBytes: size, UsedBytes: stepped, AvailableBytes: size - stepped},
			{Name: "log", SizeBytes: size, UsedBytes: growing, AvailableBytes: size - growing},
		}}}
		v.Add(snap)
	}

	require.NotContains(t, in.FullAt, "data", "one step is no trend")
	require.WithinDuration(t, start.Add(20*time.Hour), in.FullAt["log"], time.Minute)
}
