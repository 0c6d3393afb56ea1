package record

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// Log pipelines read the records, so the agent must go on writing every field, and append to the old file.
func TestCompatRecords(t *testing.T) {
	const name = "records.jsonl"
	write := func(t *testing.T, dir string, records ...Record) {
		path, err := filepath.Abs(filepath.Join(dir, name))
		require.NoError(t, err)
		sink, err := Open(path, nil)
		require.NoError(t, err)
		r := New("node-1", sink)
		for _, rec := range records {
			r.write(&rec)
		}
		require.NoError(t, sink.Close())
	}
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		for _, kind := range Kinds() {
			rec := contract.Filled[Record]()
			rec.Kind = kind
			write(t, dir, *rec)
		}
	}, func(t *testing.T, dir string) {
		stored := contract.Read(t, dir, name)
		for line := range bytes.Lines(stored) {
			var rec Record
			require.NoError(t, json.Unmarshal(line, &rec))
			require.Contains(t, Kinds(), rec.Kind)
			require.Equal(t, contract.Time, rec.Time)
			before := contract.Read(t, dir, name)
			write(t, dir, rec)
			appended, kept := bytes.CutPrefix(contract.Read(t, dir, name), before)
			require.True(t, kept)
			contract.Whole(t, line, json.RawMessage(appended))
		}
	})
}
