package bed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

const ProbeLogins = "/run/mooring-logins.json"

const (
	Socket         = "/run/mooring/agent.sock"
	StateDir       = "/var/lib/mooring"
	metricsAddress = "127.0.0.1:9750"
	startTimeout   = 10 * time.Minute
)

// Agent is the guest's agent, with the default paths.
type Agent struct {
	rig.Agent
	// NoProbe turns the statement probe off, which takes minutes to load in emulation.
	NoProbe bool
}

// Start starts the agent and waits until it is ready.
func (a *Agent) Start(ctx context.Context) error {
	flags := []string{"--discover=2s"}
	if a.NoProbe {
		flags = append(flags, "--probe=off")
	}
	if err := a.Launch(flags...); err != nil {
		return err
	}
	return a.Await(ctx, startTimeout, "the agent", ready)
}

// AwaitReady waits for an agent that systemd has started.
func (a *Agent) AwaitReady(ctx context.Context) error {
	return rig.Poll(ctx, startTimeout, "the agent", ready)
}

func ready(ctx context.Context) error {
	_, err := poll(ctx)
	return err
}

// Show runs mooringctl and prints the command with its output.
func (d *Bed) Show(ctx context.Context, args ...string) error {
	_, err := d.ShowOutput(ctx, args...)
	return err
}

// ShowOutput is like Show, and also returns the output.
func (d *Bed) ShowOutput(ctx context.Context, args ...string) (string, error) {
	out, err := d.Agent.Ctl(ctx, args...)
	// One write, so that concurrent commands do not interleave.
	d.Logf("$ mooringctl %s%s", strings.Join(args, " "), strings.ReplaceAll("\n"+strings.TrimRight(out, "\n"), "\n", "\n         "))
	return out, err
}

// Refresh returns once the agent has published a snapshot that it started after the call.
func (a *Agent) Refresh(ctx context.Context) error {
	last := time.Now()
	newer := 0
	return Await(ctx, "a new snapshot of the agent", func() (bool, error) {
		s, err := poll(ctx)
		if at := s.GetTime().AsTime(); at.After(last) {
			last = at
			newer = newer + 1
		}
		return newer == 2, err
	})
}

// poll reads the status without mooringctl. Starting that program in a loop would keep an emulated CPU busy.
func poll(ctx context.Context) (*agentpb.StatusReply, error) {
	return Call(ctx, agentpb.AgentClient.Status, &agentpb.StatusRequest{})
}

// Call sends one request to the agent's socket.
func Call[Request, Reply any](
	ctx context.Context, method func(agentpb.AgentClient, context.Context, *Request, ...grpc.CallOption) (*Reply, error), r *Request,
) (*Reply, error) {
	conn, err := grpc.NewClient("unix://"+Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, fmt.Errorf("connect to the agent: %w", err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return method(agentpb.NewAgentClient(conn), ctx, r)
}

// Status is what the agent knows.
func (a *Agent) Status(ctx context.Context) (*agentpb.StatusReply, error) {
	out, err := a.Ctl(ctx, "status", "-o", "json")
	if err != nil {
		return nil, err
	}
	s := &agentpb.StatusReply{}
	return s, protojson.Unmarshal([]byte(out), s)
}

// Instance is what the agent knows of one database.
func (a *Agent) Instance(ctx context.Context, name string) (*agentpb.Instance, error) {
	s, err := a.Status(ctx)
	if err != nil {
		return nil, err
	}
	for _, in := range s.GetInstances() {
		if in.GetName() == name {
			return in, nil
		}
	}
	return nil, fmt.Errorf("the agent does not list %q", name)
}

// Fault is what the agent knows of one fault.
func (a *Agent) Fault(ctx context.Context, uid string) (*agentpb.Fault, error) {
	s, err := a.Status(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range s.GetFaults() {
		if f.GetUid() == uid {
			return f, nil
		}
	}
	return nil, fmt.Errorf("the agent does not list fault %q", uid)
}

// Metric sums the series of /metrics that have this name and all of these
// label pairs, written as they stand there: `instance="/demo/orders"`.
func Metric(ctx context.Context, name string, labels ...string) (float64, error) {
	body, err := rig.Get(ctx, "http://"+metricsAddress+"/metrics")
	if err != nil {
		return 0, fmt.Errorf("scrape: %w", err)
	}

	var sum float64
	found := false
	for line := range strings.Lines(body) {
		series, value, ok := strings.Cut(strings.TrimSpace(line), "} ")
		if !ok || !strings.HasPrefix(series, name+"{") {
			continue
		}
		if slices.ContainsFunc(labels, func(l string) bool { return !strings.Contains(series, l) }) {
			continue
		}

		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("read %q: %w", line, err)
		}

		sum = sum + v
		found = true
	}

	if !found {
		return 0, errors.New("no series " + name + "{" + strings.Join(labels, ",") + "}")
	}
	return sum, nil
}

// AwaitExit waits for the end of an agent that somebody else kills.
func (a *Agent) AwaitExit() error {
	select {
	case <-a.Done():
		return nil
	case <-time.After(time.Minute):
		return errors.New("the agent was to be killed and lives")
	}
}
