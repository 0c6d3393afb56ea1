package main

import (
	"io"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/compat"
)

func TestCompatCommands(t *testing.T) {
	compat.Check(t, "commands", compat.CommandFacts("mooring-agent", root(io.Discard, io.Discard), "node"))
}
