package node

import (
	"bytes"
	"context"
	"encoding/json"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// carrier is an agent that carries on a resize, a line further each time that it is asked.
type carrier struct {
	agentpb.UnimplementedAgentServer
	mu    sync.Mutex
	uid   string // of the resize under way
	lines []string
	// state and step are what comes of it.
	state, step string
	away, asked int
	// stays has it never end, and looked is closed when it was asked for it.
	stays  bool
	looked chan struct{}
}

func (a *carrier) Apply(_ context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.GetResize().GetAbort() {
		a.state = "RolledBack"
		a.step = "it was aborted; it has CPU 1000m again"
	} else {
		a.uid = r.GetUid()
	}
	return &agentpb.ApplyReply{Instance: "/db/orders", Resizing: &agentpb.Resizing{Uid: a.uid, State: "Resizing"}}, nil
}

func (a *carrier) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked++
	if a.asked == a.away {
		return nil, status.Error(codes.Unavailable, "it is being started")
	}

	z := &agentpb.Resizing{Uid: a.uid, State: "Soaking", Step: "watched", Done: a.lines[:min(a.asked, len(a.lines))], Percent: 40}
	now := time.Now()
	if a.asked > len(a.lines) && !a.stays {
		z.State = a.state
		z.Step = a.step
		z.Ended = timestamppb.New(now.Add(-time.Second))
	}
	if a.looked != nil && a.asked == 1 {
		close(a.looked)
	}

	return &agentpb.StatusReply{Time: timestamppb.New(now), Instances: []*agentpb.Instance{
		{Id: "/db/orders", Name: "orders", Resources: &agentpb.Resources{CpuMillicores: 500}, Resizing: z},
	}}, nil
}

func TestAResizeIsFollowedToItsEnd(t *testing.T) {
	a := &carrier{lines: []string{"CPU 800m is borne", "CPU 500m is borne"}, state: "Verified", away: 2}
	code, out, stderr := ctl(serve(t, a), "resize", "orders", "--cpu", "500m")
	require.Zero(t, code, stderr)
	require.Equal(t,
		"CPU 800m is borne\nwatched\nCPU 500m is borne\n/db/orders: CPU 500m, memory none (in use 0), cpus , memory nodes \n", out)

	a = &carrier{state: "Verified"}
	code, out, stderr = ctl(serve(t, a), "resize", "orders", "--cpu", "500m", "-o", "json")
	require.Zero(t, code, stderr)
	var reply struct {
		Resources struct{ CPUMillicores string }
	}
	require.NoError(t, json.Unmarshal([]byte(out), &reply), "programs get one answer: %s", out)
	require.Equal(t, "500", reply.Resources.CPUMillicores)

	a = &carrier{state: "RolledBack", step: "it does not bear CPU 800m; it has CPU 1000m again"}
	code, _, stderr = ctl(serve(t, a), "resize", "orders", "--cpu", "500m")
	require.Equal(t, 1, code)
	require.Equal(t, "mooringctl: it does not bear CPU 800m; it has CPU 1000m again\n", stderr)
}

func TestResizeIsReattachedAndAborted(t *testing.T) {
	a := &carrier{uid: "earlier", lines: []string{"CPU 800m is borne"}, state: "Verified"}
	socket := serve(t, a)
	code, out, stderr := ctl(socket, "resize", "orders")
	require.Zero(t, code, stderr)
	require.Contains(t, out, "CPU 800m is borne\n")
	code, out, stderr = ctl(socket, "resize", "orders", "--abort")
	require.Zero(t, code, stderr)
	require.Contains(t, out, "it was aborted; it has CPU 1000m again\n")
	code, _, stderr = ctl(socket, "resize", "ledger")
	require.Equal(t, 2, code)
	require.Contains(t, stderr, `instance "ledger" not found on this node`)
	code, _, stderr = ctl("/nonexistent/agent.sock", "resize", "orders")
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "check that mooring-agent is running", "nobody knows whether one is under way")
}

// twins has two instances of one name.
type twins struct{ fakeAgent }

func (twins) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	z := &agentpb.Resizing{Uid: "earlier"}
	return &agentpb.StatusReply{
		Instances: []*agentpb.Instance{{Id: "/a/orders", Name: "orders", Resizing: z}, {Id: "/b/orders", Name: "orders", Resizing: z}},
	}, nil
}

func TestReattachRejectsAnAmbiguousName(t *testing.T) {
	code, _, stderr := ctl(serve(t, &twins{}), "resize", "orders")
	require.Equal(t, 2, code)
	require.Contains(t, stderr, `2 instances are named "orders": specify an ID`)
	require.Contains(t, stderr, "run `mooringctl resize --help`")
}

func TestInterruptedWatchSaysThatTheResizeContinues(t *testing.T) {
	a := &carrier{stays: true, looked: make(chan struct{})}
	var out bytes.Buffer
	c := &client{out: &out, socket: serve(t, a), format: "table", timeout: time.Minute}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-a.looked
		cancel()
	}()
	cmd := c.resizeCommand()
	cmd.SilenceErrors = true
	cmd.SilenceUsage = true
	cmd.SetArgs(strings.Fields("orders --cpu 500m"))
	err := cmd.ExecuteContext(ctx)
	require.ErrorContains(t, err, "stopped watching; the resize continues: run `mooringctl resize /db/orders` to see its status")
}

// mortal is an agent that is killed over the first request, before it answers, and the next one.
type mortal struct {
	agentpb.UnimplementedAgentServer
	// left is what the next one knows of the instance, nil where there is no next one.
	left    func(uid string) *agentpb.Instance
	asked   chan struct{}
	uid     atomic.Value
	applied atomic.Int32
	looks   atomic.Int32
}

func (a *mortal) Apply(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	if a.applied.Add(1) > 1 {
		return &agentpb.ApplyReply{}, nil
	}
	a.uid.Store(r.GetUid())
	close(a.asked)
	<-ctx.Done()
	return nil, ctx.Err()
}

func (a *mortal) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	if a.looks.Add(1) == 1 {
		return &agentpb.StatusReply{}, nil // it has not found the instance yet
	}
	in := a.left(a.uid.Load().(string))
	in.Id = "/db/orders"
	in.Name = "orders"
	return &agentpb.StatusReply{Time: timestamppb.Now(), Instances: []*agentpb.Instance{in}}, nil
}

// ctl runs a command line, and kills the agent over it.
func (a *mortal) ctl(t *testing.T, line string) (code int, stdout, stderr string) {
	socket := filepath.Join(t.TempDir(), "s")
	start := func() *grpc.Server {
		l, err := net.Listen("unix", socket)
		require.NoError(t, err)
		g := grpc.NewServer()
		agentpb.RegisterAgentServer(g, a)
		go func() { _ = g.Serve(l) }()
		t.Cleanup(g.Stop)
		return g
	}
	a.asked = make(chan struct{})
	first := start()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		code, stdout, stderr = ctl(socket, strings.Fields(line)...)
	}()
	<-a.asked
	first.Stop()
	if a.left != nil {
		start()
	}

	<-ended
	require.EqualValues(t, 1, a.applied.Load(), "nothing is asked for twice")
	return code, stdout, stderr
}

func TestResizeOutcomeSurvivesAnAgentRestart(t *testing.T) {
	over := timestamppb.New(time.Now().Add(-time.Second))
	has := func(millicores int64, z *agentpb.Resizing) func(string) *agentpb.Instance {
		return func(uid string) *agentpb.Instance {
			if z != nil && z.Uid == "" {
				z.Uid = uid
			}
			return &agentpb.Instance{Resources: &agentpb.Resources{CpuMillicores: millicores, MemoryLimitBytes: 1 << 30}, Resizing: z}
		}
	}
	for name, c := range map[string]struct {
		flags string
		left  func(uid string) *agentpb.Instance
		code  int
		says  string
	}{
		"carried on": {
			"--cpu 500m", has(500, &agentpb.Resizing{State: "Verified", Done: []string{"CPU 500m is borne"}, Ended: over}), 0,
			"CPU 500m is borne\n/db/orders: CPU 500m",
		},
		"taken back": {
			"--cpu 500m", has(1000, &agentpb.Resizing{State: "RolledBack", Step: "it does not bear that", Ended: over}), 1,
			"mooringctl: it does not bear that",
		},
		"not begun": {
			"--cpu 500m", has(1000, &agentpb.Resizing{Uid: "earlier", State: "Verified", Ended: over}), 1,
			"was not applied; it has CPU 1 and memory 1Gi",
		},
		"written":           {"--cpu 2 --memory 1073741900", has(2000, nil), 0, "/db/orders: CPU 2,"},
		"written at once":   {"--cpu 500m --at-once", has(500, nil), 0, "/db/orders: CPU 500m"},
		"put back":          {"--memory 2Gi", has(1000, nil), 1, "was not applied"},
		"without its cache": {"--memory 1Gi --cache", has(1000, nil), 1, "was not applied"},
		"another one": {
			"--cpu 500m", has(500, &agentpb.Resizing{Uid: "other", State: "Soaking"}), 1, "another resize of /db/orders is in progress",
		},
		"aborted": {
			"--abort", has(1000, &agentpb.Resizing{Uid: "earlier", State: "RolledBack", Step: "it was aborted", Ended: over}), 0,
			"it was aborted\n",
		},
		"not aborted": {
			"--abort", has(800, &agentpb.Resizing{Uid: "earlier", State: "Soaking"}), 1, "was not aborted and is still in progress",
		},
		"no next agent": {"--cpu 500m --timeout 3s", nil, 1, "no agent has reported orders since"},
		"a dry run":     {"--cpu 500m --dry-run", nil, 1, "is not responding"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, out, stderr := (&mortal{left: c.left}).ctl(t, "resize orders "+c.flags)
			require.Equal(t, c.code, code, stderr)
			require.Contains(t, out+stderr, c.says)
		})
	}
}

func TestNoAgentIsWaitedForThatWasNeverAsked(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	require.NoError(t, err)
	l.SetUnlinkOnClose(false) // as one that was killed leaves it
	require.NoError(t, l.Close())
	code, out, stderr := ctl(socket, "resize", "orders", "--cpu", "500m", "--timeout", "5s")
	require.Equal(t, 1, code)
	require.Empty(t, out)
	require.Contains(t, stderr, "is not responding")
}
