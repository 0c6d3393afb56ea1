package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSimulateComparesAllWays(t *testing.T) {
	const flags = "simulate --machines 5 --days 2"
	code, stdout, stderr := ctl("/nonexistent/agent.sock", strings.Fields(flags)...)
	require.Zero(t, code, stderr)
	for _, s := range []string{
		"5 machines of 4 NUMA nodes with 32 CPUs and 128Gi; 2 days", "STRANDED CPU", "\nmooring ", "\nkubelet ", "\nrandom ",
		"kubelet: Topology Manager",
	} {
		require.Contains(t, stdout, s)
	}

	var s simulation
	code, stdout, stderr = ctl("/nonexistent/agent.sock", strings.Fields(flags+" -o json")...)
	require.Zero(t, code, stderr)
	require.NoError(t, json.Unmarshal([]byte(stdout), &s))
	require.Len(t, s.Results, 6)
	require.Positive(t, s.Events)
	require.Equal(t, "mooring", s.Results[0].Way)
	require.Positive(t, s.Results[0].StrandedCPU)
}

func TestSimulateReplaysATraceOfOnesOwn(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "events.json")
	require.NoError(t, os.WriteFile(trace, []byte(`
		{"hour":0,"kind":"arrive","id":"a-0","cpuMillicores":2000,"memoryBytes":8589934592,"cluster":"a","role":"primary"}
		{"hour":30,"kind":"leave","id":"a-0"}`), 0o644))
	var s simulation
	code, stdout, stderr := ctl("", "simulate", "--trace", trace, "--way", "kubelet", "-o", "json")
	require.Zero(t, code, stderr)
	require.NoError(t, json.Unmarshal([]byte(stdout), &s))
	require.Equal(t, 2, s.Days)
	require.Equal(t, 2, s.Events)
	require.Len(t, s.Results, 1)
	require.Equal(t, 1, s.Results[0].Placed)
	require.InDelta(t, 0.5, s.Results[0].Instances, 0, "it was there on one day of two")

	require.NoError(t, os.WriteFile(trace, nil, 0o644))
	for args, says := range map[string]string{
		"--machines 0":               "0 machines: must be 1 to 100000",
		"--memory 0":                 "0 GiB of memory",
		"--memory 9999999999999999":  "GiB of memory",
		"--fill 101":                 "101 percent",
		"--way best":                 `"best fit by CPU"`,
		"--trace /nonexistent/trace": "/nonexistent/trace",
		"--trace " + trace:           "it has no events",
	} {
		code, stdout, stderr := ctl("", append([]string{"simulate"}, strings.Fields(args)...)...)
		require.Equal(t, 2, code)
		require.Contains(t, stderr, says)
		require.Empty(t, stdout)
	}
}

func TestSimulateWritesTheTraceThatItMakes(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "events.json")
	results := func(args ...string) string {
		code, stdout, stderr := ctl("", append([]string{"simulate", "--machines", "2", "--days", "3", "--way", "kubelet"}, args...)...)
		require.Zero(t, code, stderr)
		return stdout
	}
	made := results("--write-trace", trace)
	require.Equal(t, made, results("--trace", trace))
	before, err := os.ReadFile(trace)
	require.NoError(t, err)
	code, _, stderr := ctl("", "simulate", "--machines", "2", "--write-trace", trace)
	require.Equal(t, 2, code)
	require.Contains(t, stderr, "file exists")
	after, err := os.ReadFile(trace)
	require.NoError(t, err)
	require.Equal(t, before, after, "it may have been altered by hand")
}
