package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

// broken is the cgroup that the server of this part has to itself.
func broken() string { return fmt.Sprintf("mooring-bench-%d", os.Getpid()) }

// breakage is a fault in the words of the agent.
type breakage struct {
	kind   string
	params map[string]string
}

// breakages are the faults that need neither a network of the server's own nor another
// kernel than this one.
var breakages = []breakage{{"freeze", nil}, {"thread-limit", map[string]string{"spare": "200", "accept": "damage"}}}

// onRedis gives Redis cgroups of its own, starts an agent with these flags and has do break it.
func (b *bench) onRedis(ctx context.Context, do func(*breaker) error, flags ...string) (err error) {
	leave, err := lab.Apart(b.redis.PID, broken())
	defer func() { err = errors.Join(err, leave()) }()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.programs.Stop()) }()
	agent, err := b.launchAgent(flags...)
	if err != nil {
		return err
	}

	conn, err := grpc.NewClient("unix:"+b.agent.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("reach the agent: %w", err)
	}
	defer conn.Close()
	f := &breaker{agent: agentpb.NewAgentClient(conn)}
	if err = f.find(ctx); err == nil {
		err = do(f)
	}

	if err != nil {
		return errors.Join(err, agent.Died())
	}
	return nil
}

// breaker breaks one instance.
type breaker struct {
	agent    agentpb.AgentClient
	instance string
	begun    int
}

// find waits until the agent knows the server under its own cgroup.
func (f *breaker) find(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for range 100 {
		s, err := f.agent.Status(ctx, &agentpb.StatusRequest{}, grpc.WaitForReady(true))
		if err != nil && grpcstatus.Code(err) != codes.FailedPrecondition { // as while it probes the node
			return fmt.Errorf("ask the agent: %w", err)
		}

		for _, in := range s.GetInstances() {
			if strings.HasSuffix(in.GetCgroup(), "/"+broken()) && in.GetShared() == "" {
				f.instance = in.GetId()
				return nil
			}
		}
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return errors.New("the agent does not find Redis in its own cgroup")
}

// begin starts a fault and returns its ID.
func (f *breaker) begin(ctx context.Context, x breakage) (uid string, err error) {
	f.begun++
	uid = fmt.Sprintf("%s-%d", x.kind, f.begun)
	_, err = f.agent.Apply(ctx, &agentpb.ApplyRequest{Uid: uid, Instance: f.instance, Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: x.kind, Params: x.params, Duration: durationpb.New(time.Minute)},
	}})
	if err != nil {
		return "", fmt.Errorf("begin %s: %w", uid, err)
	}
	return uid, nil
}

// end withdraws a fault, and fails unless its rollback is verified.
func (f *breaker) end(ctx context.Context, uid string) error {
	r, err := f.agent.Apply(ctx, &agentpb.ApplyRequest{Uid: uid, Withdraw: true})
	if err != nil {
		return fmt.Errorf("end %s: %w", uid, err)
	}
	if x := r.GetFault(); x.GetPhase() != "ended" || !x.GetVerified() || len(x.GetResidue()) > 0 {
		return fmt.Errorf("%s is %s: %s %v", uid, x.GetPhase(), x.GetError(), x.GetResidue())
	}
	return nil
}
