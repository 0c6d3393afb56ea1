package testbed

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// lastTicks is how long the agent gets to capture the decisions that ended a scenario.
const lastTicks = 3 * time.Second

// Expect states what the scenario has required of the first node's agent until now, so that a replay can require the
// same. It checks nothing itself.
func (b *Bed) Expect(r expect.Result) {
	_, r.Case, _ = strings.Cut(b.T.Name(), "/")
	r.From = r.From.UTC().Truncate(time.Millisecond)
	r.To = time.Now().UTC().Truncate(time.Millisecond)
	file, err := os.OpenFile(filepath.Join(b.Dir, expect.File), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	b.check(err)
	b.check(errors.Join(json.NewEncoder(file).Encode(r), file.Close()))
}

// saveCapture copies the agent's capture and the expected results to MOORING_TEST_CAPTURES, if that is set. It also
// does so after a failure, so that a wrong decision can be corrected with replays.
func (b *Bed) saveCapture() {
	all := os.Getenv("MOORING_TEST_CAPTURES")
	results, err := os.ReadFile(filepath.Join(b.Dir, expect.File))
	if all == "" || errors.Is(err, os.ErrNotExist) {
		return
	}

	b.check(err)
	capture := b.HostPath("/var/lib/mooring/capture")
	require.DirExists(b.T, capture, "this agent captures nothing: run make recordings")
	time.Sleep(lastTicks)
	// A selection of cases must not replace the recording of all.
	name := strings.TrimPrefix(b.T.Name(), "Test") + " " + os.Getenv("MOORING_TEST_CASES")
	dir := filepath.Join(all, strings.Join(regexp.MustCompile(`\w+`).FindAllString(name, -1), "-"))
	b.check(os.RemoveAll(dir))
	b.check(os.CopyFS(dir, os.DirFS(capture)))
	b.check(os.WriteFile(filepath.Join(dir, expect.File), results, 0o644))
}
