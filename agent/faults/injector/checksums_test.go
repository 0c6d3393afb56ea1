package injector

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestChecksumsOfPagesAreReadFromTheControlFile(t *testing.T) {
	damaged := fakenode.PGControl(1300, 288, 36, 1)
	damaged[40]++
	for name, c := range map[string]struct {
		control []byte
		want    string
	}{
		"PostgreSQL 15":            {fakenode.PGControl(1300, 288, 36, 1), ""},
		"PostgreSQL 18":            {fakenode.PGControl(1800, 296, 40, 1), ""},
		"PostgreSQL 15 without":    {fakenode.PGControl(1300, 288, 36, 0), "data checksums are disabled"},
		"PostgreSQL 18 without":    {fakenode.PGControl(1800, 296, 40, 0), "data checksums are disabled"},
		"checksums not heard of":   {fakenode.PGControl(1300, 288, 36, 2), "version 2 is unknown"},
		"a release not heard of":   {fakenode.PGControl(2600, 288, 36, 1), "pg_control version 2600"},
		"a file that is incorrect": {damaged, "being written or is corrupted"},
		"half a file":              {fakenode.PGControl(1300, 288, 36, 1)[:200], "read pg_control"},
	} {
		t.Run(name, func(t *testing.T) {
			proc := t.TempDir()
			data := filepath.Join(proc, "42/root/data")
			require.NoError(t, os.MkdirAll(filepath.Join(data, "global"), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(data, "global/pg_control"), c.control, 0o600))
			a := &testAgent{inspector: &Inspector{host: host.New(host.Config{ProcRoot: proc})}}
			err := a.inspector.checksums(&state.Instance{Engine: state.PostgreSQL, MainPID: 42, DataDir: "/data"})
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}

			require.NoError(t, a.inspector.checksums(&state.Instance{Engine: state.MariaDB, MainPID: 43, DataDir: "/data"}),
				"its pages always have them")
		})
	}
}

func TestPreviousServersChecksumSettingIsIgnored(t *testing.T) {
	kind, err := chaos.Find("disk-corruption")
	require.NoError(t, err)
	require.NoError(t, checksumResult{pid: 42}.of(kind, &state.Instance{MainPID: 42}))
	require.ErrorContains(t, checksumResult{pid: 42}.of(kind, &state.Instance{MainPID: 43}), "has just started")
	require.ErrorContains(t, checksumResult{}.of(kind, &state.Instance{MainPID: 43}), "has just started")
}
