package capacity

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
)

const whatIfHelp = `With a POD, it says where that pod can grow or move, and why not elsewhere. With -f, it places the pods of new
workloads. With --without, it says what survives the loss of nodes. These forms exit with status 1 unless the answer is
"fits" or "survives".`

// whatIf has the flags of the questions about a pod, new workloads and a loss.
type whatIf struct {
	file    string
	without string
}

func (w *whatIf) addFlags(flags *pflag.FlagSet) {
	flags.String("cpu", "", "with a POD, its new CPU limit, such as 8 or 1500m")
	flags.String("memory", "", "with a POD, its new memory limit, such as 64Gi")
	flags.String("storage", "", "with a POD, the new size of its data volume, such as 2Ti")
	flags.StringVarP(&w.file, "file", "f", "", "file with new StatefulSets, Deployments or Pods, or - for standard input")
	flags.StringVar(&w.without, "without", "",
		"`NODES` to lose: NODE[,NODE], zone=NAME, rack=NAME or LABEL=VALUE; each, zone=each or rack=each for one after another")
}

// asksWhatIf reports whether the command line has one of the questions, even with an empty value.
func asksWhatIf(cmd *cobra.Command, args []string) bool {
	return len(args) > 0 || changed(cmd, "cpu", "memory", "storage", "file", "without") > 0
}

func changed(cmd *cobra.Command, flags ...string) int {
	n := 0
	for _, name := range flags {
		if cmd.Flags().Changed(name) {
			n++
		}
	}
	return n
}

func (w *whatIf) run(cmd *cobra.Command, c *plugin.Client, args []string, pool string) error {
	switch {
	case len(args)+changed(cmd, "file", "without") > 1:
		return plugin.Invalidf("specify only one of a POD, --file and --without")
	case len(args) == 0 && changed(cmd, "cpu", "memory", "storage") > 0:
		return plugin.Invalidf("--cpu, --memory and --storage need a POD")
	case changed(cmd, "fail-within") > 0:
		return plugin.Invalidf("--fail-within applies only to the overview")
	case changed(cmd, "without") > 0:
		return askLoss(cmd.Context(), c, strings.TrimSpace(w.without), pool)
	case c.AllNamespaces:
		return plugin.Invalidf("a POD or a file belongs to one namespace: use -n instead of -A")
	case len(args) == 0:
		return askWorkloads(cmd.Context(), c, w.file, pool)
	}

	size, err := requestedSize(cmd.Flags())
	if err != nil {
		return err
	}

	return askPod(cmd.Context(), c, strings.TrimPrefix(strings.TrimSpace(args[0]), "pod/"), size, pool)
}
