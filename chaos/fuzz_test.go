package chaos

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// FuzzPlan gives one parameter of one kind any value. What is taken becomes changes that
// survive the journal.
func FuzzPlan(f *testing.F) {
	for _, k := range Kinds() {
		f.Add(k.Name, "", "", int64(time.Minute))
		for _, p := range k.Params {
			f.Add(k.Name, p.Name, p.Example, int64(time.Second))
		}
	}

	f.Fuzz(func(t *testing.T, kind, name, value string, duration int64) {
		k, err := Find(kind)
		if err != nil {
			return
		}

		s := example(k)
		s.Duration = time.Duration(duration)
		if name != "" {
			s.Params[name] = value
		}

		changes, err := Plan(s, fixtures()["unlimited"], nil, able(), now)
		if err != nil {
			return
		}

		require.NotEmpty(t, changes)
		b, err := json.Marshal(changes)
		require.NoError(t, err)
		var again []change.Change
		require.NoError(t, json.Unmarshal(b, &again))
		for i, c := range changes {
			require.Equal(t, c.String(), again[i].String())
		}
	})
}
