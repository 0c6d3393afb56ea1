package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/internal/lab"
)

// broken is the cgroup that the server of this part has to itself.
func broken() string { return fmt.Sprintf("mooring-bench-%d", os.Getpid()) }

// breakage is a fault in the words of the agent.
type breakage struct {
	kind   string
	params map[string]string
}

// breakages are the faults that need neither a network of the server's own nor another
// kernel than this one. One of each row can be in force with those of the others.
func breakages() [][]breakage {
	return [][]breakage{
		{
			{"freeze", nil}, {"cpu-throttle", map[string]string{"cpu": "0.5"}}, {"cpu-burn", map[string]string{"percent": "10"}},
			{"scheduling-delay", map[string]string{"delay": "50ms", "every": "500ms"}},
		},
		{{"thread-limit", map[string]string{"spare": "200"}}, {"connection-flood", map[string]string{"connections": "10"}}},
	}
}

// onRedis gives Redis cgroups of its own, starts an agent with these flags and has do break it.
func (b *bench) onRedis(ctx context.Context, do func(f *breaker, agent int) error, flags ...string) (err error) {
	leave, err := lab.Apart(b.redis.PID, broken())
	defer func() { err = errors.Join(err, leave()) }()
	if err == nil {
		err = limit()
	}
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
		err = do(f, agent.PID())
	}
	if err != nil {
		return errors.Join(err, agent.Died())
	}
	return nil
}

// limit gives the server one core, as what has no limit is not to use up its processor time.
func limit() error {
	file, text := filepath.Join("/sys/fs/cgroup", broken(), "cpu.max"), "100000 100000"
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err != nil { // version 1
		file, text = filepath.Join("/sys/fs/cgroup/cpu", broken(), "cpu.cfs_quota_us"), "100000"
	}
	if err := os.WriteFile(file, []byte(text), 0); err != nil {
		return fmt.Errorf("limit the server's processor time: %w", err)
	}
	return nil
}

// faults begins and ends random faults on Redis many times: how long each takes, and whether
// the agent keeps anything of them.
func (b *bench) faults(ctx context.Context) error {
	return b.onRedis(ctx, func(f *breaker, agent int) error {
		before, err := f.limits()
		if err != nil {
			return err
		}
		var first, last used
		for n := 1; n <= b.cycles; n++ {
			if err := f.cycle(ctx, n); err != nil {
				return err
			}
			if n == max(1, b.cycles/10) {
				if first, err = usage(agent); err != nil {
					return err
				}
			}
		}
		if last, err = usage(agent); err != nil {
			return err
		}
		after, err := f.limits()
		if err != nil {
			return err
		}
		fmt.Printf("%d faults in %d rounds, %d were refused: %s\n", len(f.ends), b.cycles, f.refused, f.why)
		b.figures.AtLeast("faults that began and were taken back", float64(len(f.ends)), "", float64(b.cycles))
		b.figures.AtMost("time until one is in force, of a hundred all but the slowest", percentile(f.begins, 0.99), "ms", 100)
		b.figures.AtMost("time until one is over and verified, likewise", percentile(f.ends, 0.99), "ms", 100)
		b.figures.Equal("faults that left something behind", float64(f.residue), "", 0)
		b.figures.Equal("limits that differ after all of them", float64(differ(before, after)), "", 0)
		b.figures.AtMost("growth of the agent's memory meanwhile", last.resident-first.resident, "MiB", 8)
		return nil
	})
}

// breaker breaks one instance.
type breaker struct {
	agent    agentpb.AgentClient
	instance string
	// begins and ends are in milliseconds.
	begins, ends     []float64
	refused, residue int
	why              string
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

// cycle begins one fault of some rows and ends them again in another order.
func (f *breaker) cycle(ctx context.Context, n int) error {
	var uids []string
	for i, row := range breakages() {
		if i > 0 && rand.IntN(2) == 0 {
			continue
		}
		x := row[rand.IntN(len(row))]
		uid := fmt.Sprintf("%s-%d", x.kind, n)
		began, err := f.begin(ctx, uid, x)
		if err != nil {
			return err
		}
		if began {
			uids = append(uids, uid)
		}
	}
	rand.Shuffle(len(uids), func(i, j int) { uids[i], uids[j] = uids[j], uids[i] })
	for _, uid := range uids {
		if err := f.end(ctx, uid); err != nil {
			return err
		}
	}
	return nil
}

// begin has the agent begin a fault, unless it refuses.
func (f *breaker) begin(ctx context.Context, uid string, x breakage) (began bool, err error) {
	begun := time.Now()
	_, err = f.agent.Apply(ctx, &agentpb.ApplyRequest{Uid: uid, Instance: f.instance, Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: x.kind, Params: x.params, Duration: durationpb.New(time.Minute)},
	}})
	if c := grpcstatus.Code(err); c == codes.FailedPrecondition || c == codes.InvalidArgument {
		f.refused, f.why = f.refused+1, err.Error()
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("begin %s: %w", uid, err)
	}
	f.begins = append(f.begins, milliseconds(time.Since(begun)))
	return true, nil
}

// end has the agent end a fault, and notes what it left behind.
func (f *breaker) end(ctx context.Context, uid string) error {
	begun := time.Now()
	r, err := f.agent.Apply(ctx, &agentpb.ApplyRequest{Uid: uid, Withdraw: true})
	if err != nil {
		return fmt.Errorf("end %s: %w", uid, err)
	}
	f.ends = append(f.ends, milliseconds(time.Since(begun)))
	if x := r.GetFault(); x.GetPhase() != "ended" || !x.GetVerified() || len(x.GetResidue()) > 0 {
		f.residue++
		fmt.Printf("%s is %s: %s %v\n", uid, x.GetPhase(), x.GetError(), x.GetResidue())
	}
	return nil
}

// percentile is the value that so large a share of all are at most.
func percentile(all []float64, share float64) float64 {
	if len(all) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(all))
	return sorted[int(share*float64(len(all)-1))]
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// limits are the contents of all control files of the server's cgroups that can be written.
func (f *breaker) limits() (map[string]string, error) {
	out := map[string]string{}
	dirs, err := filepath.Glob("/sys/fs/cgroup/*/" + broken())
	if err != nil {
		return nil, fmt.Errorf("list cgroups: %w", err)
	}
	for _, dir := range append(dirs, "/sys/fs/cgroup/"+broken()) {
		files, err := os.ReadDir(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("list control files: %w", err)
		}
		for _, file := range files {
			info, err := file.Info()
			if err != nil || info.Mode()&0o200 == 0 || info.IsDir() {
				continue
			}
			if v, err := os.ReadFile(filepath.Join(dir, file.Name())); err == nil { // some can only be written
				out[filepath.Join(dir, file.Name())] = string(v)
			}
		}
	}
	return out, nil
}

// differ counts the files that have another content, and says which.
func differ(before, after map[string]string) (n int) {
	for name, was := range before {
		// These count what happens.
		if is := after[name]; is != was && !strings.Contains(name, "usage") && !strings.Contains(name, "cgroup.procs") && !strings.Contains(name, "tasks") {
			fmt.Printf("%s was %q and is %q\n", name, was, is)
			n++
		}
	}
	return n
}
