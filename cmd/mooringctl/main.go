// Command mooringctl inspects and controls the agent on this node through its Unix socket. When invoked
// as kubectl-mooring, it is the kubectl plugin for a whole cluster. It also creates TLS certificates.
package main

import (
	"os"

	"github.com/mooring-dev/mooring/cmd/internal/buildinfo"
	"github.com/mooring-dev/mooring/cmd/mooringctl/node"
)

// version is set by the linker.
var version = "dev"

func main() { os.Exit(node.Main(buildinfo.Version(version), os.Args, os.Stdout, os.Stderr)) }
