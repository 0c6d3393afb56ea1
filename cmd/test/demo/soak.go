package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/agentpb"
)

// amounts are how often the soak does what it does.
type amounts struct{ resizes, kills, cycles int }

// soak repeats what an agent does until rare mistakes show: random sizes under load, the
// death of the agent in the middle of a resize, and random faults together.
func (d *demo) soak(ctx context.Context) error {
	conn, err := grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("reach the agent: %w", err)
	}
	defer conn.Close()
	s := &soak{demo: d, agent: agentpb.NewAgentClient(conn)}
	for _, part := range []struct {
		title string
		times int
		do    func(context.Context, int) error
	}{
		{"random sizes under load", d.amounts.resizes, s.resizes},
		{"the agent is killed while it resizes", d.amounts.kills, s.kills},
		{"random faults together", d.amounts.cycles, s.cycles},
	} {
		if part.times == 0 {
			continue
		}
		d.steps = append(d.steps, part.title)
		fmt.Printf("\n== %d times: %s\n", part.times, part.title)
		if err := part.do(ctx, part.times); err != nil {
			return fmt.Errorf("%s: %w", part.title, err)
		}
	}
	return d.soundData(ctx)
}

type soak struct {
	*demo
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

func (db *database) size() size {
	quota, _, _ := strings.Cut(db.file("cpu.max"), " ")
	return size{int64(atof(quota)) / 100, int64(atof(db.file("memory.max")))}
}

func (s *soak) resize(ctx context.Context, db *database, to size) error {
	_, err := s.agent.Apply(ctx, resizeRequest(db, to))
	return err
}

func resizeRequest(db *database, to size) *agentpb.ApplyRequest {
	return &agentpb.ApplyRequest{
		Uid: fmt.Sprintf("resize-%d", time.Now().UnixNano()), Instance: db.name,
		Desired: &agentpb.ApplyRequest_Size{Size: &agentpb.Size{CpuMillicores: &to.millicores, MemoryBytes: &to.memory}},
	}
}

// refused says that an agent did not even try, and why not is the caller's affair.
func refused(err error) bool {
	c := status.Code(err)
	return c == codes.InvalidArgument || c == codes.FailedPrecondition || c == codes.OutOfRange
}

// resizes gives both databases random sizes while clients work.
func (s *soak) resizes(ctx context.Context, times int) error {
	began := []string{s.orders.started(), s.ledger.started()}
	var done, no int
	var wrong, failed float64
	var took []time.Duration
	for done < times && no < times {
		const seconds = 30
		load, err := s.bothUnderLoad(ctx, seconds)
		if err != nil {
			return err
		}
		for end := time.Now().Add((seconds - 2) * time.Second); time.Now().Before(end) && done < times; {
			db := []*database{s.orders, s.ledger}[rand.IntN(2)]
			old, to := db.size(), anySize(runtime.NumCPU())
			begun := time.Now()
			err := s.resize(ctx, db, to)
			took = append(took, time.Since(begun))
			switch {
			case err == nil:
				done++
			case refused(err):
				if no++; no <= 5 {
					s.say("refused: %v", err)
				}
				to = old
			default:
				return fmt.Errorf("resize %s from %v to %v: %w", db.name, old, to, err)
			}
			if got := db.size(); got != to {
				wrong++
				s.say("%s was to have %v and has %v: %v", db.name, to, got, err)
			}
		}
		n, err := load.wait()
		if err != nil {
			return err
		}
		failed += n
		s.say("%d sizes were applied and %d refused, half of them within %v", done, no, median(slices.Clone(took)).Round(time.Millisecond))
	}
	s.figures.AtLeast("random sizes that were applied", float64(done), "", float64(times))
	s.figures.Equal("sizes that the kernel did not have afterwards", wrong, "", 0)
	s.figures.Equal("statements that failed meanwhile", failed, "", 0)
	return s.unharmed(began)
}

// unharmed checks that no server was restarted and none lost a process for memory.
func (s *soak) unharmed(began []string) error {
	for i, db := range []*database{s.orders, s.ledger} {
		s.figures.Equal(db.name+" restarts", restarts(began[i], db.started()), "", 0)
		s.figures.Equal(db.name+" processes killed for memory", db.value("memory.events", "oom_kill"), "", 0)
	}
	return nil
}

// combinations are faults of which one of each row can be in force with one of each other.
var combinations = [][]crashed{
	{
		{"net-delay", []string{"delay=20ms"}}, {"net-loss", []string{"percent=1"}}, {"net-duplicate", []string{"percent=50"}}, {"net-reorder", []string{"percent=25"}},
		{"net-corrupt", []string{"percent=1"}}, {"net-bandwidth", []string{"rate=10Mi"}}, {"net-partition", []string{"peers=10.99.0.0/16"}}, {"net-refuse", nil},
		{"statement-delay", []string{"statement=select ...", "delay=20ms"}}, {"dns-error", nil},
	},
	{
		{"io-error", []string{"operations=write", spills}}, {"disk-full", []string{spills}}, {"file-missing", []string{spills}}, {"file-denied", []string{spills}},
		{"file-locked", []string{spills}}, {"descriptor-exhaustion", []string{"percent=0.1", "accept=damage"}},
	},
	{{"cpu-throttle", []string{"cpu=0.4"}}, {"cpu-burn", []string{"percent=50"}}, {"freeze", nil}},
	{{"memory-pressure", []string{"percent=99"}}, {"thread-limit", []string{"spare=200"}}, {"disk-throttle", []string{"riops=5000", "wiops=5000"}}},
}

// cycles begins random faults together and takes them back after a moment, again and again.
func (s *soak) cycles(ctx context.Context, times int) error {
	const looks = 50 // how often between two looks at all of the node
	before, err := s.traces()
	if err != nil {
		return err
	}
	var begin, end []time.Duration
	var no, bad float64
	var first footprint
	for n := 1; n <= times; n++ {
		var uids []string
		for i, row := range combinations {
			if rand.IntN(2) == 0 {
				continue
			}
			f := row[rand.IntN(len(row))]
			uid := fmt.Sprintf("%s-%d-%d", f.kind, n, i)
			begun := time.Now()
			if _, err := s.agent.Apply(ctx, request(uid, f, time.Minute)); refused(err) {
				no++
				if no < 10 {
					s.say("%s: %v", uid, err)
				}
				continue
			} else if err != nil {
				return fmt.Errorf("begin %s: %w", uid, err)
			}
			begin, uids = append(begin, time.Since(begun)), append(uids, uid)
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
				s.say("%s is %s: %s %v", uid, f.GetPhase(), f.GetError(), f.GetResidue())
			}
		}
		if n%looks != 0 && n != times {
			continue
		}
		if err := errors.Join(s.neighbourWell(ctx), s.nothingLeft(ctx, before, nil)); err != nil {
			bad++
			s.say("after %d times: %v", n, err)
		}
		now, err := footprintOf(s.demo.agent.pid())
		if err != nil {
			return err
		}
		if first.memory == 0 && n >= times/10 {
			first = now // what is kept of past faults is bounded, and full by now
		}
		if n%(10*looks) == 0 || n == times {
			s.say("%d times, %d faults; the agent has %.0f MiB and %d open files", n, len(end), now.memory, now.files)
		}
		if n == times {
			s.figures.AtMost("growth of the agent's memory over all that", now.memory/first.memory-1, "", 0.15)
			s.figures.AtMost("more open files of the agent than before", float64(now.files-first.files), "", 5)
		}
	}
	s.figures.AtLeast("faults that began and were taken back", float64(len(end)), "", float64(times))
	s.figures.AtMost("share of faults that were refused", no/(no+float64(len(end))), "", 0.05)
	s.figures.Equal("times that something was left behind, or the neighbour noticed", bad, "", 0)
	s.figures.Noted("time to begin a fault", "ms", milliseconds(begin)...)
	s.figures.Noted("time to end a fault", "ms", milliseconds(end)...)
	return nil
}

func request(uid string, f crashed, during time.Duration) *agentpb.ApplyRequest {
	return &agentpb.ApplyRequest{Uid: uid, Instance: "orders", Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: f.kind, Params: params(f), Duration: durationpb.New(during)},
	}}
}

// params are those of a fault as the agent wants them.
func params(f crashed) map[string]string {
	all := map[string]string{}
	for _, p := range f.set {
		name, value, _ := strings.Cut(p, "=")
		all[name] = value
	}
	return all
}

func milliseconds(all []time.Duration) []float64 {
	out := make([]float64, len(all))
	for i, d := range all {
		out[i] = ms(d)
	}
	return out
}

// footprint is what a process has.
type footprint struct {
	memory float64 // resident, in MiB
	files  int
}

var resident = regexp.MustCompile(`VmRSS:\s+(\d+) kB`)

func footprintOf(pid int) (footprint, error) {
	dir := fmt.Sprintf("/proc/%d", pid)
	b, err := os.ReadFile(filepath.Join(dir, "status"))
	if err != nil {
		return footprint{}, fmt.Errorf("read the agent's memory: %w", err)
	}
	m := resident.FindSubmatch(b)
	if m == nil {
		return footprint{}, errors.New("no VmRSS in the agent's status")
	}
	files, err := os.ReadDir(filepath.Join(dir, "fd"))
	if err != nil {
		return footprint{}, fmt.Errorf("list the agent's files: %w", err)
	}
	return footprint{atof(string(m[1])) / 1024, len(files)}, nil
}
