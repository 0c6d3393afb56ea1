package record

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTraceAndTimeSplitDependOnTheKind(t *testing.T) {
	const (
		traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		common      = `"time":"2026-01-02T03:04:05Z","node":"n","instance":"a","engine":"postgresql","class":"read",` +
			`"operation":"select","durationSeconds":21,"abandoned":true`
		trace = `,"traceparent":"` + traceparent + `"`
		split = `,"cpuSeconds":1,"runQueueSeconds":2,"diskSeconds":3,"clientSeconds":4,"asleepSeconds":5,` +
			`"queuedSeconds":7,"unattributedSeconds":6,"diskReadBytes":8192`
	)
	for name, c := range map[string]struct {
		slow, failed bool
		want         string
	}{
		"slow":            {true, false, `"kind":"slow"` + trace + split},
		"failed":          {false, true, `"kind":"failed"` + trace},
		"slow and failed": {true, true, `"kind":"failed"` + trace + split},
		"audited":         {false, false, `"kind":"read"`},
	} {
		t.Run(name, func(t *testing.T) {
			r := New("n", nil)
			r.Watch(map[string]Origin{"a": {Engine: "postgresql"}})
			s, cancel := r.Subscribe("", nil)
			defer cancel()
			r.Statement(&Statement{
				ID: "a", Slow: c.slow, Failed: c.failed, Audited: true, Operation: "select", Abandoned: true,
				Ended: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Duration: 21 * time.Second, Traceparent: traceparent,
				Time: state.TimeSplit{
					CPU: time.Second, RunQueue: 2 * time.Second, Disk: 3 * time.Second, Client: 4 * time.Second,
					Asleep: 5 * time.Second, Unattributed: 6 * time.Second, DiskReadBytes: 8192, Queued: 7 * time.Second,
				},
			})
			line, err := json.Marshal((<-s.C).Record)
			require.NoError(t, err)
			require.JSONEq(t, "{"+common+","+c.want+"}", string(line))
		})
	}
}
