// Package startup has the signal handling, exit statuses and logging that the agent and the controller share.
package startup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/klog/v2"
)

// Run executes cmd until SIGINT or SIGTERM. It returns the exit status: 0 for success, 1 for an error from Failure,
// and 2 for any other error, which counts as wrong usage.
func Run(cmd *cobra.Command, args []string, stdout, stderr io.Writer) int {
	cmd.SetArgs(args)
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := cmd.ExecuteContext(ctx)
	if err == nil {
		return 0
	}

	fmt.Fprintf(stderr, "%s: %v\n", cmd.Name(), err)
	if errors.As(err, new(failure)) {
		return 1
	}

	fmt.Fprintf(stderr, "run `%s --help` for usage\n", cmd.Name())
	return 2
}

type failure struct{ error }

func (f failure) Unwrap() error { return f.error }

// Failure marks an error that occurred after the flags were accepted. It returns nil for nil.
func Failure(err error) error {
	if err == nil {
		return nil
	}
	return failure{err}
}

// Logger returns the program's log and redirects client-go to it, with repeated messages limited to one in 30 seconds.
func Logger(w io.Writer, asJSON bool) *slog.Logger {
	var h slog.Handler = slog.NewTextHandler(w, nil)
	if asJSON {
		h = slog.NewJSONHandler(w, nil)
	}
	klog.SetSlogLogger(slog.New(NewLogLimiter(h, 30*time.Second)).With("component", "client-go"))
	return slog.New(h)
}
