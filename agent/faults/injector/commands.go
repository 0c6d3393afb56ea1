package injector

import (
	"errors"
	"strings"

	"github.com/mooring-dev/mooring/agent/system/command"
)

// Commands holds the custom commands that the node's operator allows faults to run.
type Commands struct {
	path string
	list command.List
}

// NewCommands returns a Commands that allows nothing until Load has read the file at path.
func NewCommands(path string) *Commands { return &Commands{path: path} }

// Load reads the allowed commands and returns their names. It must not run concurrently with Manager.Start.
func (cs *Commands) Load() (string, error) {
	if cs.path == "" {
		return "", errors.New("no command is allowed: list the allowed commands in a file and pass it with --commands")
	}
	var err error

	cs.list, err = command.Read(cs.path)
	if err != nil {
		return "", err
	}

	return "allowed: " + strings.Join(cs.list.Names(), ", "), nil
}
