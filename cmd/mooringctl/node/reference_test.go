package node

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

var update = flag.Bool("update", false, "rewrite the generated files")

func TestReferenceDocs(t *testing.T) {
	const path = "../../../docs/reference/cli.md"
	const intro = "[kubectl mooring](#kubectl-mooring) manages a cluster through the Kubernetes API.\n" +
		"[mooringctl](#mooringctl) talks to the agent on one node. The flags of a top-level command also apply\n" +
		"to its subcommands. The [agent](agent.md) and the [controller](controller.md) have their own pages.\n" + scriptingNotes
	want := contract.ReferencePage("CLI reference", intro, tree("kubectl mooring"), tree("mooringctl"))
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	}
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(have), "%s is stale: run make generate", path)
}

const scriptingNotes = `
## Scripting

| Exit status | Meaning |
|---|---|
| 0 | Success. For wait, --watch and plan: the operation succeeded or would succeed. |
| 1 | The request was rejected or failed. |
| 2 | The command line or request is invalid. |
| 3 | The operation did not finish within --timeout (kubectl plug-in only). |

With JSON output, mooringctl prints one document, or one per line for streaming commands such as top and records.
The kubectl plug-in prints JSON or YAML as one document: an API object, a List, or the command's result. Its name
output is accepted by get, describe and wait.

To set up shell completion, see ` + "`mooringctl completion --help`."
