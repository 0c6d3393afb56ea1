package profile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// dayZero is the start of day 20,000.
var dayZero = time.Unix(20000*secondsPerDay, 0)

func withVolume(id string, at time.Time, device uint64, used, own int64) state.InstanceStatus {
	data := state.Directory{
		Name:      "data",
		Device:    device,
		SizeBytes: 1000,
		UsedBytes: used,
		Contents: &state.Contents{
			Time:  at,
			Bytes: own,
		},
	}

	log := data
	log.Name = "log"

	var in state.InstanceStatus
	in.ID = id
	in.Usage = &state.Usage{Survey: &state.Survey{Directories: []state.Directory{data, log}}}

	return in
}

func TestDaysKeepThePeaksOfAWeekWithoutFaults(t *testing.T) {
	book := NewBook()

	var cpu time.Duration
	for minute := range 10 * 24 * 60 {
		snapshot := &state.Snapshot{Time: dayZero.Add(time.Duration(minute) * time.Minute)}
		day := int64(minute / (24 * 60))
		hour := minute / 60 % 24
		used := 100 + day

		cpu += 6 * time.Second
		if hour == 14 {
			cpu += time.Duration(day) * time.Minute
		}

		if hour == 3 {
			used = 1000
			snapshot.Faults = []state.Fault{{Instance: "db"}}
		}

		in := withVolume("db", snapshot.Time, 1, used, used)
		in.Resources.CPUUsage = cpu
		in.Resources.MemoryInUseBytes = 1<<20 + int64(hour)
		snapshot.Instances = []state.InstanceStatus{in}
		book.Add(snapshot)
	}

	days := book.Usage("db").Days
	require.Len(t, days, keptDays)

	for i, day := range days {
		require.EqualValues(t, 20002+i, day.Number)
		require.InDelta(t, 100+1000*(2+i), day.CPUMillicores, 1)
		require.EqualValues(t, 1<<20+23, day.MemoryBytes)
		require.Equal(t, map[string]int64{"data": int64(102 + i)}, day.VolumeBytes)
	}
}

func TestOnlyOwnFilesCountInASharedFileSystem(t *testing.T) {
	book := NewBook()

	for minute := range 2 {
		at := dayZero.Add(time.Duration(minute) * time.Minute)
		book.Add(&state.Snapshot{
			Time: at,
			Instances: []state.InstanceStatus{
				withVolume("alone", at, 1, 500, 400),
				withVolume("on the root disk", at, 2, 500, 20),
				withVolume("larger", at, 3, 500, 300),
				withVolume("smaller", at, 3, 500, 200),
			},
		})
	}

	for id, want := range map[string]int64{"alone": 500, "on the root disk": 20, "larger": 300, "smaller": 200} {
		require.Equal(t, want, book.Usage(id).Days[0].VolumeBytes["data"], id)
	}
}

func TestLoadTypeFollowsTheStatements(t *testing.T) {
	cases := map[LoadType]map[string]uint64{
		LoadIdle:          {"select": 6, "ping": 600},
		LoadReadHeavy:     {"select": 900, "update": 100},
		LoadMixed:         {"select": 700, "insert": 300},
		LoadWriteHeavy:    {"read": 200, "write": 800},
		LoadTransactional: {"tls": 900, "select": 10},
		LoadAnalytical:    {"select": 10},
		"":                nil,
	}

	for want, perMinute := range cases {
		book := NewBook()

		duration := time.Millisecond
		if want == LoadAnalytical {
			duration = 5 * time.Second
		}

		for minute := range uint64(3) {
			var in state.InstanceStatus
			in.ID = "db"

			for name, count := range perMinute {
				in.Statements = &state.Statements{}
				in.Operations = append(in.Operations, state.Operation{
					Name:  name,
					Count: minute * count,
					Sum:   time.Duration(minute*count) * duration,
				})
			}

			book.Add(&state.Snapshot{
				Time:      dayZero.Add(time.Duration(minute) * time.Minute),
				Instances: []state.InstanceStatus{in},
			})
		}

		require.Equal(t, want, book.Usage("db").Load)
	}
}
