package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// run repeats what an agent does until rare mistakes show: random sizes under load, the
// death of the agent in the middle of a resize, and random faults together.
func run(ctx context.Context, d *bed.Bed) error {
	conn, err := grpc.NewClient("unix:"+bed.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("reach the agent: %w", err)
	}
	defer conn.Close()
	s := &soak{Bed: d, agent: agentpb.NewAgentClient(conn)}
	for _, part := range []struct {
		title string
		times int
		do    func(context.Context, int) error
	}{
		{"random sizes under load", *resizes, s.resizes},
		{"the agent is killed while it resizes", *kills, s.kills},
		{"random faults together", *cycles, s.cycles},
	} {
		if part.times == 0 {
			continue
		}
		fmt.Printf("\n== %d times: %s\n", part.times, part.title)
		if err := part.do(ctx, part.times); err != nil {
			return fmt.Errorf("%s: %w", part.title, err)
		}
	}
	return d.CheckData(ctx)
}

type soak struct {
	*bed.Bed
	agent agentpb.AgentClient
}

// size is what one of the databases is to have.
type size struct{ millicores, memory int64 }

// anySize is between half a processor and so many, at most four, and between 256 MiB and 2 GiB.
func anySize(processors int) size {
	tenths := int64(10 * min(4, processors))
	return size{100 * (5 + rand.Int64N(tenths-4)), (256 + 16*rand.Int64N(113)) << 20}
}

func (s size) String() string { return fmt.Sprintf("%dm and %d MiB", s.millicores, s.memory>>20) }

func sizeOf(db *bed.Database) size {
	quota, _, _ := strings.Cut(db.File("cpu.max"), " ")
	return size{int64(bed.Float(quota)) / 100, int64(bed.Float(db.File("memory.max")))}
}

func (s *soak) resize(ctx context.Context, db *bed.Database, to size) error {
	_, err := s.agent.Apply(ctx, resizeRequest(db, to))
	return err
}

func resizeRequest(db *bed.Database, to size) *agentpb.ApplyRequest {
	return &agentpb.ApplyRequest{
		Uid: fmt.Sprintf("resize-%d", time.Now().UnixNano()), Instance: db.Name,
		Desired: &agentpb.ApplyRequest_Size{Size: &agentpb.Size{CpuMillicores: &to.millicores, MemoryBytes: &to.memory}},
	}
}

// resizes gives both databases random sizes while clients work.
func (s *soak) resizes(ctx context.Context, times int) error {
	began := []string{s.Orders.StartTime(), s.Ledger.StartTime()}
	var done, no int
	var wrong, failed float64
	var took []time.Duration
	for done < times && no < times {
		const seconds = 30
		load, err := s.LoadBoth(ctx, seconds)
		if err != nil {
			return err
		}
		for end := time.Now().Add((seconds - 2) * time.Second); time.Now().Before(end) && done < times; {
			db := []*bed.Database{s.Orders, s.Ledger}[rand.IntN(2)]
			old := sizeOf(db)
			to := anySize(runtime.NumCPU())
			begun := time.Now()
			err := s.resize(ctx, db, to)
			took = append(took, time.Since(begun))
			switch {
			case err == nil:
				done++
			case bed.Rejected(err):
				no++
				if no <= 5 {
					s.Logf("refused: %v", err)
				}

				to = old
			default:
				return fmt.Errorf("resize %s from %v to %v: %w", db.Name, old, to, err)
			}
			if got := sizeOf(db); got != to {
				wrong++
				s.Logf("%s was to have %v and has %v: %v", db.Name, to, got, err)
			}
		}
		n, err := load.Wait()
		if err != nil {
			return err
		}
		failed += n
		s.Logf("%d sizes were applied and %d refused, half of them within %v", done, no,
			bed.Median(slices.Clone(took)).Round(time.Millisecond))
	}
	s.Figures.AtLeast("random sizes that were applied", float64(done), "", float64(times))
	s.Figures.Equal("sizes that the kernel did not have afterwards", wrong, "", 0)
	s.Figures.Equal("statements that failed meanwhile", failed, "", 0)
	return s.unharmed(began)
}

// unharmed checks that no server was restarted and none lost a process for memory.
func (s *soak) unharmed(began []string) error {
	for i, db := range []*bed.Database{s.Orders, s.Ledger} {
		s.Figures.Equal(db.Name+" restarts", bed.Restarts(began[i], db.StartTime()), "", 0)
		s.Figures.Equal(db.Name+" processes killed for memory", db.Value("memory.events", "oom_kill"), "", 0)
	}
	return nil
}

// combinations are faults of which one of each row can be in force with one of each other.
var combinations = [][]bed.Fault{
	{
		bed.NewFault("net-delay", "delay=20ms"), bed.NewFault("net-loss", "percent=1"), bed.NewFault("net-duplicate", "percent=50"),
		bed.NewFault("net-reorder", "percent=25"),
		bed.NewFault("net-corrupt", "percent=1"), bed.NewFault("net-bandwidth", "rate=10Mi"),
		bed.NewFault("net-partition", "peers=10.99.0.0/16"), bed.NewFault("net-refuse"),
		bed.NewFault("statement-delay", "statement=select ...", "delay=20ms"), bed.NewFault("dns-error"),
	},
	{
		bed.NewFault("io-error", "operations=write", bed.SpillPath), bed.NewFault("disk-full", bed.SpillPath),
		bed.NewFault("file-missing", bed.SpillPath), bed.NewFault("file-denied", bed.SpillPath),
		bed.NewFault("file-locked", bed.SpillPath), bed.NewFault("descriptor-exhaustion", "percent=0.1", "accept=damage"),
	},
	{bed.NewFault("cpu-throttle", "cpu=0.4"), bed.NewFault("cpu-burn", "percent=50"), bed.NewFault("freeze")},
	{
		bed.NewFault("memory-pressure", "percent=99"), bed.NewFault("thread-limit", "spare=200"),
		bed.NewFault("disk-throttle", "riops=5000", "wiops=5000"),
	},
}

// cycles begins random faults together and takes them back after a moment, again and again.
func (s *soak) cycles(ctx context.Context, times int) error {
	const looks = 50 // how often between two looks at all of the node
	before, err := s.Traces()
	if err != nil {
		return err
	}

	var begin, end []time.Duration
	var no, bad float64
	var first bed.Footprint
	for n := 1; n <= times; n++ {
		var uids []string
		for i, row := range combinations {
			if rand.IntN(2) == 0 {
				continue
			}

			f := row[rand.IntN(len(row))]
			uid := fmt.Sprintf("%s-%d-%d", f.Kind, n, i)
			begun := time.Now()
			if _, err := s.agent.Apply(ctx, bed.Request(uid, f, time.Minute)); bed.Rejected(err) {
				no++
				if no < 10 {
					s.Logf("%s: %v", uid, err)
				}
				continue
			} else if err != nil {
				return fmt.Errorf("begin %s: %w", uid, err)
			}

			begin = append(begin, time.Since(begun))
			uids = append(uids, uid)
		}

		rand.Shuffle(len(uids), func(i, j int) { uids[i], uids[j] = uids[j], uids[i] })
		for _, uid := range uids {
			begun := time.Now()
			r, err := s.agent.Apply(ctx, &agentpb.ApplyRequest{Uid: uid, Withdraw: true})
			if err != nil {
				return fmt.Errorf("end %s: %w", uid, err)
			}
			end = append(end, time.Since(begun))
			if f := r.GetFault(); f.GetPhase() != "ended" || !f.GetVerified() || len(f.GetResidue()) > 0 {
				bad++
				s.Logf("%s is %s: %s %v", uid, f.GetPhase(), f.GetError(), f.GetResidue())
			}
		}

		if n%looks != 0 && n != times {
			continue
		}
		if err := errors.Join(s.CheckNeighbor(ctx), s.CheckRestored(ctx, before, nil)); err != nil {
			bad++
			s.Logf("after %d times: %v", n, err)
		}

		now, err := bed.FootprintOf(s.Agent.PID())
		if err != nil {
			return err
		}
		if first.MemoryMiB == 0 && n >= times/10 {
			first = now // what is kept of past faults is bounded, and full by now
		}
		if n%(10*looks) == 0 || n == times {
			s.Logf("%d times, %d faults; the agent has %.0f MiB and %d open files", n, len(end), now.MemoryMiB, now.Files)
		}

		if n == times {
			s.Figures.AtMost("growth of the agent's memory over all that", now.MemoryMiB/first.MemoryMiB-1, "", 0.15)
			s.Figures.AtMost("more open files of the agent than before", float64(now.Files-first.Files), "", 5)
		}
	}

	s.Figures.AtLeast("faults that began and were taken back", float64(len(end)), "", float64(times))
	s.Figures.AtMost("share of faults that were refused", no/(no+float64(len(end))), "", 0.05)
	s.Figures.Equal("times that something was left behind, or the neighbour noticed", bad, "", 0)
	s.Figures.Noted("time to begin a fault", "ms", milliseconds(begin)...)
	s.Figures.Noted("time to end a fault", "ms", milliseconds(end)...)
	return nil
}

func milliseconds(all []time.Duration) []float64 {
	out := make([]float64, len(all))
	for i, d := range all {
		out[i] = bed.Millis(d)
	}
	return out
}
