package profile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatProfiles(t *testing.T) {
	// One week of samples, in which each resource has its own level and the load rises through the day.
	want := &entry{seen: contract.Time, followed: contract.Time.Add(-time.Hour)}
	for minute := range Hours * 60 {
		var values [ResourceCount]float64
		for r := range values {
			values[r] = float64(1000 * (r + 1) * (minute/60%24 + 1))
		}
		want.add(contract.Time.Add(time.Duration(minute-Hours*60)*time.Minute), &values)
	}

	contract.Fixture(t, "profiles", func(t *testing.T, dir string) {
		data, err := (&Book{entries: map[string]*entry{"db/orders-0": want}}).Encode()
		require.NoError(t, err)
		contract.Write(t, dir, "profiles", data)
	}, func(t *testing.T, dir string) {
		book, err := Decode(contract.Read(t, dir, "profiles"))
		require.NoError(t, err)
		p, err := book.Profile("db/orders-0")
		require.NoError(t, err)
		require.Equal(t, 168, p.Known(CPU))
		got := book.entries["db/orders-0"]
		require.Equal(t, want.week, got.week)
		require.Equal(t, want.seen, got.seen.UTC())
		require.Equal(t, want.followed, got.followed.UTC())
	})
}
