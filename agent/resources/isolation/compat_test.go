package isolation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// Unlike the fixture of TestCompatStateFile, this one has every field, including those of egress limits.
func TestCompatEveryStateField(t *testing.T) {
	const name = "filled-" + StateFile
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		f := onFakeNode(t, t.TempDir())
		l := ledger{host: f.host, saved: *contract.Filled[saved]()}
		l.BootID = f.host.BootID()
		require.NoError(t, l.save())
		contract.Write(t, dir, name, contract.Read(t, f.host.StateDir(), StateFile))
	}, func(t *testing.T, dir string) {
		stored := contract.Read(t, dir, name)
		l := ledger{host: onFakeNode(t, t.TempDir()).host}
		contract.Write(t, l.host.StateDir(), StateFile, stored)
		require.NoError(t, l.load())
		contract.Whole(t, stored, l.saved)
	})
}
