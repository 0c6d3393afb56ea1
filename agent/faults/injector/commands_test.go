package injector

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// commanding is an agent whose operator allows one command, which writes down that it
// was run. revert is the way back.
func commanding(t *testing.T, f *fixture, revert string) (a *testAgent, said func() string) {
	t.Helper()
	f.AddInstance(t, "/db/orders", "orders")
	for _, file := range []string{"cgroup.procs", "mooring.keeper/cgroup.procs"} {
		fakenode.Write(t, filepath.Join(f.Root, "cgroup", file), "")
	}

	log := filepath.Join(f.Root, "log")
	program := filepath.Join(f.Root, "program")
	fakenode.Write(t, program, "#!/bin/sh\necho $1 $2 $MOORING_INSTANCE >>"+log+"\n[ $1 = start ] || "+revert+"\n")
	require.NoError(t, os.Chmod(program, 0o755))
	list := filepath.Join(f.Root, "commands.json")
	fakenode.Write(t, list, fmt.Sprintf(`[{"name": "cut", "start": [%q, "start", "{link}"], "revert": [%[1]q, "revert", "{link}"],
		"parameters": [{"name": "link", "pattern": "[a-z]+"}]}]`, program))
	a = f.agent(t)
	a.commands.path = list
	f.allow(t, a)
	return a, func() string {
		b, err := os.ReadFile(log)
		if err != nil {
			return ""
		}
		return string(b)
	}
}

// allow has an agent read its list, as it does when it probes its node.
func (f *fixture) allow(t *testing.T, a *testAgent) {
	t.Helper()
	detail, err := a.commands.Load()
	require.NoError(t, err)
	require.Equal(t, "allowed: cut", detail)
	a.capabilities = append(a.capabilities, state.Capability{Name: "custom-command", OK: true, Detail: detail})
	a.tick(t.Context())
}

func severed(uid string, d time.Duration) chaos.Spec {
	return chaos.Spec{
		UID:      uid,
		Kind:     "custom-command",
		Instance: "orders",
		Duration: d,
		Params:   map[string]string{"command": "cut", "arguments": "link=wan"},
	}
}

func TestACommandIsTakenBack(t *testing.T) {
	f := newFixture(t)
	a, said := commanding(t, f, "true")
	_, lines, err := a.faults.Start(t.Context(), severed("c1", time.Minute), Options{DryRun: true})
	require.NoError(t, err)
	program := filepath.Join(f.Root, "program")
	require.Equal(t, []string{fmt.Sprintf(`run %q "start" "wan", then %[1]q "revert" "wan" to revert it`, program)}, lines)
	require.Empty(t, said(), "a dry run runs nothing")
	got, _, err := a.faults.Start(t.Context(), severed("c1", time.Minute), Options{})
	require.NoError(t, err)
	require.Equal(t, state.FaultActive, got.Phase)
	require.Equal(t, "start wan /db/orders\n", said())
	records, err := a.journal.Records()
	require.NoError(t, err)
	require.Len(t, records, 1)
	require.Contains(t, string(records[0].Data), `"revert":["`+program+`","revert","wan"]`)
	got, err = a.faults.Stop("c1")
	require.NoError(t, err)
	require.True(t, got.Verified, got.Err)
	require.EqualValues(t, 1, got.Hits)
	require.Equal(t, "start wan /db/orders\nrevert wan /db/orders\n", said())
}

func TestFailedCommandRevertIsRetried(t *testing.T) {
	f := newFixture(t)
	a, said := commanding(t, f, "[ -e "+filepath.Join(f.Root, "fixed")+" ]")
	_, _, err := a.faults.Start(t.Context(), severed("c1", time.Minute), Options{})
	require.NoError(t, err)
	_, err = a.faults.Stop("c1")
	require.ErrorContains(t, err, "exit status 1")
	fakenode.Write(t, filepath.Join(f.Root, "fixed"), "")
	got, err := a.faults.Stop("c1")
	require.NoError(t, err)
	require.True(t, got.Verified, got.Err)
	require.Equal(t, 2, strings.Count(said(), "revert"))
}

func TestTheNextAgentTakesACommandBackAlsoAfterAReboot(t *testing.T) {
	for _, boot := range []string{"boot-1", "boot-2"} {
		t.Run(boot, func(t *testing.T) {
			f := newFixture(t)
			a, said := commanding(t, f, "true")
			_, _, err := a.faults.Start(t.Context(), severed("c1", time.Minute), Options{})
			require.NoError(t, err)
			// As an agent leaves it that is killed: the next one has nothing but the files.
			a.faults.mu.Lock()
			a.faults.faults["c1"].timer.Stop()
			delete(a.faults.faults, "c1")
			a.faults.mu.Unlock()
			a.Close()
			require.Equal(t, 0, strings.Count(said(), "revert"))
			fakenode.Write(t, filepath.Join(f.Root, "proc/sys/kernel/random/boot_id"), boot+"\n")

			// No list of commands is needed for that.
			got := f.agent(t).faultNamed(t, "c1")
			require.Equal(t, "recovered", got.Reason)
			require.True(t, got.Verified, got.Err)
			require.Equal(t, "start wan /db/orders\nrevert wan /db/orders\n", said())
		})
	}
}

func TestTheKeeperTakesACommandBackAtTheDeadline(t *testing.T) {
	// A slow machine can miss a short deadline while the fault starts, so retry with a longer one.
	for _, duration := range []time.Duration{2 * time.Second, 10 * time.Second, time.Minute} {
		a, said := commanding(t, newFixture(t), "true")
		deadline := time.Now().Add(duration)
		_, _, err := a.faults.Start(t.Context(), severed("c1", duration), Options{})
		// An agent that is stuck does nothing at the deadline.
		a.faults.mu.Lock()
		defer a.faults.mu.Unlock()
		if time.Now().After(deadline) {
			continue
		}

		require.NoError(t, err)
		require.Eventually(t, func() bool { return strings.Contains(said(), "revert") }, fakenode.WaitTimeout, 10*time.Millisecond)
		return
	}
	require.Fail(t, "the fault never started before its deadline")
}

func TestWithoutAListNoCommandIsRun(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	_, err := a.commands.Load()
	require.EqualError(t, err, "no command is allowed: list the allowed commands in a file and pass it with --commands")
	a.capabilities = append(a.capabilities, state.Capability{Name: "custom-command", Detail: err.Error()})
	a.tick(t.Context())
	_, _, err = a.faults.Start(t.Context(), severed("c1", time.Minute), Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "pass it with --commands")
}
