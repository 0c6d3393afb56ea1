package contract

import (
	"fmt"
	"iter"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands yields root and all commands below it, each with its path. The path of root is name.
func Commands(name string, root *cobra.Command) iter.Seq2[string, *cobra.Command] {
	return func(yield func(string, *cobra.Command) bool) {
		if !yield(name, root) {
			return
		}
		for _, sub := range root.Commands() {
			for path, cmd := range Commands(name+" "+sub.Name(), sub) {
				if !yield(path, cmd) {
					return
				}
			}
		}
	}
}

// CommandFacts lists the commands, aliases and flags of a program. Inherited flags are listed for each command,
// so a flag may move to a parent. hostDefaults names the flags whose default is the machine's host name.
func CommandFacts(name string, root *cobra.Command, hostDefaults ...string) []string {
	hostname, _ := os.Hostname() // without one, the comparison reports the flag
	var facts []string
	for path, cmd := range Commands(name, root) {
		cmd.InitDefaultVersionFlag()
		facts = append(facts, path)
		for _, alias := range cmd.Aliases {
			facts = append(facts, path+" alias "+alias)
		}

		add := func(f *pflag.Flag) {
			value := fmt.Sprintf("%q", f.DefValue)
			if slices.Contains(hostDefaults, f.Name) && f.DefValue == hostname {
				value = "HOSTNAME"
			}

			fact := fmt.Sprintf("%s --%s %s default %s", path, f.Name, f.Value.Type(), value)
			if f.NoOptDefVal != "" && f.Value.Type() != "bool" {
				fact += fmt.Sprintf(" bare %q", f.NoOptDefVal)
			}
			if f.Shorthand != "" {
				fact += " = -" + f.Shorthand
			}
			facts = append(facts, fact)
		}
		cmd.LocalFlags().VisitAll(add)
		cmd.InheritedFlags().VisitAll(add)
	}
	return facts
}
