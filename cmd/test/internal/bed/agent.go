package bed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
)

const ProbeLogins = "/run/mooring-logins.json"

const (
	Socket     = "/run/mooring/agent.sock"
	StateDir   = "/var/lib/mooring"
	metricsURL = "http://127.0.0.1:9750/metrics"
)

// Agent is the agent as an operator runs it: a process of its own.
type Agent struct {
	bin  string
	Args []string // beside those that it always has
	// Cgroup is where it runs, "" for that of this program; untimed has it time no statements.
	Cgroup  string
	NoProbe bool
	Cmd     *exec.Cmd
	LogFile string
	done    chan error
}

// Start runs the binary and waits until it answers; the log goes on in the same file.
func (a *Agent) Start(ctx context.Context) error {
	log, err := os.OpenFile(a.LogFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("open agent log: %w", err)
	}
	defer log.Close()
	a.Cmd = exec.Command(filepath.Join(a.bin, "mooring-agent"), append([]string{"--state-dir", StateDir, "--discover", "2s"}, a.Args...)...)
	a.Cmd.Stdout, a.Cmd.Stderr = log, log
	if a.NoProbe {
		a.Cmd.Args = append(a.Cmd.Args, "--probe=off")
	}
	if a.Cgroup == "" {
		err = a.Cmd.Start()
	} else if err = cgroups.Create(a.Cgroup); err == nil {
		err = cgroups.Start(a.Cgroup, a.Cmd)
	}
	if err != nil {
		return fmt.Errorf("start agent: %w", err)
	}
	a.done = make(chan error, 1)
	go func(cmd *exec.Cmd, done chan<- error) { done <- cmd.Wait() }(a.Cmd, a.done)
	return a.AwaitReady(ctx)
}

// AwaitReady returns when the agent has published its first snapshot.
func (a *Agent) AwaitReady(ctx context.Context) error {
	deadline := time.Now().Add(10 * time.Minute)
	for {
		_, err := poll(ctx)
		if err == nil {
			return nil
		}
		select {
		case werr := <-a.done:
			a.done <- werr
			return fmt.Errorf("agent ended: %w\n%s", werr, a.Log())
		case <-time.After(200 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("agent does not answer: %w\n%s", err, a.Log())
		}
	}
}

func (a *Agent) PID() int { return a.Cmd.Process.Pid }

// Kill ends the agent as the out-of-memory killer would and waits for it.
func (a *Agent) Kill() {
	if a.Cmd.Process.Signal(syscall.SIGKILL) == nil {
		a.Wait()
	}
}

// Wait waits for its end.
func (a *Agent) Wait() { a.done <- <-a.done }

// Log returns the end of what the agent wrote.
func (a *Agent) Log() string {
	b, err := os.ReadFile(a.LogFile)
	if err != nil {
		return err.Error()
	}
	return string(b[max(0, len(b)-6000):])
}

// Ctl runs mooringctl and returns what it printed.
func (a *Agent) Ctl(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, filepath.Join(a.bin, "mooringctl"), append([]string{"--socket", Socket}, args...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return string(out), fmt.Errorf("mooringctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}

// Show runs mooringctl and prints the command with its output.
func (d *Bed) Show(ctx context.Context, args ...string) error {
	out, err := d.Agent.Ctl(ctx, args...)
	// One write, so that concurrent commands do not interleave.
	d.Logf("$ mooringctl %s%s", strings.Join(args, " "), strings.ReplaceAll("\n"+strings.TrimRight(out, "\n"), "\n", "\n         "))
	return err
}

// Refresh returns once the agent has published a snapshot that it started after the call.
func (a *Agent) Refresh(ctx context.Context) error {
	last, newer := time.Now(), 0
	return Await(ctx, "a new snapshot of the agent", func() (bool, error) {
		s, err := poll(ctx)
		if at := s.GetTime().AsTime(); at.After(last) {
			last, newer = at, newer+1
		}
		return newer == 2, err
	})
}

// poll reads the status without mooringctl. Starting that program in a loop would keep an emulated CPU busy.
func poll(ctx context.Context) (*agentpb.StatusReply, error) {
	conn, err := grpc.NewClient("unix://"+Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, fmt.Errorf("connect to the agent: %w", err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return agentpb.NewAgentClient(conn).Status(ctx, &agentpb.StatusRequest{})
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
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, metricsURL, nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, fmt.Errorf("scrape: %w", err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, fmt.Errorf("scrape: %w", err)
	}
	var sum float64
	found := false
	for line := range strings.Lines(string(body)) {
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
		sum, found = sum+v, true
	}
	if !found {
		return 0, errors.New("no series " + name + "{" + strings.Join(labels, ",") + "}")
	}
	return sum, nil
}

// AwaitExit waits for the end of an agent that somebody else kills.
func (a *Agent) AwaitExit() error {
	select {
	case err := <-a.done:
		a.done <- err
		return nil
	case <-time.After(time.Minute):
		return errors.New("the agent was to be killed and lives")
	}
}
