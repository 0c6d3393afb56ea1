package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// trial is a fault, and a test for its effect that does not involve the agent.
type trial struct {
	bed.Fault
	active func() bool
}

func loadRuns() bool { return anyProcess("cmdline", "mooring-agent\x00load\x00") }

// changed tests whether a control file, named for cgroup v2 and v1, differs from its current value.
func (s *suite) changed(file, v1 string) func() bool {
	if kerneltest.CgroupV1() {
		file = v1
	}
	before := s.Orders.File(file)
	return func() bool { return s.Orders.File(file) != before }
}

// injectWithoutBPF injects the reversible faults that need neither BPF nor a pod.
func (s *suite) injectWithoutBPF(ctx context.Context) error {
	frozen := s.changed("cgroup.freeze", "freezer.state")
	holds := func(sql string) func() bool {
		return func() bool { out, _ := s.Orders.Query(ctx, sql); return out == "t" }
	}
	return s.inject(ctx, []trial{
		{bed.NewFault("freeze"), frozen},
		{bed.NewFault("scheduling-delay", "delay=250ms", "every=500ms"), frozen},
		{bed.NewFault("cpu-throttle", "cpu=0.4"), s.changed("cpu.max", "cpu.cfs_quota_us")},
		{bed.NewFault("thread-limit", "spare=5"), s.changed("pids.max", "pids.max")},
		{bed.NewFault("disk-throttle", "riops=5000", "wiops=none"), s.changed("io.max", "blkio.throttle.read_iops_device")},
		{bed.NewFault("disk-delay", "delay=20ms"), func() bool { return shell("dmsetup table | grep delay") == nil }},
		{bed.NewFault("disk-fill"), func() bool {
			var fs unix.Statfs_t
			return unix.Statfs(s.Orders.Dir, &fs) == nil && fs.Bavail < fs.Blocks/4
		}},
		{bed.NewFault("process-hang", "process=logical replication launcher"), func() bool { return anyProcess("stat", ") T ") }},
		{bed.NewFault("custom-command", "command=mark"), func() bool { _, err := os.Stat(commandMark); return err == nil }},
		{bed.NewFault("table-lock", "table=public.items"), holds("SELECT true FROM pg_locks WHERE relation = 'items'::regclass")},
		{bed.NewFault("query-burst", "rate=5", "sessions=3"), holds("SELECT count(*) > 2 FROM pg_stat_activity WHERE usename = 'mooring'")},
		{
			bed.NewFault("connection-flood", "connections=10"),
			func() bool { return len(strings.Fields(s.Orders.File("cgroup.procs"))) > 14 },
		},
		{bed.NewFault("cpu-burn", "percent=20"), loadRuns},
		{bed.NewFault("io-hang"), func() bool { return shell("timeout 3 psql -U postgres -c '' -h "+s.Orders.Address) != nil }},
	}...)
}

// deniedSpill fails a sort that needs a temporary file, with EACCES or EPERM.
func (s *suite) deniedSpill(ctx context.Context) error {
	if _, err := s.Orders.Query(ctx, bed.SpillSQL); err != nil { // creates the directory of SpillPath
		return err
	}
	return s.inject(ctx, trial{bed.NewFault("file-denied", bed.SpillPath), func() bool {
		_, err := s.Orders.Query(ctx, bed.SpillSQL)
		return err != nil && (strings.Contains(err.Error(), "not permitted") || strings.Contains(err.Error(), "Permission denied"))
	}})
}

// inject checks that each fault takes effect and is rolled back.
func (s *suite) inject(ctx context.Context, trials ...trial) error {
	var errs []error
	for _, t := range trials {
		err := s.start(ctx, t.Fault)
		if err == nil {
			err = errors.Join(await(ctx, "the effect", t.active), s.stop(ctx, t))
		}

		s.check(t.Kind+" takes effect and ends", err == nil)
		if err != nil {
			s.Logf("%v", err)
			errs = append(errs, fmt.Errorf("%s: %w", t.Kind, err))
		}
	}
	return errors.Join(errs...)
}

func (s *suite) request(uid string, f bed.Fault, duration time.Duration) *agentpb.ApplyRequest {
	r := bed.Request(uid, f, duration)
	r.Instance = s.instance
	return r
}

// start retries rejections, because some faults wait for the agent's next login.
func (s *suite) start(ctx context.Context, f bed.Fault) error {
	kind, err := chaos.Find(f.Kind)
	if err != nil {
		return err
	}

	s.Logf("injecting %s", f.Kind)
	for range 20 {
		if _, err = s.client.Apply(ctx, s.request(f.Kind, f, min(kind.MaxDuration, 5*time.Minute))); !bed.Rejected(err) {
			break
		}
		time.Sleep(time.Second)
	}
	return err
}

func (s *suite) stop(ctx context.Context, t trial) error {
	reply, err := s.client.Apply(ctx, &agentpb.ApplyRequest{Uid: t.Kind, Withdraw: true})
	if err != nil {
		return err
	}
	if f := reply.GetFault(); f.GetReason() != "stopped" || !f.GetVerified() || len(f.GetResidue()) > 0 {
		return fmt.Errorf("unexpected end: %v", f)
	}
	return await(ctx, "the rollback", func() bool { return !t.active() })
}

func await(ctx context.Context, what string, done func() bool) error {
	return bed.Await(ctx, what, func() (bool, error) { return done(), nil })
}
