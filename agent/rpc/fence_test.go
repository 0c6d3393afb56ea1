package rpc

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

func TestTheHighestEpochWinsAndSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	still := func() time.Duration { return time.Hour }
	f := OpenFence(statedisk.New(dir), still)
	require.Zero(t, f.Highest())
	require.Empty(t, f.Damage())
	_, err := f.enter(t.Context(), 0, safeRequest)
	require.ErrorIs(t, err, reject.ErrInvalid)
	enter := func(epoch uint64, kind requestKind) error {
		leave, err := f.enter(t.Context(), epoch, kind)
		if err == nil {
			leave()
		}
		return err
	}
	require.NoError(t, enter(5, ChangeRequest))
	require.NoError(t, enter(5, ChangeRequest))
	b, err := os.ReadFile(filepath.Join(dir, "epoch"))
	require.NoError(t, err)
	require.Equal(t, "5\n", string(b))
	require.ErrorIs(t, enter(4, ChangeRequest), reject.ErrRefused)
	require.ErrorIs(t, enter(4, safeRequest), reject.ErrRefused)
	require.NoError(t, enter(9, safeRequest), "ending a fault is noted as well")
	require.NoError(t, f.file.Await(t.Context()))

	f = OpenFence(statedisk.New(dir), still)
	require.EqualValues(t, 9, f.Highest())
	require.ErrorContains(t, enter(8, ChangeRequest), "epoch 8 is older than 9")
	require.NoError(t, enter(9, ChangeRequest))
}

func TestAnEpochThatCannotBeNotedIsRefusedUnlessItEndsSomething(t *testing.T) {
	f := OpenFence(statedisk.New(filepath.Join(t.TempDir(), "absent")), func() time.Duration { return 1 })
	_, err := f.enter(t.Context(), 3, ChangeRequest)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "save epoch 3 (nothing was changed)")
	_, err = f.enter(t.Context(), 3, safeRequest)
	require.NoError(t, err)
	_, err = f.enter(t.Context(), 2, safeRequest)
	require.ErrorContains(t, err, "fenced", "it is known all the same")
}

func TestAnAgentThatLostItsRecordListensFirst(t *testing.T) {
	for name, content := range map[string]string{"garbage": "\x00\x00\x00\x00", "empty": "", "zero": "0\n", "negative": "-4\n"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "epoch"), []byte(content), 0o600))
			now := time.Hour
			f := OpenFence(statedisk.New(dir), func() time.Duration { return now })
			require.Contains(t, f.Damage(), "corrupted")
			enter := func(epoch uint64, kind requestKind) error {
				leave, err := f.enter(t.Context(), epoch, kind)
				if err == nil {
					leave()
				}
				return err
			}
			require.NoError(t, enter(3, safeRequest), "a fault can be ended at any time")
			// A replaced controller comes first.
			require.ErrorContains(t, enter(3, ChangeRequest), "retry in 30s")
			now += 20 * time.Second
			require.ErrorContains(t, enter(4, ChangeRequest), "retry in 10s")
			require.ErrorContains(t, enter(3, ChangeRequest), "fenced")
			now += 10 * time.Second
			require.ErrorContains(t, enter(3, ChangeRequest), "fenced")
			require.NoError(t, enter(4, ChangeRequest))
			require.Empty(t, f.Damage())
			require.EqualValues(t, 4, OpenFence(statedisk.New(dir), f.now).Highest())
		})
	}
}

func TestHigherEpochWaitsForRunningRequests(t *testing.T) {
	f := OpenFence(statedisk.New(t.TempDir()), func() time.Duration { return 1 })
	older, err := f.enter(t.Context(), 1, ChangeRequest)
	require.NoError(t, err)
	same, err := f.enter(t.Context(), 1, ChangeRequest)
	require.NoError(t, err, "requests of one controller run side by side")
	same()
	_, err = f.enter(t.Context(), 2, safeRequest)
	require.NoError(t, err, "ending a fault waits for nobody")
	_, err = f.enter(t.Context(), 1, safeRequest)
	require.Error(t, err)

	entered := make(chan error)
	go func() {
		leave, err := f.enter(context.Background(), 2, ChangeRequest)
		if err == nil {
			leave()
		}
		entered <- err
	}()
	select {
	case <-entered:
		require.Fail(t, "it began beside an older one")
	case <-time.After(50 * time.Millisecond):
	}
	older()
	require.NoError(t, <-entered)

	gone, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = f.enter(gone, 3, ChangeRequest)
	require.ErrorIs(t, err, context.Canceled, "a caller that went away is not served")
	require.EqualValues(t, 2, f.Highest())
}
