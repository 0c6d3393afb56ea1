package main

import (
	"io"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatCommands(t *testing.T) {
	contract.Check(t, "commands", contract.CommandFacts("mooring-controller", root(io.Discard), "identity"))
}
