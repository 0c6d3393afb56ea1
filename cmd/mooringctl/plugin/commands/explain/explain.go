// Package explain implements the explain command, which validates a file and describes what it would do.
package explain

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// Explanation describes what a resource, or a part of one, would do.
type Explanation struct {
	// Name identifies the resource or part, such as "step verify".
	Name string `json:"name"`
	// AtMost is the maximum duration. It is omitted if there is no limit.
	AtMost metav1.Duration `json:"atMost,omitzero"`
	// Says has one "Label: value" field per line.
	Says []string `json:"says"`
	// Parts are its steps and experiments.
	Parts []Explanation `json:"parts,omitempty"`
}

func (s *Explanation) addf(format string, args ...any) {
	for i, arg := range args {
		if d, ok := arg.(time.Duration); ok {
			args[i] = units.ExactDuration(d)
		}
	}
	s.Says = append(s.Says, screen.OneLine(fmt.Sprintf(format, args...)))
}

// options holds the flags of explain.
type options struct {
	file, policy string
	set          []string
	duration     time.Duration
}

// NewCommand returns the explain command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var f options
	cmd := &cobra.Command{
		Use:   "explain FILE [--policy POLICY] [--duration D] [--set NAME=VALUE]...",
		Short: "Validate a file and describe what its experiments would do",
		Long: "explain validates every Mooring resource in a YAML or JSON file against the CRDs' schema and rules.\n" +
			"It describes each ChaosExperiment, ChaosTemplate, ChaosSchedule and ChaosWorkflow for review and\n" +
			"approval. For each step, it shows the fault, the targets, the stop conditions, the behavior if the\n" +
			"controller is unreachable and the maximum duration.\n\n" +
			"It contacts the cluster only to read workflow templates that are not in the file. To check an experiment\n" +
			"against the current databases and nodes, use `" + c.Name + " plan`.\n\n" +
			"--policy, --duration and --set apply to a ChaosTemplate, as in `chaos run`.",
		Example: "  " + c.Name + " explain payday-drill.yaml\n  " + c.Name + " explain replica-behind.yaml --policy orders --set delay=5s",
		Args:    plugin.FileArg(&f.file),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.file == "" {
				return errors.New("explain: specify a FILE with Mooring resources, or - for standard input")
			}

			stories, err := explainFile(cmd.Context(), c, cmd.Flags(), f)
			if err != nil {
				return err
			}

			whole := stories[0]
			if len(stories) > 1 {
				whole = Explanation{Name: "List", Says: []string{fmt.Sprintf("Resources: %d", len(stories))}, Parts: stories}
			}

			return c.Print(whole, func() error {
				for i, s := range stories {
					if i > 0 {
						fmt.Fprintln(c.Out)
					}
					printExplanation(c, s, "")
				}
				return nil
			})
		},
	}
	fs := cmd.Flags()
	fs.StringVarP(&f.file, "file", "f", "", "alternative to the FILE argument")
	fs.StringVar(&f.policy, "policy", "", "DatabasePolicy whose instances the template would target")
	fs.DurationVar(&f.duration, "duration", 0, "how long the template's fault would last (default: from the template)")
	fs.StringArrayVar(&f.set, "set", nil, "parameter of the template's fault as NAME=VALUE; can be repeated")
	return cmd
}

func printExplanation(c *plugin.Client, s Explanation, indent string) {
	fmt.Fprintf(c.Out, "%s%s\n", indent, s.Name)
	if s.AtMost.Duration > 0 {
		fmt.Fprintf(c.Out, "%s  Max duration: %s\n", indent, units.ExactDuration(s.AtMost.Duration))
	}
	for _, line := range s.Says {
		fmt.Fprintf(c.Out, "%s  %s\n", indent, line)
	}
	for _, p := range s.Parts {
		printExplanation(c, p, indent+"  ")
	}
}
