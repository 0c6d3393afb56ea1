package node

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/chaos"
)

var (
	substitution = regexp.MustCompile(`\$\(([^)]*)\)`)
	shellWord    = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
	quotedText   = regexp.MustCompile(`'[^']*'|"[^"]*"`)
	placeholder  = regexp.MustCompile(`(^|[=/:,])[A-Z][A-Z_-]+($|[=/:,])|\.\.\.|…|[<>\[\]()*?;]`)
)

// checkExample returns an error if line cannot be pasted into a shell as it is.
func checkExample(line string) error {
	line, _, _ = strings.Cut(line, " #")
	for _, inner := range substitution.FindAllStringSubmatch(line, -1) {
		if err := checkExample(inner[1]); err != nil {
			return err
		}
	}

	line = strings.TrimSpace(substitution.ReplaceAllString(line, "resize/name"))
	var args []string
	piped := false
	for _, word := range shellWord.FindAllString(line, -1) {
		switch {
		case word == "|" || word == ">":
			piped = true
		case placeholder.MatchString(quotedText.ReplaceAllString(word, "x")):
			return fmt.Errorf("%q is a placeholder or needs quotes", word)
		case !piped:
			args = append(args, strings.Trim(word, `'"`))
		}
	}

	for _, program := range []string{"mooringctl", "kubectl mooring"} {
		if strings.HasPrefix(line, program+" ") {
			cmd, rest, err := tree(program).Find(args[len(strings.Fields(program)):])
			if err != nil {
				return err
			}
			if err := cmd.ParseFlags(rest); err != nil {
				return err
			}
			return errors.Join(cmd.ValidateArgs(cmd.Flags().Args()), cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups())
		}
	}
	return errors.New("the line does not start with the program's name")
}

func TestExamplesCanBePastedIntoAShell(t *testing.T) {
	var examples []string
	for _, program := range []string{"mooringctl", "kubectl mooring"} {
		every(tree(program), func(cmd *cobra.Command) {
			if cmd.Example != "" {
				examples = append(examples, strings.Split(cmd.Example, "\n")...)
			}
		})
	}

	require.Greater(t, len(examples), 40)
	for _, k := range chaos.Kinds() {
		examples = append(examples, infoOf(k).Example)
	}

	for _, line := range examples {
		require.NoError(t, checkExample(line), line)
	}
}

func TestCheckExampleRejectsWhatCannotBePasted(t *testing.T) {
	for _, line := range []string{
		"mooringctl pin INSTANCE",
		"mooringctl pin <instance>",
		"mooringctl pin orders removes the pin",
		"mooringctl pin orders --numa 1",
		"mooringctl fault start net-delay orders --duration soon",
		"mooringctl fault start table-lock orders --set table=NAME",
		"mooringctl fault start statement-delay orders --set statement=select * from t",
		"kubectl mooring wait $(kubectl mooring resize --nonsense)",
		"pin orders",
	} {
		require.Error(t, checkExample(line), line)
	}
}
