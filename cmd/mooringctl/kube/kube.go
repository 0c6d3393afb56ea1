package kube

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/root"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/specflags"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// Failure is a command error with a message for the user. Its ExitStatus method returns 1 if the request was
// rejected or failed, 2 if it is invalid, and 3 if the operation is still running after the timeout.
type Failure = plugin.Failure

// Command returns the root command. name is how the user invokes it, such as "kubectl mooring". Tables
// and progress go to out, and warnings to errOut. No connection is made until a command runs.
func Command(name, version string, out, errOut io.Writer) *cobra.Command {
	return root.New(plugin.NewClient(name, out, errOut), version)
}

// Soak parses the --soak and --guard flags of a resize. It returns nil if neither is set.
func Soak(length time.Duration, guards []string) (*v1alpha1.Soak, error) {
	return specflags.ParseSoak(length, guards)
}
