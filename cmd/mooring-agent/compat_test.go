package main

import (
	"io"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatCommands(t *testing.T) {
	contract.Check(t, "commands", contract.CommandFacts("mooring-agent", root(io.Discard, io.Discard), "node"))
}
