package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

func TestOnlyShBlocksAreRunAndTheFirstFailureStops(t *testing.T) {
	page := strings.ReplaceAll("~~~bash\necho skipped\n~~~\nText\n~~~sh\nA='%s'\n~~~\n~~~sh\ncat <<END\n$A\nEND\n~~~\n"+
		"~~~sh\nfalse | cat\necho unreachable\n~~~\n", "~", "`")
	blocks, err := lab.ShellBlocks(page)
	require.NoError(t, err)
	out, err := exec.Command("bash", "-c", transcriptScript(blocks, 0)).Output()
	require.Error(t, err)
	require.Equal(t, "\n$ A='%s'\n\n$ cat <<END\n$A\nEND\n%s\n\n$ false | cat\necho unreachable\n", string(out))
}

func TestAPageWithoutRunnableBlocksIsRejected(t *testing.T) {
	_, err := lab.ShellBlocks("```bash\ntrue\n```\n")
	require.ErrorContains(t, err, "no sh code block")
	_, err = lab.ShellBlocks("```sh\ntrue\n")
	require.ErrorContains(t, err, "not closed")
}

func TestCheckpointRepeatsItsCommandUntilTheTimeout(t *testing.T) {
	const top = `mooring top -n "$NAMESPACE" "$REPLICA"`
	run := func(timeout time.Duration) (string, error) {
		blocks := []string{"NAMESPACE=a REPLICA=b; mooring() { touch seen; cat seen; echo pg_database >seen; }\n", top + "\n"}
		cmd := exec.Command("bash", "-c", transcriptScript(blocks, timeout))
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run(5 * time.Minute)
	require.NoError(t, err, out)
	require.Contains(t, out, "$ "+top+"\npg_database\n")
	out, err = run(0)
	require.Error(t, err)
	require.Contains(t, out, "did not print pg_database")
}

func TestTutorialsDiagnoseBeforeTheyNeedAPolicy(t *testing.T) {
	blocks, err := tutorialBlocks("../../..", slices.Concat(firstSteps, firstPlan))
	require.NoError(t, err)
	commands := strings.Join(blocks, "")
	require.Regexp(t, "(?s)mooring install.*mooring diagnose.*kind: DatabasePolicy.*mooring chaos run.*mooring adopt.*mooring login.*mooring query-plan", commands)
	for _, c := range checkpoints {
		require.Equal(t, 1, strings.Count(commands, c.command), c.command)
	}
	out, err := exec.Command("bash", "-n", "-c", transcriptScript(blocks, 0)).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
