package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

const (
	// resized are the servers whose CPU limits are changed, each in a cgroup of its own. raises
	// is how often one of them is given more.
	resized = 100
	raises  = 300
	// small and large are their CPU limits in millicores: all of them together are below the
	// red line of a dense node with two processors.
	small = 20
	large = 40

	cgroups = "/sys/fs/cgroup"
)

// resizedPrefix begins the names of the cgroups of these servers.
func resizedPrefix() string { return fmt.Sprintf("mooring-resize-%d-", os.Getpid()) }

// resize takes the time from a request for more CPU to the kernel's file that has it, of one
// instance among a hundred.
func (b *bench) resize(ctx context.Context) (err error) {
	var undo []func() error
	defer func() {
		for _, f := range slices.Backward(undo) {
			err = errors.Join(err, f())
		}
	}()
	for i := range resized {
		port, err := rig.FreePort()
		if err != nil {
			return err
		}

		s, err := dbserver.StartRedis(ctx,
			dbserver.Options{Root: b.redis.Root, Dir: fmt.Sprintf("/srv/%d", port), Address: "127.0.0.1", Port: port})
		if err != nil {
			return err
		}

		leave, err := lab.Apart(s.PID, resizedPrefix()+strconv.Itoa(i))
		undo = append(undo, s.Stop, leave)
		if err != nil {
			return err
		}
	}

	for _, node := range []struct {
		name  string
		flags []string
	}{{"", nil}, {" on a node with lines", []string{"--pool-class", "dense"}}} {
		files, replies, err := b.raise(ctx, node.flags)
		if err != nil {
			return err
		}
		b.figures.Noted("more CPU"+node.name+": from the request to the kernel's file", "ms", files...)
		b.figures.AtMost("more CPU"+node.name+": likewise, of a hundred all but the slowest", percentile(files, 0.99), "ms", 20)
		b.figures.Noted("more CPU"+node.name+": from the request to the agent's answer", "ms", replies...)
	}
	return nil
}

// raise starts an agent and gives the servers more CPU, one after the other. It returns how
// many milliseconds each took until the kernel had it, and until the agent said so.
func (b *bench) raise(ctx context.Context, flags []string) (files, replies []float64, err error) {
	defer func() { err = errors.Join(err, b.programs.Stop()) }()
	program, err := b.startAgent(ctx, append([]string{"--discover", "5s"}, flags...)...)
	if err != nil {
		return nil, nil, err
	}

	conn, err := grpc.NewClient("unix:"+b.agent.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, nil, fmt.Errorf("reach the agent: %w", err)
	}
	defer conn.Close()
	all, err := findResized(ctx, agentpb.NewAgentClient(conn))
	if err != nil {
		return nil, nil, errors.Join(err, program.Died())
	}

	for i := range raises {
		one := &all[i%resized]
		if err := os.WriteFile(one.file, []byte(quota(small)), 0); err != nil {
			return nil, nil, fmt.Errorf("take CPU away: %w", err)
		}
		file, reply, err := one.give(ctx, large)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, milliseconds(file))
		replies = append(replies, milliseconds(reply))
	}
	return files, replies, nil
}

// limited is an instance with the control file of its CPU limit.
type limited struct {
	agent    agentpb.AgentClient
	instance string
	file     string
}

// findResized waits until the agent knows all servers under their own cgroups.
func findResized(ctx context.Context, agent agentpb.AgentClient) ([]limited, error) {
	for range 100 {
		s, err := agent.Status(ctx, &agentpb.StatusRequest{})
		if err != nil {
			return nil, fmt.Errorf("ask the agent: %w", err)
		}

		var all []limited
		for _, in := range s.GetInstances() {
			name := strings.TrimPrefix(in.GetCgroup(), "/")
			if !strings.HasPrefix(name, resizedPrefix()) || in.GetShared() != "" {
				continue
			}
			file := filepath.Join(cgroups, name, "cpu.max")
			if _, err := os.Stat(filepath.Join(cgroups, "cgroup.controllers")); err != nil { // version 1
				file = filepath.Join(cgroups, "cpu", name, "cpu.cfs_quota_us")
			}
			all = append(all, limited{agent, in.GetId(), file})
		}

		if len(all) == resized {
			return all, nil
		}
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the agent does not find all servers in their own cgroups")
}

// quota is a CPU limit as the kernel has it: microseconds of the 100 ms of a period.
func quota(millicores int64) string { return strconv.FormatInt(100*millicores, 10) }

// give has the agent set a CPU limit. It returns how long it took until the control file had
// it, which is looked at every tenth of a millisecond, and until the agent answered.
func (l *limited) give(ctx context.Context, millicores int64) (file, reply time.Duration, err error) {
	answered := make(chan error, 1)
	begun := time.Now()
	go func() {
		_, err := l.agent.Apply(ctx, &agentpb.ApplyRequest{
			Uid: fmt.Sprintf("resize-%d", begun.UnixNano()), Instance: l.instance,
			Desired: &agentpb.ApplyRequest_Size{Size: &agentpb.Size{CpuMillicores: &millicores}},
		})
		reply = time.Since(begun)
		answered <- err
	}()
	for done := false; !done; {
		select {
		case err = <-answered:
			done = true
		case <-time.After(100 * time.Microsecond):
		}

		has, rerr := os.ReadFile(l.file)
		if f := strings.Fields(string(has)); file == 0 && len(f) > 0 && f[0] == quota(millicores) {
			file = time.Since(begun)
		}
		if done && err == nil && file == 0 {
			err = errors.Join(fmt.Errorf("the kernel has %q", has), rerr)
		}
	}

	if err != nil {
		return 0, 0, fmt.Errorf("give %s %dm: %w", l.instance, millicores, err)
	}
	return file, reply, nil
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
