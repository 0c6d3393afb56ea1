// Command suites holds the table of Mooring's test suites, and runs those that have no valid result:
//
//	make suites                    # the release check: what is valid, and how long the rest will take
//	make test-release              # run the rest
//	make test-release SINCE=main   # the suites and variants that cover a file changed since that revision
//	make test-release SUITES='e2e-* demo'
//
// A result is recorded with its commit and a fingerprint of the suite's command and covered files. It is valid for
// every work tree with the same fingerprint, so it survives a rebase and is shared between clones. A failure does not
// stop the run, and an interrupted suite records nothing.
//
// To add a suite, add a row in table.go, or in variants.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const (
	exitIncomplete = 1
	exitUsage      = 2
)

// errIncomplete means that a run has ended while a selected suite has no valid pass.
var errIncomplete = errors.New("not every suite has passed; run the same command again to resume")

type options struct {
	selection
	run, describe bool
	// dir holds the results and the logs.
	dir string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := execute(ctx, parse(), checkout("."), table(), os.Stdout)
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "suites:", err)
	if errors.Is(err, errIncomplete) {
		os.Exit(exitIncomplete)
	}
	os.Exit(exitUsage)
}

func parse() options {
	var o options
	flag.BoolVar(&o.run, "run", false, "run the selected suites that have no valid pass")
	flag.BoolVar(&o.describe, "describe", false, "print the command, needs and covered paths of the selected suites")
	flag.StringVar(&o.since, "since", "", "select only the suites that cover a file changed since this `revision`")
	flag.StringVar(&o.dir, "results", "", "`folder` for results and logs (default: suites in the cache directory)")
	flag.Parse()
	o.names = flag.Args()
	return o
}

func execute(ctx context.Context, o options, tree checkout, all []suite, out io.Writer) error {
	selected, err := o.apply(tree, all)
	if err != nil {
		return err
	}
	if o.describe {
		describe(out, selected)
		return nil
	}
	if o.dir == "" {
		cache, err := dbserver.Cache()
		if err != nil {
			return err
		}
		o.dir = filepath.Join(cache, "suites")
	}

	r := runner{tree: tree, store: store(o.dir), out: out}
	if o.run {
		if err := r.runAll(ctx, selected); err != nil {
			return err
		}
	}

	statuses, err := r.statuses(selected)
	if err != nil {
		return err
	}
	if err := r.report(statuses); err != nil {
		return err
	}
	if o.run && len(pending(statuses)) > 0 {
		return errIncomplete
	}
	return nil
}
