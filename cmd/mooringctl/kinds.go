package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/chaos"
)

// kindInfo is what a program is told of a kind of fault.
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
		Short: "List what can be broken, how each fault ends and whether it can be taken back",
		Long: name + " lists all kinds of faults; it asks no agent. NEEDS is the capability that the node must have, see `mooringctl doctor`.\n" +
			"Faults of two FAMILIES can be on one instance at a time, and many of one: --conflicts shows each pair.\n\n" +
			"TIER is the least that the node has to offer: any supported kernel (base), BPF programs on network interfaces as well (packets),\n" +
			"BPF programs in the code of processes (uprobes), cgroup version 2 (unified), or also BPF programs in the kernel's own functions (hooks).\n\n" +
			"ENDING says what ends a fault when nobody is left to do it: the kernel's own clock (self-expiring), the process that the\n" +
			"fault consists of and that ends with its agent (lifetime-bound), or one that was started before the fault began (guarded).\n" +
			"A one-shot fault is over at once, and what it did cannot be taken back. One that is perhaps RECOVERABLE ends as well as the others, but\n" +
			"a server may keep what it made of it; it begins only where that is accepted. One that is RESUMABLE can be begun again for the rest of\n" +
			"its time where a restart cut it short.",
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
	cmd.Flags().BoolVar(&conflicts, "conflicts", false, "show which kinds cannot be in force together")
	return cmd
}

func (c *client) faultExplainCommand() *cobra.Command {
	var duration time.Duration
	var set []string
	cmd := &cobra.Command{
		Use:   "explain KIND INSTANCE --duration D [--set NAME=VALUE]...",
		Short: "Say what a fault would do, to whom and how it ends, and do nothing",
		Long: "explain says in sentences what `fault start` with the same words would do, for whoever has to agree to it. It asks no agent;\n" +
			"`fault start --dry-run` has the agent check it and shows each change.",
		Example: "  mooringctl fault explain net-partition orders-0 --duration 30s --set peers=10.1.0.0/16",
		Args:    exactly("a KIND", "an INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("duration") && !recoverable(args[0]) {
				duration = oneShotWithin
			}
			p, err := pairs(set)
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
			_, err = fmt.Fprintln(c.out, e)
			return err
		},
	}
	cmd.Flags().DurationVar(&duration, "duration", 0, "how long the fault lasts, such as 10s (required where the fault lasts)")
	cmd.Flags().StringArrayVar(&set, "set", nil, "a parameter of the fault, NAME=VALUE; may be repeated")
	return cmd
}

func infoOf(k chaos.Kind) kindInfo {
	info := kindInfo{
		Name: k.Name, Help: k.Help, Family: string(k.Family), Needs: k.Needs, Ending: string(k.Ending),
		Tier: string(k.Tier()), Recoverable: k.Recoverable(), Resumable: k.Resumable(), Damage: k.MayDamage(), MaxDuration: k.MaxDuration.String(), Params: []paramInfo{},
		Example: "mooringctl fault start " + k.Name + " orders --duration 30s",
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
			info.Example += " --set " + p.Name + "=" + p.Example
		}
	}
	return info
}

func (c *client) printKinds(all []kindInfo) error {
	t := c.table("KIND", "FAMILY", "ENDING", "RECOVERABLE", "RESUMABLE", "NEEDS", "TIER", "AT MOST", "PARAMETERS")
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
			recoverable = "perhaps"
		}
		resumable := "yes"
		if !k.Resumable {
			resumable = "no"
		}
		row(t, k.Name, k.Family, k.Ending, recoverable, resumable, k.Needs, k.Tier, k.MaxDuration, strings.Join(params, " "))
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
	b.WriteString("x: while one of the two is in force on an instance, the other is refused there. What is of a whole node is alone on its node.\n" +
		"o: it is refused where both are for the same packets or files and one of them would not hold there. What is lost is lost, whatever else is in force.\n" +
		"   A packet is held back by one fault: for its statement, else its peer, else its port, else all. That one has to be at least as strong as the others.\n" +
		"   Nothing makes up for a limit of the rate: what another one holds back would come on top of it.\n" +
		"On cgroup version 1 cpu-throttle has to begin before cpu-burn.\n")
	_, err := fmt.Fprint(c.out, b.String())
	return err
}

// recoverable says whether what a fault of this kind does can be taken back; an
// agent may know kinds that this program does not.
func recoverable(kind string) bool {
	k, err := chaos.Find(kind)
	return err != nil || k.Recoverable()
}
