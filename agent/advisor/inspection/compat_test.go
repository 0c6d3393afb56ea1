package inspection

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatRecord(t *testing.T) {
	open := func(dir string) *instance {
		x := newInstance(&Config{StateDir: dir, Log: slog.Default()}, testID, time.Unix(2e9, 0).UTC())
		x.load()
		return x
	}
	contract.Fixture(t, "inspections", func(t *testing.T, dir string) {
		x := open(dir)
		x.record = *contract.Filled[record]()
		x.logins.recordLogin(state.Session{User: "app", Application: "shop", Client: "10.1.2.3:4"}, defaults, x.Watched)
		x.logins.recordInspection([]string{"app"}, x.Watched)
		x.Result.Checks[0].Result = agentpb.CheckFailed
		x.save()
	}, func(t *testing.T, dir string) {
		x := open(dir)
		require.Equal(t, agentpb.CheckFailed, x.Result.GetChecks()[0].GetResult())
		require.Equal(t, "shop", x.logins.export().Logins[0].Application)
		require.NotEmpty(t, x.Changes)
		require.NotEmpty(t, x.Indexes)
		require.NotEmpty(t, x.Settings)
	})
}

func TestCompatRecordsOfARealNode(t *testing.T) {
	dir := contract.Copy(t, "../../daemon/testdata/release-v0.8.0/cluster")
	stopped := time.Date(2027, time.January, 5, 17, 54, 22, 78878401, time.UTC)
	for _, id := range []string{"default/orders-0/main", "default/orders-1/main", "default/orders-2/main"} {
		x := newInstance(&Config{StateDir: dir, Log: slog.Default()}, id, stopped)
		x.load()
		require.NotEmpty(t, x.Result.GetChecks(), id)

		stored, err := os.ReadFile(x.path())
		require.NoError(t, err)

		loaded := x.record
		loaded.Access = x.logins.export()
		contract.Whole(t, stored, loaded)
	}
}
