package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// agentPort is the default port on which agents accept controller connections.
const agentPort = "9751"

func (c *client) faultStopCommand() *cobra.Command {
	var all bool
	var agents []string
	o := fleet.Options{Log: slog.New(slog.DiscardHandler)}
	cmd := &cobra.Command{
		Use:   "stop UID | --all [--agents HOST,... --tls-dir DIR]",
		Short: "Stop one fault or all faults",
		Long: "stop ends one fault or, with --all, every fault on this node.\n\n" +
			"With --agents, it connects directly to the agents on the listed nodes and stops all their faults.\n" +
			"This needs the controller's certificate, but no API server or controller. If the API server is\n" +
			"available, use `kubectl mooring chaos halt`, which covers the whole cluster and also blocks new\n" +
			"faults.\n\n" +
			"Save the list of agents before you need it:\n\n" +
			"  kubectl -n mooring-system get pods -l app.kubernetes.io/name=mooring-agent -o jsonpath='{.items[*].status.podIP}' > agents.txt",
		Example: "  mooringctl fault stop --all\n" +
			"  mooringctl fault stop --all --agents 10.0.0.1,10.0.0.2 --tls-dir certs/controller\n" +
			"  mooringctl fault stop --all --agents @agents.txt --tls-dir certs/controller",
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case all && len(args) > 0:
				return errors.New("--all cannot be combined with a UID")
			case !all && len(args) != 1:
				return errors.New("specify the fault's UID or --all")
			case len(agents) > 0 && (!all || o.TLSDir == ""):
				return errors.New("--agents requires --all and --tls-dir with the controller's certificate")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(agents) > 0:
				all, err := expandAgentFiles(agents)
				if err != nil {
					return err
				}
				return c.haltAgents(cmd.Context(), o, all)
			case all:
				return c.stopAll(cmd.Context())
			}
			return c.apply(cmd.Context(), &agentpb.ApplyRequest{Uid: args[0], Withdraw: true})
		},
	}
	f := cmd.Flags()
	f.BoolVar(&all, "all", false, "stop all active faults")
	f.StringSliceVar(&agents, "agents", nil,
		"stop faults on these nodes instead of this one: HOST, HOST:PORT, or @FILE with addresses separated by spaces or newlines")
	f.StringVar(&o.TLSDir, "tls-dir", "", "directory with the controller's tls.crt, tls.key and ca.crt")
	f.StringVar(&o.ServerName, "agent-name", "mooring-agent", "DNS name expected in the agents' certificate")
	return cmd
}

// expandAgentFiles replaces each @FILE argument with the addresses in that file.
func expandAgentFiles(agents []string) (all []string, err error) {
	for _, a := range agents {
		name, file := strings.CutPrefix(a, "@")
		if !file {
			all = append(all, a)
			continue
		}

		text, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read the list of agents: %w", err)
		}
		if len(bytes.TrimSpace(text)) == 0 {
			return nil, fmt.Errorf("%q lists no agents", name)
		}
		all = append(all, strings.Fields(string(text))...)
	}
	return all, nil
}

// stopAll ends every fault of this node.
func (c *client) stopAll(ctx context.Context) error {
	return c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) error {
		s, err := a.Status(ctx, &agentpb.StatusRequest{})
		if err != nil {
			return err
		}

		var ended []*agentpb.Fault
		var errs []error
		for _, w := range fleet.Withdraw(ctx, a, 0, s.Stoppable()) {
			f := w.Fault
			if w.Err != nil {
				errs = append(errs, fmt.Errorf("stop %s %s: %s", f.GetKind(), f.GetUid(), fleet.Text(w.Err)))
				continue
			}

			ended = append(ended, w.Now)
			if w.Now.GetPhase() != "ended" {
				why := "see NOTE above"
				if c.format == "json" {
					why = w.Now.GetError()
				}
				errs = append(errs, fmt.Errorf("%s %s has not ended: %s", f.GetKind(), f.GetUid(), why))
			}
		}

		if c.format == "json" {
			err = c.json(&agentpb.StatusReply{Faults: ended, Time: s.GetTime(), NodeName: s.GetNodeName()})
		} else if len(ended)+len(errs) == 0 {
			_, err = fmt.Fprintln(c.out, "no active faults")
		} else {
			err = c.printFaults(ended)
		}
		if len(errs) > 0 {
			return &agentError{codes.Aborted, errors.Join(errs...).Error()}
		}
		return err
	})
}

// haltAgents stops all faults on remote agents and prints the result for each.
func (c *client) haltAgents(ctx context.Context, o fleet.Options, agents []string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	type result struct {
		Agent string   `json:"agent"`
		Ended []string `json:"ended"`
		Error string   `json:"error,omitempty"`
	}
	results := make([]result, len(agents))
	addresses := slices.Clone(agents)
	for i, a := range agents {
		if _, _, err := net.SplitHostPort(a); err != nil {
			addresses[i] = net.JoinHostPort(strings.Trim(a, "[]"), agentPort)
		}
	}

	for i, h := range fleet.Halt(ctx, o, addresses) {
		results[i] = result{Agent: addresses[i], Ended: h.Ended}
		if h.Err != nil {
			results[i].Error = strings.ReplaceAll(fleet.Text(h.Err), "\n", "; ")
		}
	}

	// Print failures last, where the user sees them.
	slices.SortStableFunc(results, func(a, b result) int { return min(1, len(a.Error)) - min(1, len(b.Error)) })
	t := screen.Table(c.out, "AGENT", "ENDED", "ERROR")
	failed := 0
	for _, r := range results {
		screen.CleanRow(t, r.Agent, len(r.Ended), r.Error)
		failed += min(1, len(r.Error))
	}

	printed := t.Flush
	if c.format == "json" {
		printed = func() error { return c.json(results) }
	}
	if err := printed(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	if failed > 0 {
		return &agentError{
			codes.Unavailable, fmt.Sprintf("%d of %d agents did not stop all their faults; the remaining faults end at their deadlines",
				failed, len(agents)),
		}
	}
	return nil
}
