package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyShBlocksAreRunAndTheFirstFailureStops(t *testing.T) {
	page := strings.ReplaceAll("~~~bash\necho skipped\n~~~\nText\n~~~sh\nA='%s'\n~~~\n~~~sh\ncat <<END\n$A\nEND\n~~~\n"+
		"~~~sh\nfalse | cat\necho unreachable\n~~~\n", "~", "`")
	blocks, err := shellBlocks(page)
	require.NoError(t, err)
	out, err := exec.Command("bash", "-c", transcriptScript(blocks)).Output()
	require.Error(t, err)
	require.Equal(t, "\n$ A='%s'\n\n$ cat <<END\n$A\nEND\n%s\n\n$ false | cat\necho unreachable\n", string(out))
}

func TestAPageWithoutRunnableBlocksIsRejected(t *testing.T) {
	_, err := shellBlocks("```bash\ntrue\n```\n")
	require.ErrorContains(t, err, "no sh code block")
	_, err = shellBlocks("```sh\ntrue\n")
	require.ErrorContains(t, err, "not closed")
}

func TestTheGuideInstallsAndRunsAnExperiment(t *testing.T) {
	page, err := os.ReadFile("../../../" + guidePage)
	require.NoError(t, err)
	blocks, err := shellBlocks(string(page))
	require.NoError(t, err)
	for _, want := range []string{"kubectl mooring install", "kind: DatabasePolicy", "kubectl mooring chaos run"} {
		require.Contains(t, strings.Join(blocks, ""), want)
	}
	out, err := exec.Command("bash", "-n", "-c", transcriptScript(blocks)).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
