package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
)

// tree is the commands that a program's name stands for.
func tree(name string) *cobra.Command {
	cmd := commands.Command("kubectl mooring", "dev", io.Discard, io.Discard)
	if name == "mooringctl" {
		cmd = (&client{out: io.Discard}).root()
		cmd.AddCommand(certsCommand(io.Discard), kubeCommand("dev", io.Discard, io.Discard))
	}
	cmd.InitDefaultCompletionCmd()
	return cmd
}

// every calls f with a command and all below it.
func every(cmd *cobra.Command, f func(*cobra.Command)) {
	f(cmd)
	for _, c := range cmd.Commands() {
		every(c, f)
	}
}

var (
	blockOfCode = regexp.MustCompile("(?ms)^```.*?^```")
	// usageLine is a synopsis in the generated CLI reference. It has placeholders instead of arguments.
	usageLine = regexp.MustCompile("(?m)^Usage: `.*$")
	// typed is a line that somebody types, up to a comment or another program.
	typed = regexp.MustCompile(`(?m)^(?:\$ )?(mooringctl|kubectl mooring) ([^#|>(\n]*)`)
	// named is a command in a sentence, or in the next step of an alert.
	named = regexp.MustCompile("(?:`|\\| |[;:.] |until |or )(mooringctl|kubectl mooring) ([^`|;:\\n]*)")
)

// exists says what is wrong with a command that a text names. A sentence may leave arguments out.
func exists(root *cobra.Command, rest string) error {
	cmd, words, err := root.Find(strings.Fields(rest))
	if err != nil {
		return err
	}
	if len(words) > 0 && cmd.HasSubCommands() && !strings.HasPrefix(words[0], "-") {
		if err := cmd.ValidateArgs(words[:1]); err != nil {
			return err
		}
	}

	for _, w := range words {
		flag, long := strings.CutPrefix(strings.TrimRight(w, ".,"), "--")
		flag, _, _ = strings.Cut(flag, "=")
		if long && flag != "help" && cmd.Flag(flag) == nil {
			return fmt.Errorf("%s has no --%s", cmd.CommandPath(), flag)
		}
	}
	return nil
}

// runs says what is wrong with a whole command line.
func runs(name, rest string) error {
	cmd, words, err := tree(name).Find(strings.Fields(strings.ReplaceAll(rest, `"`, "")))
	if err == nil {
		err = cmd.ParseFlags(words)
	}
	if errors.Is(err, pflag.ErrHelp) {
		return nil
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	return err
}

func TestDocumentedCommandsExist(t *testing.T) {
	lines := 0
	names := 0
	trees := map[string]*cobra.Command{"mooringctl": tree("mooringctl"), "kubectl mooring": tree("kubectl mooring")}
	require.NoError(t, filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		// The changelog tells of commands as they were.
		if err != nil || d.IsDir() || filepath.Ext(path) != ".md" || d.Name() == "CHANGELOG.md" {
			return err
		}

		text, err := os.ReadFile(path)
		text = usageLine.ReplaceAll(text, nil)
		for _, block := range blockOfCode.FindAll(text, -1) {
			joined := strings.ReplaceAll(string(block), "\\\n", " ")
			for _, m := range typed.FindAllStringSubmatch(joined, -1) {
				lines++
				assert.NoError(t, runs(m[1], m[2]), "%s: %s", path, m[0])
			}
		}

		for _, m := range named.FindAllStringSubmatch(string(blockOfCode.ReplaceAll(text, nil)), -1) {
			names++
			assert.NoError(t, exists(trees[m[1]], m[2]), "%s: %s", path, m[0])
		}
		return err
	}))
	require.Greater(t, lines, 30, "they are found")
	require.Greater(t, names, 80, "they are found")
	require.Error(t, exists(trees["kubectl mooring"], "chaos stop"))
	require.Error(t, exists(trees["mooringctl"], "fault stop --everything"))
	require.Error(t, runs("mooringctl", "fault start net-delay --duration 5s"))
}

func TestHelpHasExamplesThatRunAndFlagsThatAreRead(t *testing.T) {
	inner := regexp.MustCompile(`\$\([^)]*\)`)
	for _, name := range []string{"mooringctl", "kubectl mooring"} {
		every(tree(name), func(cmd *cobra.Command) {
			for _, line := range strings.Split(cmd.Example, "\n") {
				m := typed.FindStringSubmatch(inner.ReplaceAllString(strings.TrimSpace(line), "resize/x"))
				if m == nil {
					require.Empty(t, line, "it begins with the program's name")
					continue
				}
				require.NoError(t, runs(m[1], m[2]), m[0])
			}

			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				// What stands in back quotes becomes the name of the value.
				value, _ := pflag.UnquoteUsage(f)
				require.NotContains(t, value, " ", "%s --%s", cmd.CommandPath(), f.Name)
			})
			var help bytes.Buffer
			cmd.SetOut(&help)
			require.NoError(t, cmd.Help())
			require.NotEmpty(t, help.String())
		})
	}
}
