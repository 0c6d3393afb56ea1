package resize

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatResizeFiles(t *testing.T) {
	contract.Fixture(t, "sizes.json", func(t *testing.T, dir string) {
		a := compatAgent(dir)
		contract.Fill(&a.sizes.all)
		a.sizes.all[0].MemoryBytes = new(int64(8 << 30))
		require.NoError(t, a.sizes.save())
	}, func(t *testing.T, dir string) {
		a := compatAgent(dir)
		a.sizes.load()
		replaced := []string{"$[0].seen"} // loading sets it to the present
		if a.sizes.all[0].BootID != "" {
			replaced = append(replaced, "$[0].cgroupId") // it belongs to another boot
		}
		contract.Whole(t, contract.Read(t, dir, "sizes.json"), a.sizes.all, replaced...)
		require.Equal(t, int64(8<<30), *a.sizes.all[0].MemoryBytes)
	})

	contract.Fixture(t, "caches.json", func(t *testing.T, dir string) {
		a := compatAgent(dir)
		contract.Fill(&a.caches.by)
		require.NoError(t, a.caches.save())
	}, func(t *testing.T, dir string) {
		a := compatAgent(dir)
		a.caches.load()
		contract.Whole(t, contract.Read(t, dir, "caches.json"), a.caches.by)
		require.Equal(t, "Server", a.caches.by["key"].Server)
	})

	contract.Fixture(t, "resizes.json", func(t *testing.T, dir string) {
		a := compatAgent(dir)
		a.operations.load()
		require.NoError(t, a.operations.save(contract.Filled[Operation]()))
	}, func(t *testing.T, dir string) {
		a := compatAgent(dir)
		a.operations.load()
		r := a.operations.by["Instance"]
		contract.Whole(t, contract.Read(t, dir, "resizes.json"), []*Operation{r})
		require.Equal(t, "UID", r.UID)
		require.Equal(t, contract.Time, r.Ended)
	})
}

// compatAgent has only the stores, and has not loaded them.
func compatAgent(dir string) *testAgent {
	h := host.New(host.Config{StateDir: dir})
	log := slog.New(slog.DiscardHandler)
	return &testAgent{
		sizes: &sizeStore{host: h, log: log}, caches: &cacheKeeper{host: h, log: log},
		operations: &operationStore{host: h, log: log, now: time.Now, write: host.WriteState, by: map[string]*Operation{}},
	}
}
