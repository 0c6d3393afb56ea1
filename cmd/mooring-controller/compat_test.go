package main

import (
	"io"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/compat"
)

func TestCompatCommands(t *testing.T) {
	compat.Check(t, "commands", compat.CommandFacts("mooring-controller", root(io.Discard), "identity"))
}
