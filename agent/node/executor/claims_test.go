package executor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestConcurrentExecutors(t *testing.T) {
	pair := func(w *world) (settings, faults *Executor) {
		handlers := map[change.Class]change.Handler{change.File: w, change.Freeze: w}
		settings = New(handlers, book{w})
		return settings, New(handlers, book{w}, settings)
	}
	t.Run("one refuses what the other holds, until that is undone", func(t *testing.T) {
		w := newWorld("/a", "/b")
		settings, faults := pair(w)
		require.NoError(t, faults.Apply(t.Context(), writes("f", "/a"), true))
		for _, try := range []func(*change.Operation) error{
			settings.Prepare,
			func(op *change.Operation) error { return settings.Apply(t.Context(), op, false) },
			settings.Undo,
		} {
			err := try(writes("s", "/b", "/a"))
			var held *HeldError
			require.ErrorAs(t, err, &held)
			require.Equal(t, HeldError{Target: "/a", ID: "f", Kind: "resize", Instance: "db"}, *held)
		}

		require.Equal(t, map[string]string{"/a": "f /a", "/b": "original /b"}, w.files)
		require.NoError(t, settings.Apply(t.Context(), writes("s", "/b"), false), "what nobody holds")
		require.NoError(t, faults.Undo(writes("f", "/a")))
		require.NoError(t, settings.Apply(t.Context(), writes("s", "/b", "/a"), false))
	})
	t.Run("one refuses what the other is just changing", func(t *testing.T) {
		w := newWorld("/a")
		settings, faults := pair(w)
		var during error
		w.step = func(call string) outcome {
			if call == "prepare /a" && during == nil {
				during = faults.Apply(t.Context(), writes("f", "/a"), true)
			}
			return works
		}
		require.NoError(t, settings.Apply(t.Context(), writes("s", "/a"), false))
		require.ErrorContains(t, during, `/a is in use by operation "s"`)
		require.NoError(t, faults.Apply(t.Context(), writes("f", "/a"), true))
		require.NoError(t, faults.Undo(writes("f", "/a")))
		require.Equal(t, "s /a", w.files["/a"], "a fault puts back what it found")
	})
	t.Run("what came to nothing holds nothing", func(t *testing.T) {
		w := newWorld("/a")
		settings, faults := pair(w)
		for _, call := range []string{"prepare /a", "apply /a"} {
			w.failAt(map[string]outcome{call: failsBefore})
			require.Error(t, faults.Apply(t.Context(), writes("f", "/a"), true))
			require.NoError(t, settings.Apply(t.Context(), writes("s", "/a"), false))
		}
	})
	t.Run("what is still to be undone after a crash is held", func(t *testing.T) {
		w := newWorld("/a")
		_, faults := pair(w)
		require.NoError(t, faults.Apply(t.Context(), writes("f", "/a"), true))
		w.failAt(map[string]outcome{"revert /a": failsBefore})
		settings, faults := pair(w)
		_, err := faults.Recover(w.open(), boot)
		require.ErrorIs(t, err, ErrOpen)
		require.ErrorContains(t, settings.Apply(t.Context(), writes("s", "/a"), false), "is in use by")
		require.NoError(t, faults.Undo(writes("f", "/a")))
		require.NoError(t, settings.Apply(t.Context(), writes("s", "/a"), false))
	})
	t.Run("what cannot be undone gives way to an operation that takes its place", func(t *testing.T) {
		w := newWorld("/a")
		settings, halves := pair(w)
		require.NoError(t, halves.Apply(t.Context(), writes("h", "/a"), true))
		op := writes("s", "/a")
		require.Error(t, settings.Apply(t.Context(), op, false))
		op.InsteadOf = []string{"h"}
		require.NoError(t, settings.Apply(t.Context(), op, false))
		require.Len(t, w.open(), 1)
		require.NoError(t, halves.GiveUp("h"))
		require.Empty(t, w.open())
		require.Equal(t, "s /a", w.files["/a"])
	})
}
