package record

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func gapOf(from, to int, ongoing bool) Gap {
	second := func(n int) time.Time { return at().Add(time.Duration(n) * time.Second) }
	return Gap{ID: "db/pg-0/postgres", Reason: GapSampled, Since: second(from), Until: second(to), Ongoing: ongoing}
}

func TestGapRecord(t *testing.T) {
	var out bytes.Buffer
	r := open(t, &out)
	changes, cancel := r.Subscribe("", []string{KindDDL})
	defer cancel()
	slowOnes, cancel := r.Subscribe("", []string{KindSlow, KindFailed})
	defer cancel()
	r.Gap(gapOf(0, 10, false))
	drain(t, r)
	require.JSONEq(t, `{"time":"2026-03-01T12:00:10Z","node":"node-a","namespace":"db","pod":"pg-0",
		"instance":"db/pg-0/postgres","engine":"postgresql","kind":"gap","since":"2026-03-01T12:00:00Z",
		"reason":"sampled","durationSeconds":10}`, out.String())
	require.Len(t, changes.C, 1, "a subscriber to an audit class learns of its gaps")
	require.Empty(t, slowOnes.C)
}

func TestOngoingGaps(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*Recorder)
		want []string
	}{
		"it ends":            {func(r *Recorder) { r.Gap(gapOf(0, 131, false)) }, []string{"0-131 false"}},
		"it is ended":        {func(r *Recorder) { r.EndGap("db/pg-0/postgres") }, []string{"0-130 false"}},
		"its instance goes":  {func(r *Recorder) { r.Watch(nil) }, []string{"0-130 false"}},
		"the recorder stops": {func(*Recorder) {}, []string{"0-130 true"}},
		"another one begins": {func(r *Recorder) { r.Gap(gapOf(135, 140, true)) }, []string{"0-130 false", "135-140 true"}},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			r := open(t, &out)
			for second := 5; second <= 130; second += 5 {
				r.Gap(gapOf(0, second, true))
			}

			c.then(r)
			drain(t, r)
			var got []string
			for _, rec := range records(t, &out) {
				got = append(got, fmt.Sprintf("%v-%v %v", rec.Since.Sub(at()).Seconds(), rec.Time.Sub(at()).Seconds(), rec.Ongoing))
			}
			require.Equal(t, append([]string{"0-60 true", "0-120 true"}, c.want...), got)
		})
	}
}
