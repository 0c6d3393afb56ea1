package history

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// TestMain lets benchmarks fill the state directory of a stopped agent. MOORING_FILL_LENGTH defaults to that of a baseline.
func TestMain(m *testing.M) {
	dir := os.Getenv("MOORING_FILL_STATE_DIR")
	if dir == "" {
		m.Run()
		return
	}

	length, err := time.ParseDuration(cmp.Or(os.Getenv("MOORING_FILL_LENGTH"), baseline.String()))
	if err != nil {
		log.Fatal(err)
	}

	err = fill(dir, time.Now(), length)
	if err != nil {
		log.Fatal(err)
	}
}

// fill extends the history of each instance back to a length and a full profile.
func fill(stateDir string, now time.Time, length time.Duration) error {
	w := newWriter(New(Config{StateDir: stateDir}))
	_, err := w.retention.scan()
	if len(w.catalog.all()) == 0 {
		return errors.Join(err, fmt.Errorf("%q has no history: let the agent run for a minute", stateDir))
	}
	for _, x := range w.catalog.all() {
		err = errors.Join(err, w.fillInstance(x, now, length))
	}
	return err
}

func (w *writer) fillInstance(x trendbook.Identity, now time.Time, length time.Duration) error {
	steps, err := w.stepsBetween(x.Key, now.Add(-baseline), now, false)
	days, daysErr := w.completedDays(x.Key, now)
	if err := cmp.Or(err, daysErr); err != nil || len(steps) == 0 {
		return err
	}
	step := slices.MaxFunc(steps, func(a, b trend.Summary) int { return cmp.Compare(a.Total.Calls, b.Total.Calls) })
	step = trend.Merge(slices.Repeat([]trend.Summary{step}, max(1, int(time.Minute/step.Length))), trend.StepDigests)
	step.Changes = nil
	step.Restarts = 0
	b := batch{dir: w.disk.dirOf(x.Key), files: map[file]records{}}
	for step.Start = steps[0].Start; now.Sub(step.Start) < length; {
		step.Start = step.Start.Add(-step.Length)
		err = errors.Join(err, b.addStep(&w.encoder, step, nil))
	}
	maps.DeleteFunc(b.files, func(f file, _ records) bool { return f.kind == textsFile }) // it has only their hashes
	for _, d := range days[:min(1, len(days))] {
		for range trendbook.ProfileDays - 1 {
			d.From = d.From.Add(-day)
			d.Until = d.Until.Add(-day)
			err = errors.Join(err, b.addDay(d))
		}
	}

	x.First = step.Start
	w.catalog.set(b.dir, trendbook.Identity{}) // otherwise save keeps the earlier value
	return errors.Join(err, w.writeFiles(b), w.catalog.save(b.dir, x))
}

func TestAnAgentLoadsAFilledHistory(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.run(time.Minute)
	n.restart()
	require.NoError(t, fill(n.cfg.StateDir, n.now, baseline))
	n.run(21 * time.Second)
	h, err := n.cfg.Book.HistoryWithRestored(key)
	require.NoError(t, err)
	require.Len(t, h.Days, trendbook.ProfileDays)
	require.InDelta(t, baseline, trend.Merge(h.Points, 0).Length, float64(2*time.Minute))
}
