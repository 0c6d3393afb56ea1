package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAProbeThatIsSwitchedOffHasNotFailed(t *testing.T) {
	mo := &Monitor{probe: NewProbe(), records: &Records{}}
	require.Error(t, mo.Report(&state.Snapshot{}))
	mo.probe.Open(t.Context(), "off")
	require.NoError(t, mo.Report(&state.Snapshot{}))
}
