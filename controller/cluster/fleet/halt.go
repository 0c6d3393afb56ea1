package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Halted is the result of Halt for one agent.
type Halted struct {
	// Ended lists the UIDs of the stopped faults. It can be set together with Err.
	Ended []string
	Err   error
}

// errNoAnswer means that Halt gave up on an agent, because no agent had responded for connectTimeout.
var errNoAnswer = errors.New("the agent does not respond")

// Halt stops every fault on the agents at the host:port addresses, and returns the results in the same
// order. Use it when no controller is available. It sends each agent the epoch that the agent last saw,
// so it does not fence out the leader. It waits until the faults have ended or ctx ends, and ignores
// o.OnChange.
//
// All agents are contacted concurrently, so an unresponsive one delays no other. Thousands of handshakes
// are slow and finish at about the same time, so none times out while other agents are still responding.
func Halt(ctx context.Context, o Options, addresses []string) []Halted {
	answering, answered, stop := withIdleTimeout(ctx, connectTimeout)
	defer stop()
	return haltAll(ctx, answering, o, addresses, answered)
}

// withIdleTimeout returns a context that is canceled with errNoAnswer when reset is not called for the timeout.
func withIdleTimeout(ctx context.Context, timeout time.Duration) (idle context.Context, reset, stop func()) {
	idle, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(errNoAnswer) })
	return idle, func() { timer.Reset(timeout) }, func() { timer.Stop(); cancel(nil) }
}

// haltAll halts the faults on all agents. The context "answering" limits the wait for each agent's first
// response, and the callback "answered" runs when that response arrives.
func haltAll(ctx, answering context.Context, o Options, addresses []string, answered func()) []Halted {
	shared := newFiles(o.TLSDir, o.ServerName, o.Log)
	all := make([]Halted, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			// Retry once: an agent aborts a slow handshake, and rejects an epoch that was just
			// superseded.
			for range 2 {
				ended, err := haltOne(ctx, answering, &handshaker{files: shared}, address, answered)
				ended = append(all[i].Ended, ended...)
				slices.Sort(ended)
				all[i] = Halted{slices.Compact(ended), err}
				if err == nil || answering.Err() != nil {
					return
				}
			}
		})
	}

	wg.Wait()
	return all
}

// haltOne stops the faults of one agent. It waits for the first response until answering ends, and calls
// answered when that arrives.
func haltOne(ctx, answering context.Context, h *handshaker, address string, answered func()) (ended []string, err error) {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(h), grpc.WithDisableServiceConfig(),
		grpc.WithNoProxy(),
		grpc.WithReadBufferSize(buffer), grpc.WithWriteBufferSize(buffer), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxReply)))
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	defer conn.Close()
	client := agentpb.NewAgentClient(conn)
	s, err := client.Status(answering, &agentpb.StatusRequest{})
	if err != nil {
		return nil, &Error{Node: address, Reason: reasonOf(err, h.failure()), Err: cmp.Or(context.Cause(answering), err)}
	}

	answered()
	var errs []error
	for _, w := range Withdraw(ctx, client, max(1, s.GetEpoch()), s.Stoppable()) {
		f := w.Fault
		switch {
		case w.Err != nil:
			errs = append(errs, fmt.Errorf("stop %s %q: %s", f.GetKind(), f.GetUid(), Text(w.Err)))
		case w.Now.GetPhase() != "ended":
			errs = append(errs, fmt.Errorf("stop %s %q: the fault is %s: %s", f.GetKind(), f.GetUid(), w.Now.GetPhase(), w.Now.GetError()))
		default:
			ended = append(ended, f.GetUid())
		}
	}
	return ended, errors.Join(errs...)
}

// Withdrawal is the result of a request to stop a fault.
type Withdrawal struct {
	Fault *agentpb.Fault // before the request
	Now   *agentpb.Fault // after the request; nil if Err is set
	Err   error
}

// Withdraw stops the given faults on one agent, unless they have ended. The requests are concurrent,
// because stopping a fault can wait for the packets that it has delayed.
func Withdraw(ctx context.Context, client agentpb.AgentClient, epoch uint64, faults []*agentpb.Fault) []Withdrawal {
	var all []Withdrawal
	for _, f := range faults {
		if f.GetPhase() != "ended" {
			all = append(all, Withdrawal{Fault: f})
		}
	}

	var wg sync.WaitGroup
	for i := range all {
		w := &all[i]
		wg.Go(func() {
			reply, err := client.Apply(ctx, &agentpb.ApplyRequest{Uid: w.Fault.GetUid(), Withdraw: true, Epoch: epoch})
			w.Now = reply.GetFault()
			w.Err = err
		})
	}

	wg.Wait()
	return all
}
