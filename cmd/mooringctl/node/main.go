// Package node is the command line of mooringctl, which inspects and controls the agent on this node through its Unix
// socket. It also starts the kubectl plugin when the program is invoked under that name.
package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// Main selects the command tree by the name of the executable, runs it and returns the exit status.
func Main(version string, argv []string, stdout, stderr io.Writer) int {
	// Match the prefix, because the name ends in .exe on Windows. kubectl accepts both spellings.
	base := filepath.Base(argv[0])
	if strings.HasPrefix(base, "kubectl-mooring") || strings.HasPrefix(base, "kubectl_mooring") {
		return execute(commands.Command("kubectl mooring", version, stdout, stderr), "kubectl mooring", argv[1:], stderr)
	}
	// kubectl runs an executable with this name to get shell completions for the plugin.
	if strings.HasPrefix(base, "kubectl_complete-mooring") {
		return execute(commands.Command("kubectl mooring", version, stdout, stderr), "kubectl mooring",
			append([]string{cobra.ShellCompRequestCmd}, argv[1:]...), stderr)
	}
	return run(version, argv[1:], stdout, stderr)
}

// run runs mooringctl and returns the exit status: 0 for success, 1 if the agent rejected the request or
// failed, and 2 for an invalid command line or request.
func run(version string, args []string, stdout, stderr io.Writer) int {
	// The plugin's command tree provides the completions for `mooringctl kube`.
	if len(args) > 2 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) && args[1] == "kube" {
		return execute(commands.Command("mooringctl kube", version, stdout, stderr), "mooringctl kube",
			append([]string{args[0]}, args[2:]...), stderr)
	}
	c := &client{out: stdout, version: version}
	cmd := c.root()
	cmd.AddCommand(certsCommand(stdout), kubeCommand(version, stdout, stderr))
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	return execute(cmd, "mooringctl", args, stderr)
}

// kubeCommand runs the kubectl plugin as `mooringctl kube`. The plugin parses its own flags.
func kubeCommand(version string, stdout, stderr io.Writer) *cobra.Command {
	return &cobra.Command{
		Use:                "kube",
		Short:              "Manage the databases of a cluster (same as kubectl mooring)",
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			k := commands.Command("mooringctl kube", version, stdout, stderr)
			k.SetArgs(args)
			return k.ExecuteContext(cmd.Context())
		},
	}
}

// execute runs a command line and prints its error.
func execute(cmd *cobra.Command, name string, args []string, stderr io.Writer) int {
	cmd.SetArgs(args)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ran, err := cmd.ExecuteContextC(ctx)
	var failed *agentError
	var local *localError
	var cluster *plugin.Failure
	switch {
	case err == nil:
		return 0
	case errors.As(err, &failed):
		fmt.Fprintf(stderr, "%s: %s\n", name, errorText(failed))
		if failed.code == codes.InvalidArgument {
			return 2
		}
		return 1
	case errors.As(err, &local):
		fmt.Fprintf(stderr, "%s: %s\n", name, errorText(local))
		return 1
	case errors.As(err, &cluster):
		fmt.Fprintf(stderr, "%s: %s\n", name, errorText(err))
		return cluster.ExitStatus()
	}

	if errors.Is(err, context.Canceled) {
		fmt.Fprintf(stderr, "%s: interrupted\n", name)
		return 1
	}

	fmt.Fprintf(stderr, "%s: %s\nrun `%s --help` for usage\n", name, errorText(err), ran.CommandPath())
	return 2
}

// errorText returns an error message without control characters, because it can contain untrusted text.
func errorText(err error) string { return screen.CleanLines(err.Error()) }

// agentError is an error that came from the agent or from reaching it.
type agentError struct {
	code codes.Code
	text string
}

func (e *agentError) Error() string { return e.text }

// maxReplyBytes is enough for the counters of a full node. gRPC's default is 4 MiB.
const maxReplyBytes = 256 << 20

// client holds the global flags and the output stream of one invocation.
type client struct {
	out     io.Writer
	version string
	socket  string
	format  string
	timeout time.Duration
}

func (c *client) root() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "mooringctl",
		Short: "Inspect and manage the database instances on this node",
		Long: "mooringctl connects to the Mooring agent on this node. INSTANCE is the ID of an instance, or its\n" +
			"name if the name is unique. `mooringctl instances` lists both.\n\n" +
			"Exit status: 0 success, 1 the agent rejected the request or failed, 2 invalid command or request.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       c.version,
		Args:          cobra.NoArgs,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if c.format != "table" && c.format != "json" {
				return fmt.Errorf("invalid --output %q: use table or json", c.format)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	f := cmd.PersistentFlags()
	f.StringVar(&c.socket, "socket", "/run/mooring/agent.sock", "path of the agent's Unix socket")
	f.StringVarP(&c.format, "output", "o", "table", "output format: table or json")
	f.DurationVar(&c.timeout, "timeout", 2*time.Minute, "how long to wait for the agent")
	cmd.AddCommand(c.statusCommand(), c.instancesCommand(), c.pinCommand(), c.resizeCommand(), c.faultCommand(),
		c.faultKindsCommand("faults"), c.doctorCommand(),
		c.topCommand(), c.explainCommand(), c.sessionsCommand(), c.queryPlanCommand(), c.recordsCommand(), c.numaCommand(),
		c.simulateCommand(), c.profileCommand(), c.adviseCommand(), c.poolCommand(), c.planCommand())
	c.complete(cmd)
	return cmd
}

// call connects to the agent, runs f and converts gRPC errors to messages for the user.
func (c *client) call(ctx context.Context, f func(context.Context, agentpb.AgentClient) error) error {
	return c.connect(ctx, func(ctx context.Context, conn *grpc.ClientConn) error { return f(ctx, agentpb.NewAgentClient(conn)) })
}

// connect is like call for any of the agent's services.
func (c *client) connect(ctx context.Context, f func(context.Context, *grpc.ClientConn) error) error {
	if _, err := os.Stat(c.socket); err != nil {
		return &agentError{
			codes.Unavailable, fmt.Sprintf("no agent at %s (%v); check that mooring-agent is running and that --socket is correct",
				c.socket, errors.Unwrap(err)),
		}
	}

	options := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxReplyBytes)),
	}
	if c.format != "json" { // JSON output escapes control characters itself
		options = append(options, grpc.WithDefaultCallOptions(grpc.ForceCodec(sanitizingCodec{})))
	}

	conn, err := grpc.NewClient("unix:"+c.socket, options...)
	if err != nil {
		return fmt.Errorf("open %s: %w", c.socket, err)
	}
	defer conn.Close()
	err = f(ctx, conn)
	if s, ok := status.FromError(err); ok && err != nil {
		text := s.Message()
		switch s.Code() {
		case codes.Unavailable:
			if strings.HasSuffix(text, syscall.EACCES.Error()) {
				return &agentError{s.Code(), fmt.Sprintf("only root can connect to the agent at %s: use sudo", c.socket)}
			}
			text = fmt.Sprintf("the agent at %s is not responding: %s", c.socket, text)
		case codes.Canceled:
			text = "interrupted; run `mooringctl status` to see which operations the agent continues"
		case codes.DeadlineExceeded:
			text = fmt.Sprintf("the agent did not finish within %s and continues in the background; check `mooringctl status`",
				units.ExactDuration(c.timeout))
		}
		return &agentError{s.Code(), text}
	}
	return err
}

// callWithTimeout is like call, but applies --timeout.
func (c *client) callWithTimeout(ctx context.Context, f func(context.Context, agentpb.AgentClient) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.call(ctx, f)
}

// json prints v as indented JSON.
func (c *client) json(v any) error { return screen.JSON(c.out, v) }
