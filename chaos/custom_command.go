package chaos

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func customCommand() Kind {
	return Kind{
		Name:        "custom-command",
		Help:        "Runs a command that the node's administrator has allowed, and runs its revert command at the end.",
		Family:      Custom,
		Needs:       "custom-command",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "command", Help: "name of an allowed command; mooringctl doctor lists them", Required: true, Example: "stale-mount"},
			{
				Name:    "arguments",
				Help:    "arguments of the command, as comma-separated NAME=VALUE pairs",
				Default: noArguments,
				Example: "volume=backup-1",
			},
		},
		plan: planCustomCommand,
	}
}

// noArguments is the parameter value for a command without arguments.
const noArguments = "none"

// maxArgument is the longest value of an argument in bytes.
const maxArgument = 256

// word matches the name of a command or an argument.
var word = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

func planCustomCommand(p *params) build {
	name, given := p.values["command"]
	if given && (len(name) > 63 || !word.MatchString(name)) {
		p.malformed("command", "up to 63 lowercase letters, digits and dashes")
	}

	arguments := map[string]string{}
	if list := p.values["arguments"]; list != noArguments {
		for pair := range strings.SplitSeq(list, ",") {
			key, value, _ := strings.Cut(pair, "=")
			_, twice := arguments[key]
			printable := utf8.ValidString(value) && !strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) })
			if twice || !word.MatchString(key) || value == "" || len(value) > maxArgument || !printable {
				p.malformed("arguments", "comma-separated NAME=VALUE pairs with unique names, such as volume=backup-1")
				break
			}
			arguments[key] = value
		}
	}

	return func(t Target, _ time.Duration) ([]change.Change, error) {
		if t.Command == nil {
			return nil, fmt.Errorf("the cgroup of instance %q is unknown, and the command needs it: retry after the next discovery scan",
				t.Instance.ID)
		}
		run, err := t.Command(name, arguments)
		if err != nil {
			return nil, err
		}
		return []change.Change{{Class: change.Command, Command: &run}}, nil
	}
}
