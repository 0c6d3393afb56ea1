package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

var (
	// commits reads one uncached page and commits. lookups reads 16 cached pages.
	commits = lab.Workload{PerSecond: 15, Connections: 6,
		SQL: "INSERT INTO history SELECT length(filler) FROM accounts WHERE id = (SELECT (random() * 8000)::int)"}
	lookups = lab.Workload{PerSecond: 15, Connections: 4, SQL: "SELECT count(filler) FROM accounts " +
		"WHERE id = ANY (ARRAY(SELECT (random() * 8000)::int FROM generate_series(1, 16)))"}
	// sums needs less than an equal share of the CPU, so protection need not take time from the neighbors.
	sums  = lab.Workload{PerSecond: 8, Connections: 1, SQL: "SELECT count(*) FROM generate_series(1, 1000)"}
	pings = lab.Workload{PerSecond: 60, Connections: 1, SQL: "SELECT 1"}
)

// row is one kind of neighbor. Its name is also the kind of noise.
type row struct {
	name      string
	run       func(context.Context, row) error
	workload  lab.Workload
	neighbors []bed.Pod
	remedy    remedy
	// work is a counter of the neighbors' progress.
	work func() float64
	// slowdown and kept are the goals for the victim and the neighbors.
	slowdown, kept float64
}

func (b *bench) rows() map[string]row {
	protect := func(resource string) remedy { return remedy{protect: []string{resource}} }
	reads := func() float64 { return field("/sys/block/dm-1/stat", 0) }
	written := func() float64 { return field("/sys/block/dm-1/stat", 6) }
	scanned := func() float64 { return field("/proc/"+jobs[0].File("sidecar", "cgroup.procs")+"/io", 1) }
	received := func() float64 { return field("/sys/class/net/uplink/statistics/rx_bytes", 0) }
	cpu := func() (total float64) {
		for _, p := range jobs {
			total += field(p.Dir("")+"/cpu.stat", 1)
		}
		return total
	}
	return map[string]row{
		"quiet":   {run: b.withoutNeighbor, workload: commits, work: reads},
		"naming":  {run: b.naming, workload: commits, work: reads},
		"reads":   {"", b.compare, commits, jobs[:1], remedy{throttle: true}, reads, 2, 70},
		"writes":  {"", b.compare, commits, jobs[:1], protect("Disk"), written, 1.5, 85},
		"cache":   {"", b.compare, lookups, jobs[:1], protect("Memory"), scanned, 1.5, 90},
		"cpu":     {"", b.compare, sums, jobs, protect("CPU"), cpu, 1.3, 90},
		"network": {"", b.compare, pings, []bed.Pod{archive}, remedy{egress: linkBytes * 9 / 10}, received, 1.3, 85},
	}
}

// field returns one number of a file, or 0 if there is none.
func field(name string, index int) float64 {
	data, _ := os.ReadFile(name)
	if words := strings.Fields(string(data)); index < len(words) {
		return bed.Float(words[index])
	}
	return 0
}

func (b *bench) runRow(ctx context.Context, r row) (err error) {
	// Emulated I/O costs much CPU time, so the pods share a CPU only if that is the subject.
	for _, p := range append(jobs, victim, archive) {
		cpu := "0"
		if p == victim || r.workload == sums {
			cpu = "1"
		}
		if err := bed.WriteControls(p.Dir(""), map[string]string{"cpuset.cpus": cpu}); err != nil {
			return err
		}
	}
	if err := b.reset(ctx, r, remedy{}); err != nil {
		return err
	}

	b.client, err = lab.StartSteadyClient(ctx, victimAddress, r.workload)
	if err != nil {
		return err
	}

	defer b.client.Stop()
	return r.run(ctx, r)
}

// reset removes the effects of earlier noise, and applies a remedy.
func (b *bench) reset(ctx context.Context, r row, next remedy) error {
	unix.Sync()
	return errors.Join(b.configure(ctx, next), evict("/volume1/sparse"), b.warm(ctx, r))
}

// warm loads the table into the page cache if the workload expects it there.
func (b *bench) warm(ctx context.Context, r row) (err error) {
	if r.workload == lookups {
		_, err = b.Orders.Query(ctx, "SELECT count(filler) FROM accounts")
	}
	return err
}

// result covers one phase. Times are in milliseconds.
type result struct {
	median, diskWait, workRate float64
	seconds                    []point
	findings                   map[string]*agentpb.NoisyNeighbor
}

// measure ignores the time to settle, except in seconds and findings. diskWait is the median of the seconds' means.
func (b *bench) measure(ctx context.Context, r row, settle, length time.Duration) (out result, err error) {
	out.findings = map[string]*agentpb.NoisyNeighbor{}
	var waits []time.Duration
	var before *agentpb.CountedCalls
	started := time.Now()
	from := started
	workFrom := r.work()
	for second := 0; time.Since(started) < settle+length; second++ {
		last := time.Now()
		work := r.work()
		time.Sleep(time.Second)
		counters, errCounters := b.node.Counters(ctx, &agentpb.CountersRequest{Instance: victim.Name})
		findings, err := b.node.Findings(ctx)
		if r.workload == commits && second%30 == 0 {
			err = errors.Join(err, evict(b.table))
		}
		if err := errors.Join(errCounters, err); err != nil {
			return out, err
		}

		for _, f := range findings {
			out.findings[f.GetResource()+" "+f.GetPod()] = f
		}

		total := counters.GetInstances()[0].GetTotal()
		if calls := total.GetCalls() - before.GetCalls(); last.Sub(started) < settle {
			from = time.Now()
			workFrom = r.work()
		} else if before != nil && calls > 0 {
			wait := total.GetTimeSplit().GetDisk().AsDuration() - before.GetTimeSplit().GetDisk().AsDuration()
			waits = append(waits, wait/time.Duration(calls))
			out.diskWait = bed.Millis(bed.Median(waits))
		}

		if median, err := b.client.Median(last); err == nil {
			out.seconds = append(out.seconds, point{time.Now(), median, (r.work() - work) / time.Since(last).Seconds()})
		}
		before = total
	}

	out.workRate = (r.work() - workFrom) / time.Since(from).Seconds()
	out.median, err = b.client.Median(from)
	b.Logf("%s: median %.1f ms, disk wait %.1f ms, neighbor's rate %.0f", r.name, out.median, out.diskWait, out.workRate)
	for name, f := range out.findings {
		b.Logf("  %s: %s; %s", name, f.GetEvidence(), f.GetAction())
	}
	return out, err
}

// withNoise measures from 10 seconds after the neighbors start.
func (b *bench) withNoise(ctx context.Context, r row) (result, error) {
	stop, err := b.startNoise(r.name, r.neighbors...)
	if err != nil {
		return result{}, err
	}
	defer stop()
	return b.measure(ctx, r, 10*time.Second, b.phase)
}

// compare measures the victim alone, unprotected, and protected. In this order, nothing that a remedy leaves behind can
// affect the unprotected phase.
func (b *bench) compare(ctx context.Context, r row) error {
	alone, err := b.measure(ctx, r, 2*time.Second, b.phase)
	if err != nil {
		return err
	}

	exposed, err := b.withNoise(ctx, r)
	if err := errors.Join(err, b.reset(ctx, r, r.remedy)); err != nil {
		return err
	}

	protected, err := b.withNoise(ctx, r)
	if err != nil {
		return err
	}

	f := &b.Figures
	f.Noted(r.name+": median alone", "ms", alone.median)
	f.Noted(r.name+": median with the neighbor", "ms", exposed.median)
	f.Noted(r.name+": median with Mooring", "ms", protected.median)
	f.AtLeast(r.name+": the neighbor keeps", 100*protected.workRate/exposed.workRate, "%", r.kept)
	if !r.remedy.throttle {
		f.AtMost(r.name+": median against alone", protected.median/alone.median, "times", r.slowdown)
		return nil
	}

	f.AtMost(r.name+": disk wait after 10 s against alone", protected.diskWait/alone.diskWait, "times", r.slowdown)
	if b.chart != "" {
		err = os.WriteFile(b.chart, chart(alone.seconds, exposed.seconds, protected.seconds), 0o644)
	}
	return errors.Join(err, b.Show(ctx, "explain", victim.Name))
}
