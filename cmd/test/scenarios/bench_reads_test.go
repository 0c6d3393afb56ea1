//go:build scenario

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/time/rate"

	"github.com/mooring-dev/mooring/cmd/test/bench/reads"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// The goals, in seconds.
const (
	readGoal   = 1
	searchGoal = 2
	exportGoal = 5
)

const (
	// One user's time is the median of soloRuns. That of the team is the longest.
	soloRuns = 3
	teamSize = 10
	// readTimeout ends a read that hangs.
	readTimeout = time.Minute
	// uiKeepsReplies is longer than kubectl mooring ui reuses a reply.
	uiKeepsReplies = 10 * time.Second
)

// readBench times reads on one cluster.
type readBench struct {
	*testbed.Bed
	size   string
	expand *strings.Replacer
	// uis has the address of each user's own web UI, so that no page comes from the replies of another run.
	uis []string
	// pace stays below the rate at which a namespace gets replies. At that limit, the benchmark would measure the limit.
	pace    *rate.Limiter
	figures lab.Figures
}

// TestBenchReads times everything that a user waits for. MOORING_TEST_CASES selects from names such as "usual diagnose".
// With MOORING_TEST_LOGS, it keeps the start of each answer in answers.txt.
func TestBenchReads(t *testing.T) {
	wanted := regexp.MustCompile(os.Getenv("MOORING_TEST_CASES"))

	for _, size := range []struct {
		name  string
		scale int
	}{{"usual", 1}, {"tenfold", 10}} {
		selected := slices.DeleteFunc(reads.All(), func(r reads.Read) bool { return !wanted.MatchString(size.name + " " + r.Request) })
		if len(selected) == 0 {
			continue
		}

		flags := []string{"--history-min-free=0", "--node-size=20"}
		t.Run(size.name, func(t *testing.T) {
			testbed.Run(t, testbed.Options{Alone: true, CPU: "256", Memory: "1Ti", AgentFlags: flags}, func(b *testbed.Bed) {
				x := &readBench{Bed: b, size: size.name, expand: buildReadSite(b, size.scale), pace: rate.NewLimiter(8, 100)}
				x.startUIs()
				for _, r := range selected {
					x.measure(r)
				}

				require.NoError(t, x.figures.Print(os.Stderr))
				assert.True(t, x.figures.OK(), "a goal is missed")
			})
		})
	}
}

func (x *readBench) startUIs() {
	for i := range soloRuns + teamSize {
		user := x.Admin()
		user.Kubeconfig = filepath.Join(x.Dir, fmt.Sprint("user-", i))
		require.NoError(x.T, os.Symlink(x.API.Kubeconfig, user.Kubeconfig))

		x.uis = append(x.uis, strings.TrimSuffix(startUI(x.Bed, user), "/"))
	}
	time.Sleep(uiKeepsReplies)
}

func (x *readBench) measure(r reads.Read) {
	usual := x.size == "usual"
	goalIf := func(applies bool, goal float64) float64 {
		if applies {
			return goal
		}
		return 0
	}

	switch r.Kind {
	case reads.Export:
		took, waited := x.withBystander(func() float64 { return x.alone(r, 1) })
		x.record(r, "one user", took, exportGoal)
		x.record(r, "another user's diagnose", waited, readGoal)
	case reads.Survey:
		x.record(r, "one user", x.alone(r, 1), goalIf(usual, readGoal))
	case reads.Search:
		x.record(r, "one user", x.alone(r, soloRuns), max(readGoal, goalIf(!usual, searchGoal)))
		took, waited := x.withBystander(func() float64 { return x.together(r) })
		x.record(r, "ten users", took, 0)
		x.record(r, "another user's diagnose", waited, 0)
	default:
		x.record(r, "one user", x.alone(r, soloRuns), goalIf(usual, readGoal))
		x.record(r, "ten users", x.together(r), goalIf(usual && r.Kind == reads.Diagnosis, readGoal))
	}
}

// record takes a goal of 0 for none.
func (x *readBench) record(r reads.Read, how string, seconds, goal float64) {
	name := fmt.Sprintf("%s %s: %s", x.size, r.Request, how)
	x.T.Logf("%5.2f s: %s", seconds, name)

	if goal == 0 {
		x.figures.Noted(name, "s", seconds)
	} else {
		x.figures.AtMost(name, seconds, "s", goal)
	}
}

// alone returns the median time of one user, and logs where the CPU time went.
func (x *readBench) alone(r reads.Read, runs int) float64 {
	require.NoError(x.T, x.pace.WaitN(x.T.Context(), runs))
	agent, controllers := x.cpuTimes()

	times := make([]float64, runs)
	for user := range times {
		times[user] = x.time(r, user)
	}

	agentAfter, controllersAfter := x.cpuTimes()
	perRun := func(d time.Duration) time.Duration { return (d / time.Duration(runs)).Round(time.Millisecond) }
	x.T.Logf("CPU time of the agent: %v, of the controllers: %v", perRun(agentAfter-agent), perRun(controllersAfter-controllers))

	slices.Sort(times)
	return times[runs/2]
}

func (x *readBench) cpuTimes() (agent, controllers time.Duration) {
	for _, p := range x.Controllers() {
		controllers += p.CPUTime()
	}
	return x.Agent().CPUTime(), controllers
}

// together returns the longest time of users who start at the same moment.
func (x *readBench) together(r reads.Read) float64 {
	require.NoError(x.T, x.pace.WaitN(x.T.Context(), teamSize))

	times := make([]float64, teamSize)
	var users sync.WaitGroup
	for i := range times {
		users.Go(func() { times[i] = x.time(r, soloRuns+i) })
	}
	users.Wait()

	return slices.Max(times)
}

// withBystander returns the result of measure, and the longest time that another user has waited meanwhile.
func (x *readBench) withBystander(measure func() float64) (took, waited float64) {
	const pause = 500 * time.Millisecond

	done := make(chan struct{})
	go func() {
		defer close(done)
		took = measure()
	}()

	for {
		x.pace.Reserve()
		waited = max(waited, x.time(reads.Bystander(), soloRuns))

		select {
		case <-done:
			return took, waited
		case <-time.After(pause):
		}
	}
}

// time returns the seconds that one user waits, and checks the answer.
func (x *readBench) time(r reads.Read, user int) float64 {
	ctx, cancel := context.WithTimeout(x.T.Context(), readTimeout)
	defer cancel()

	start := time.Now()
	answer, err := x.send(ctx, r, user)
	seconds := time.Since(start).Seconds()

	if err == nil {
		err = x.check(r, answer)
	}
	if err != nil {
		x.T.Errorf("%s: %.600v", r.Request, err)
	}

	if user == 0 {
		path := filepath.Join(x.Dir, "logs", "answers.txt")
		earlier, _ := os.ReadFile(path) // the first answer creates it
		assert.NoError(x.T, os.WriteFile(path, fmt.Appendf(earlier, "\n$ %s (%d bytes)\n%.5000s", r.Request, len(answer), answer), 0o600))
	}
	return seconds
}

func (x *readBench) send(ctx context.Context, r reads.Read, user int) (answer string, err error) {
	request := x.expand.Replace(r.Request)
	if r.IsPage() {
		return rig.Get(ctx, x.uis[user]+request)
	}

	answer, err = rig.Run(x.API.Command(ctx, x.Bin+"/kubectl-mooring", strings.Fields(request)...))
	exit, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case failed && exit.ExitCode() == r.Status:
		return answer, nil
	case err == nil && r.Status != 0:
		return answer, fmt.Errorf("the exit status is not %d", r.Status)
	}
	return answer, err
}

func (x *readBench) check(r reads.Read, answer string) error {
	if r.Kind == reads.Export {
		rows := strings.Split(strings.TrimSpace(answer), "\n")
		if distinct := len(slices.Compact(slices.Sorted(slices.Values(rows)))); distinct != len(rows) {
			return fmt.Errorf("only %d of %d rows are distinct", distinct, len(rows))
		}
		answer = strings.Join(rows[max(0, len(rows)-10):], "\n") // the notes
	}

	shows := x.expand.Replace(r.Shows)
	if !regexp.MustCompile(shows).MatchString(answer) {
		return fmt.Errorf("the answer does not match %s: %s", shows, answer)
	}
	return nil
}
