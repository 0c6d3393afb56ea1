package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// trial is a round of faults that are in force.
type trial struct {
	controller *controller
	asked      []*agentpb.ApplyRequest
	leased     bool
	before     []string  // how the node was
	over       time.Time // when no effect is to be left
	watch      *watch
	// ended is when each kind was over, once all are.
	ended map[string]span
	// served is how long after that a client of orders had its answer, and clean how long the agent
	// took for the node to be as before, from then on or from its return.
	served, clean time.Duration
	// withoutServer is for how long after the end there was none to answer, which does not count.
	withoutServer time.Duration
}

func (t *trial) uids() (all []string) {
	for _, r := range t.asked {
		all = append(all, r.GetUid())
	}
	return all
}

func (t *trial) close() {
	t.watch.end()
	t.controller.close()
}

// start asks for one more fault, which ends when the first one does.
func (t *trial) start(ctx context.Context, f bed.Fault, leased bool, during time.Duration) error {
	r := bed.Request(fmt.Sprintf("%s-%d", f.Kind, time.Now().UnixMilli()), f, during)
	r.Epoch = 1
	if t.over.IsZero() {
		t.over = time.Now().Add(during)
	}
	if leased {
		r.GetFault().Lease = durationpb.New(during)
		r.GetFault().Duration = durationpb.New(min(4*time.Minute, longest(f.Kind)))
	} else {
		r.GetFault().NotAfter = timestamppb.New(t.over)
	}

	_, err := t.controller.Apply(ctx, r, grpc.WaitForReady(true))
	if err == nil {
		t.asked = append(t.asked, r)
		return nil
	}
	if time.Now().After(t.over) {
		return nil // too late, which begin sees
	}
	return err
}

// longest is how long a fault may last; 0 for a kind that the agent is going to refuse.
func longest(kind string) time.Duration {
	k, _ := chaos.Find(kind)
	return k.MaxDuration
}

// idle waits until each fault has had an effect, by what the kernel shows and by what the agent
// counts, and returns those that had none while there was time.
func (d *suite) idle(ctx context.Context, t *trial) (noEffect, error) {
	for {
		status, err := t.controller.Status(ctx, &agentpb.StatusRequest{})
		if err != nil {
			return nil, fmt.Errorf("ask what the faults do: %w", err)
		}

		counted := map[string]uint64{}
		for _, f := range status.GetFaults() {
			counted[f.GetUid()] = f.GetHits()
		}

		var idle noEffect
		for _, r := range t.asked {
			kind := r.GetFault().GetKind()
			if t.watch.last(kind).IsZero() || counted[r.GetUid()] < enough(kind) {
				idle = append(idle, kind)
				d.strain(kind)
			}
		}
		if len(idle) == 0 || time.Until(t.over) < inForce {
			return idle, nil
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// enough is how many hits are an effect: the first one of a lock is the lock itself, for which
// somebody has to wait.
func enough(kind string) uint64 {
	if kind == "table-lock" {
		return 2
	}
	return 1
}

// readFromDisk evicts a file from the page cache and makes PostgreSQL read it.
func readFromDisk(db *bed.Database) error {
	file, err := os.Open(filepath.Join(db.Dir, "PG_VERSION"))
	if err != nil {
		return err
	}
	defer file.Close()
	// The kernel evicts only clean pages.
	if err := errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		return err
	}
	return askInside(db, "SELECT pg_read_file('PG_VERSION')", answerWithin)
}

// strain brings orders to a limit that its clients do not reach.
func (d *suite) strain(kind string) {
	switch kind {
	case "cpu-throttle", "memory-pressure":
		_ = askInside(d.Orders, bed.SpillSQL, answerWithin) // an answer is not what this is for
	case "file-denied":
		_ = askInside(d.Orders, fileWork(kind), answerWithin) // fails by the fault
	case "disk-throttle":
		if d.cgroupV1 { // only reads are limited there, and the clients' data is cached
			_ = readFromDisk(d.Orders) // a failure shows as a fault without an effect
		}
	case "thread-limit":
		refusals := d.Orders.File("pids.events")
		for range 15 { // each of which has a process
			if c, err := net.Dial("unix", ownSocket(d.Orders)); err == nil {
				defer c.Close()
			}
		}
		// A server that is short of memory takes its time, and who has left by then needs no process for long.
		for end := time.Now().Add(2 * time.Second); d.Orders.File("pids.events") == refusals && time.Now().Before(end); {
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// settle waits until no fault is met any more, and says which were for too long.
func (t *trial) settle() error {
	if t.ended != nil {
		return nil // it was waited for already
	}

	t.watch.expect(t.over)
	// It may be long after the end by now, and a fault that is still met is waited for all the same.
	for time.Since(t.lastMet()) < calm && time.Since(t.over) < bed.RollbackLimit+calm {
		time.Sleep(10 * time.Millisecond)
	}

	t.watch.end()
	t.ended = map[string]span{}
	var errs []error
	for _, r := range t.asked {
		k, err := kindOnThisKernel(r.GetFault().GetKind())
		if err != nil {
			return err
		}
		t.ended[k.Name] = t.watch.ended(k.Name)
		if late, most := t.ended[k.Name].from, mayLast(k, t.leased); late > most {
			errs = append(errs, fmt.Errorf("%s was met %v after its end, and may be for %v", k.Name, late, most))
		}
	}
	return errors.Join(errs...)
}

// lastMet is when one of the faults was met last, or their end where that is later.
func (t *trial) lastMet() time.Time {
	last := t.over
	for _, r := range t.asked {
		if met := t.watch.last(r.GetFault().GetKind()); met.After(last) {
			last = met
		}
	}
	return last
}

// mayLast is how long after its end a fault may be met.
func mayLast(k chaos.Kind, leased bool) time.Duration {
	if k.Ending == chaos.SelfExpiring && !leased {
		return inKernel
	}
	return bed.RollbackLimit
}
