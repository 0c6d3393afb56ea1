package placement

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatPlacementFiles(t *testing.T) {
	contract.Fixture(t, "pins.json", func(t *testing.T, dir string) {
		require.NoError(t, compatStore(dir).pins.save(*contract.Filled[[]pin]()))
	}, func(t *testing.T, dir string) {
		p := compatPins(t, dir)[0]
		require.Equal(t, "Instance", p.Instance)
		require.Equal(t, "Old", p.Files[0].Old)
		require.True(t, p.ByHand)
	})

	contract.Fixture(t, "moved.json", func(t *testing.T, dir string) {
		require.NoError(t, compatStore(dir).moves.save(contract.Filled[moveRecord]()))
	}, func(t *testing.T, dir string) {
		a := compatStore(dir)
		a.moves.load()
		contract.Whole(t, contract.Read(t, dir, "moved.json"), a.moves.last.Load())
		require.Equal(t, contract.Time, a.moves.last.Load().Failed["key"].Last)
	})
}

func compatPins(t *testing.T, dir string) []pin {
	pins, err := readPins(dir)
	require.NoError(t, err)
	contract.Whole(t, contract.Read(t, dir, "pins.json"), pins)
	return pins
}

func compatStore(dir string) *Store {
	h := host.New(host.Config{StateDir: dir})
	return &Store{pins: &pinStore{host: h}, moves: &moveLog{host: h, log: slog.New(slog.DiscardHandler)}}
}

func TestCompatPinsOfARealNode(t *testing.T) {
	dir := contract.Copy(t, "../../daemon/testdata/release-v0.3.0/cluster")
	require.Equal(t, map[int]int64{0: 17858560, 1: 19984384}, compatPins(t, dir)[0].Before)
}
