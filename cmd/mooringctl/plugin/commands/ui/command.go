// Package ui implements the command ui, which serves the web UI on loopback with the user's own credentials.
package ui

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
)

const help = `ui serves read-only pages of the fleet, its statements, nodes and drills on 127.0.0.1, until you
interrupt it. Open the address that it prints. The address contains a secret that is new for each run.

The command requires the ClusterRole mooring-diagnose in each namespace that you open. To list the fleet
with -A, and to show the nodes, it requires that role in Mooring's own namespace. To show experiments,
it requires the ClusterRole mooring-view, and for their reports the permission to get ConfigMaps.`

// NewCommand returns the ui command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var port uint16
	cmd := &cobra.Command{
		Use:     "ui",
		Short:   "Browse load, statements and incidents in a web browser",
		Long:    help,
		Example: "  " + c.Name + " ui -n shop\n  " + c.Name + " ui -A --port 8080",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), c, port) },
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "local `PORT` to listen on (default: a free one)")
	return cmd
}

func run(ctx context.Context, c *plugin.Client, port uint16) error {
	if c.Format != "" {
		return plugin.Invalidf("ui does not support -o: to write a page to a file, run `%s diagnose POD -o html`", c.Name)
	}
	session, err := c.Open()
	if err != nil {
		return err
	}
	c.FindSystemNamespace(ctx, session)

	// A missing permission or an interactive login belongs in the terminal.
	source := &source{
		client:  c,
		session: session,
	}
	source.readsConfig = source.may(ctx, "get", "mooringconfigs", "")
	if err := source.fleet(ctx, &page.Fleet{}); err != nil {
		return err
	}
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return plugin.Failf("%w: choose another --port", err)
	}

	s := site{
		source: source,
		access: source.access(ctx),
		secret: rand.Text(),
		now:    c.Now,
	}
	server := &http.Server{Handler: s.handler(), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}
	fmt.Fprintf(c.Out, "Open http://%s/%s/\nPress Ctrl+C to stop.\n", l.Addr(), s.secret)

	err = transport.Serve(ctx, server, l)
	if err != nil {
		return plugin.Failf("serve the web UI: %w", err)
	}
	return nil
}
