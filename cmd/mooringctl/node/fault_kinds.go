package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// kindInfo is the JSON output for a fault kind.
type kindInfo struct {
	Name        string      `json:"name"`
	Help        string      `json:"help"`
	Family      string      `json:"family"`
	Conflicts   []string    `json:"conflicts"`
	Apart       []string    `json:"apart,omitempty"`
	Needs       string      `json:"needs"`
	Tier        string      `json:"tier"`
	Ending      string      `json:"ending"`
	Recoverable bool        `json:"recoverable"`
	Resumable   bool        `json:"resumable"`
	Damage      string      `json:"damage,omitempty"`
	MaxDuration string      `json:"maxDuration"`
	Params      []paramInfo `json:"params"`
	Example     string      `json:"example"`
	longest     time.Duration
}

type paramInfo struct {
	Name     string `json:"name"`
	Help     string `json:"help"`
	Required bool   `json:"required"`
	Default  string `json:"default,omitempty"`
	Example  string `json:"example"`
}

func (c *client) faultKindsCommand(name string) *cobra.Command {
	var conflicts bool
	cmd := &cobra.Command{
		Use:   name,
		Short: "List the fault kinds, how each ends and whether it can be rolled back",
		Long: name + " lists all fault kinds. It does not contact the agent.\n\n" +
			"Columns:\n" +
			"  FAMILY       Faults of different families can run on one instance at the same time, and so can\n" +
			"               many faults of one family. --conflicts shows every pair.\n" +
			"  ENDING       What ends the fault if the agent is not running:\n" +
			"                 self-expiring   a kernel timer\n" +
			"                 lifetime-bound  the fault is a process that exits with the agent\n" +
			"                 guarded         a watchdog process that starts before the fault\n" +
			"                 one-shot        the fault finishes immediately and cannot be rolled back\n" +
			"  RECOVERABLE  \"maybe\" means that the fault ends normally, but the server may keep damage from it.\n" +
			"               Where that can happen, the fault starts only if you accept the damage.\n" +
			"  RESUMABLE    The fault can be injected again for its remaining time after a restart.\n" +
			"  NEEDS        The capability that the node must have. See `mooringctl doctor`.\n" +
			"  TIER         The minimum kernel support:\n" +
			"                 base     any supported kernel\n" +
			"                 packets  BPF programs on network interfaces\n" +
			"                 uprobes  BPF programs in user-space processes\n" +
			"                 unified  cgroup v2\n" +
			"                 hooks    BPF programs in kernel functions",
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			var all []kindInfo
			for _, k := range chaos.Kinds() {
				all = append(all, infoOf(k))
			}
			if c.format == "json" {
				return c.json(map[string]any{"kinds": all})
			}
			if conflicts {
				return c.printConflicts(all)
			}
			return c.printKinds(all)
		},
	}
	cmd.Flags().BoolVar(&conflicts, "conflicts", false, "show which kinds cannot be active at the same time")
	return cmd
}

func (c *client) faultExplainCommand() *cobra.Command {
	var duration time.Duration
	var set []string
	cmd := &cobra.Command{
		Use:   "explain KIND INSTANCE --duration D [--set NAME=VALUE]...",
		Short: "Describe the effect, scope and end of a fault without starting it",
		Long: "explain describes what `fault start` would do with the same arguments, for review and approval. It\n" +
			"does not contact the agent. Use `fault start --dry-run` to have the agent check the fault and list\n" +
			"each change.",
		Example: "  mooringctl fault explain net-partition orders-0 --duration 30s --set peers=10.1.0.0/16",
		Args:    exactArgs("KIND", "INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("duration") && !recoverable(args[0]) {
				duration = oneShotDeadline
			}

			p, err := parseParams(set)
			if err != nil {
				return err
			}

			e, err := chaos.Explain(chaos.Spec{UID: "explained", Kind: args[0], Instance: args[1], Params: p, Duration: duration}, nil)
			if err != nil {
				return err
			}
			if c.format == "json" {
				return c.json(map[string]string{"explanation": e.String()})
			}

			_, err = fmt.Fprint(c.out, labelled(e))
			return err
		},
	}
	cmd.Flags().DurationVar(&duration, "duration", 0, "how long the fault lasts, such as 10s (required except for one-shot faults)")
	cmd.Flags().StringArrayVar(&set, "set", nil, "fault parameter as NAME=VALUE; can be repeated")
	return cmd
}

// labelled formats an explanation with one field per line.
func labelled(e chaos.Explanation) string {
	var b strings.Builder
	for _, f := range [][2]string{
		{"Effect", e.Does}, {"Scope", e.Whom}, {"Ends", e.Ends}, {"Verification", e.Then}, {"Conflicts", e.Beside},
	} {
		if f[1] != "" {
			fmt.Fprintf(&b, "%s: %s\n", f[0], f[1])
		}
	}
	return b.String()
}

func infoOf(k chaos.Kind) kindInfo {
	info := kindInfo{
		Name:        k.Name,
		Help:        k.Help,
		Family:      string(k.Family),
		Needs:       k.Needs,
		Ending:      string(k.Ending),
		Tier:        string(k.Tier()),
		Recoverable: k.Recoverable(),
		Resumable:   k.Resumable(),
		Damage:      k.MayDamage(),
		MaxDuration: k.MaxDuration.String(),
		Params:      []paramInfo{},
		Example:     "mooringctl fault start " + k.Name + " orders --duration 30s",
		longest:     k.MaxDuration,
	}
	for _, other := range chaos.Kinds() {
		if k.Excludes(other) {
			info.Conflicts = append(info.Conflicts, other.Name)
		}
		if k.Meets(other) {
			info.Apart = append(info.Apart, other.Name)
		}
	}

	if k.ByController || k.WholeNode() {
		info.Example = "kubectl mooring chaos run --policy orders --fault " + k.Name + " --duration 5m"
	}

	for _, p := range k.Params {
		info.Params = append(info.Params, paramInfo{p.Name, p.Help, p.Required, p.Default, p.Example})
		if p.Required || p.Usual {
			info.Example += " " + screen.SetFlag(p.Name, p.Example)
		}
	}
	return info
}

func (c *client) printKinds(all []kindInfo) error {
	t := screen.Table(c.out, "KIND", "FAMILY", "ENDING", "RECOVERABLE", "RESUMABLE", "NEEDS", "TIER", "MAX DURATION", "PARAMETERS")
	for _, k := range all {
		var params []string
		for _, p := range k.Params {
			params = append(params, p.Name+"="+p.Example)
		}

		recoverable := "yes"
		switch {
		case !k.Recoverable:
			recoverable = "no"
		case k.Damage != "":
			recoverable = "maybe"
		}

		resumable := "yes"
		if !k.Resumable {
			resumable = "no"
		}

		screen.CleanRow(t, k.Name, k.Family, k.Ending, recoverable, resumable, k.Needs, k.Tier, units.ExactDuration(k.longest),
			strings.Join(params, " "))
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}

	for _, k := range all {
		fmt.Fprintf(c.out, "\n%s: %s\n", k.Name, strings.TrimSpace(k.Help+" "+k.Damage))
		for _, p := range k.Params {
			note := "required"
			if !p.Required {
				note = "default " + p.Default
			}
			fmt.Fprintf(c.out, "  %s: %s (%s)\n", p.Name, p.Help, note)
		}
		fmt.Fprintf(c.out, "  %s\n", k.Example)
	}
	return nil
}

// printConflicts prints a matrix with the same kinds in the columns as in the rows.
func (c *client) printConflicts(all []kindInfo) error {
	var tens, ones, b strings.Builder
	for n := range all {
		number := fmt.Sprintf("%2d", n+1)
		tens.WriteByte(number[0])
		ones.WriteByte(number[1])
	}

	fmt.Fprintf(&b, "%25s%s\n%25s%s\n", "", tens.String(), "", ones.String())
	for n, k := range all {
		fmt.Fprintf(&b, "%2d %-22s", n+1, k.Name)
		for _, other := range all {
			cell := "."
			if slices.Contains(k.Conflicts, other.Name) {
				cell = "x"
			}
			if slices.Contains(k.Apart, other.Name) {
				cell = "o"
			}
			b.WriteString(cell)
		}
		b.WriteString("\n")
	}

	b.WriteString("x: The two faults cannot be active on one instance at the same time. A node fault excludes all other faults on its node.\n" +
		"o: The second fault is rejected if both match the same packets or files and one would not take effect. Packet loss always applies.\n" +
		"   Only the most specific fault delays a packet: by statement, then peer, then port, then all traffic. It must be at least as strong as the others.\n" +
		"   No other fault can replace a rate limit, because its delay would add to the delay from the limit.\n" +
		"On cgroup v1, cpu-throttle must start before cpu-burn.\n")
	_, err := fmt.Fprint(c.out, b.String())
	return err
}

// recoverable reports whether a fault kind can be rolled back. It returns true for unknown kinds, which
// a newer agent may support.
func recoverable(kind string) bool {
	k, err := chaos.Find(kind)
	return err != nil || k.Recoverable()
}
