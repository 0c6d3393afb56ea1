package isolation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/compat"
)

// Unlike the fixture of TestCompatStateFile, this one has every field, including those of egress limits.
func TestCompatEveryStateField(t *testing.T) {
	const name = "filled-" + StateFile
	compat.Fixture(t, name, func(t *testing.T, dir string) {
		f := onFakeNode(t, t.TempDir())
		l := ledger{host: f.host, saved: *compat.Filled[saved]()}
		l.BootID = f.host.BootID()
		require.NoError(t, l.save())
		compat.Write(t, dir, name, compat.Read(t, f.host.StateDir(), StateFile))
	}, func(t *testing.T, dir string) {
		stored := compat.Read(t, dir, name)
		l := ledger{host: onFakeNode(t, t.TempDir()).host}
		compat.Write(t, l.host.StateDir(), StateFile, stored)
		require.NoError(t, l.load())
		compat.Whole(t, stored, l.saved)
	})
}
