package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// recorded is for about how many system calls of its agent a resize is on record, from when the
// journal is synced.
const recorded = 80

// endings are how resizes came out in the middle of which the agent was killed.
type endings struct {
	old, new, neither int
	// open are those that the next agent found begun and not finished on record.
	open int
}

// note counts one. log is what the next agent wrote when it started.
func (e *endings) note(had, asked, has size, log string) {
	switch has {
	case asked:
		e.new++
	case had:
		e.old++
	default:
		e.neither++
	}
	if strings.Contains(log, "operation rolled back") || strings.Contains(log, "operation was complete") {
		e.open++
	}
}

// kills ends the agent at a random system call of a resize, again and again. What the next one
// leaves is the old size or the new one, never a part of each.
func (s *soak) kills(ctx context.Context, times int) (err error) {
	began := []string{s.Orders.StartTime(), s.Ledger.StartTime()}
	calls, err := kerneltest.NewFatalCalls()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, calls.Close()) }()
	usual := s.Agent.Args
	s.Agent.Kill()
	// Statements need not be timed for this, and most of an agent's start goes into that.
	if _, err := s.nextAgent(ctx, append(slices.Clone(usual), "--probe", "off")); err != nil {
		return err
	}

	all, err := s.callsOfAResize(ctx, calls)
	if err != nil {
		return err
	}

	s.Logf("three of four sizes are in force after %d system calls of the agent", all)
	var e endings
	for n := 1; n <= times; n++ {
		// Most of them come before anything is on record, so that every second agent dies later.
		since := int64(kerneltest.AnyCall)
		at := 1 + rand.Uint64N(all)
		if n%2 == 0 {
			since = unix.SYS_FSYNC
			at = 1 + rand.Uint64N(recorded)
		}
		if err := s.killOnce(ctx, calls, since, at, &e); err != nil {
			return err
		}

		if n%20 == 0 || n == times {
			s.Logf("%d kills: %d times the old size, %d times the new one; %d resizes were on record as begun", n, e.old, e.new, e.open)
		}
	}

	s.Figures.Equal("sizes that were neither the old nor the new one", float64(e.neither), "", 0)
	s.Figures.AtLeast("kills between the record of a resize and its end", float64(e.open), "", float64(times/5))
	s.Agent.Kill()
	_, err = s.nextAgent(ctx, usual)
	return errors.Join(err, s.unharmed(began))
}

// killOnce has the agent resize one of the databases, and die at one of its system calls since
// the next of a kind.
func (s *soak) killOnce(ctx context.Context, calls *kerneltest.FatalCalls, since int64, at uint64, e *endings) error {
	db := []*bed.Database{s.Orders, s.Ledger}[rand.IntN(2)]
	had := sizeOf(db)
	to, err := s.possibleSize(ctx, db)
	if err != nil {
		return err
	}
	if err := calls.Watch(s.Agent.PID(), since, at); err != nil {
		return err
	}

	asked := s.resize(ctx, db, to)
	// It may have refused after all, or made fewer calls than others.
	if err := calls.Watch(s.Agent.PID(), kerneltest.AnyCall, 1); err != nil {
		return err
	}
	if err := s.Agent.AwaitExit(); err != nil {
		return err
	}

	log, err := s.nextAgent(ctx, s.Agent.Args)
	if err != nil {
		return err
	}

	has := sizeOf(db)
	e.note(had, to, has, log)
	if has != had && has != to {
		s.Logf("%s had %v, was to have %v and has %v: %v", db.Name, had, to, has, asked)
	}
	return nil
}

// nextAgent starts an agent with these arguments after the former has ended, and waits until it
// takes requests over the same connection. It returns what that agent has written.
func (s *soak) nextAgent(ctx context.Context, args []string) (string, error) {
	a := s.Agent
	before, err := os.ReadFile(a.LogFile)
	if err != nil {
		return "", fmt.Errorf("read agent log: %w", err)
	}

	a.Args = args
	if err := a.Start(ctx); err != nil {
		return "", err
	}
	if _, err := s.agent.Status(ctx, &agentpb.StatusRequest{}, grpc.WaitForReady(true)); err != nil {
		return "", fmt.Errorf("reach the next agent: %w", err)
	}

	log, err := os.ReadFile(a.LogFile)
	if err != nil {
		return "", fmt.Errorf("read agent log: %w", err)
	}
	return string(log[len(before):]), nil
}

// possibleSize is a random one that the agent would not refuse. An agent that has rehearsed a
// resize takes no more system calls for the next than it always does.
func (s *soak) possibleSize(ctx context.Context, db *bed.Database) (size, error) {
	var err error
	for range 50 {
		to := anySize(runtime.NumCPU())
		r := resizeRequest(db, to)
		r.DryRun = true
		if _, err = s.agent.Apply(ctx, r); err == nil {
			return to, nil
		}
		if !bed.Rejected(err) {
			break
		}
	}
	return size{}, fmt.Errorf("find a size for %s: %w", db.Name, err)
}

// callsOfAResize returns how many system calls the agent makes, in three of four cases at most,
// until a size that it was asked for is in force. What else it does meanwhile is counted, too.
func (s *soak) callsOfAResize(ctx context.Context, calls *kerneltest.FatalCalls) (uint64, error) {
	all := make([]uint64, 12)
	for i := range all {
		to, err := s.possibleSize(ctx, s.Orders)
		if err != nil {
			return 0, err
		}
		if err := calls.Watch(s.Agent.PID(), kerneltest.AnyCall, 0); err != nil {
			return 0, err
		}
		asked := make(chan error, 1)
		go func() { asked <- s.resize(ctx, s.Orders, to) }()
		for len(asked) == 0 && sizeOf(s.Orders) != to {
			runtime.Gosched()
		}

		all[i], err = calls.Made()
		if err != nil {
			return 0, err
		}

		if err := <-asked; err != nil && !bed.Rejected(err) {
			return 0, fmt.Errorf("count the system calls of a resize: %w", err)
		}
	}
	slices.Sort(all)
	return all[len(all)*3/4-1], nil
}
