package usage

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAVolumeIsHungWhileTheFirstSurveyWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		s := NewSurveyor(t.TempDir())
		s.collect = func(_ *state.Instance, k *surveyed) *state.Survey {
			k.volumes.time(func() { <-answer })
			return &state.Survey{}
		}

		require.Nil(t, s.Latest(&state.Instance{ID: "db"}, nil))
		time.Sleep(hungAfter / 2)
		require.Zero(t, s.Unanswered("db"), "a slow volume is not hung")

		time.Sleep(hungAfter / 2)
		require.Equal(t, hungAfter, s.Unanswered("db"))
		require.Zero(t, s.Unanswered("neighbor"))

		close(answer)
		synctest.Wait()
		require.Zero(t, s.Unanswered("db"))
	})
}

func TestThreadsThatWaitForAFileServerAreCounted(t *testing.T) {
	r := &Reader{root: t.TempDir(), tasks: map[string]*tasks{
		"db": {threads: map[int]*thread{1: {}, 2: {}, 3: {uninterruptible: true}, 4: {}}},
	}}
	for tid, function := range map[string]string{"1": "request_wait_answer", "2": "futex_wait_queue"} {
		require.NoError(t, os.Mkdir(filepath.Join(r.root, tid), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(r.root, tid, "wchan"), []byte(function), 0o600))
	}

	require.Equal(t, 2, r.WaitingForFiles("db"))
}
