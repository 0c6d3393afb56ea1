// Command monitoring runs every query of every dashboard against a real
// Prometheus that scrapes the real agent while PostgreSQL with a replica, MariaDB
// and Redis are under load, with the variables filled in, and fails on each that
// returns no data. It does so twice: with classic histograms and with native ones.
// What no agent can have on this machine is asked of the exporter's example of all
// metrics, by a third Prometheus, and of a real agent by cmd/test/e2e.
//
// It runs as root and installs nothing: servers come from the Debian tree in the
// cache folder, mounted in a mount namespace of its own, Prometheus from the same
// cache, and all of them listen on loopback.
package main

import (
	"context"
	"flag"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

type options struct {
	rules   string
	example string
	warm    time.Duration
	probe   string
}

func main() { os.Exit(run()) }

func run() int {
	var o options
	flag.StringVar(&o.rules, "rules", "deploy/monitoring/rules", "folder of the rule files")
	flag.StringVar(&o.example, "example", examplePath, "page with all metrics")
	flag.DurationVar(&o.warm, "warm", 2*time.Minute, "how long the load runs before the queries")
	flag.StringVar(&o.probe, "probe", "tracepoint", "statement probe of the agent")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return lab.Run(ctx, "monitorcheck", func(ctx context.Context, dir string, figures *lab.Figures) error {
		return check(ctx, dir, o, figures)
	})
}
