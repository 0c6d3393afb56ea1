//go:build scenario

package scenarios

import (
	"cmp"
	"context"
	"maps"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/semaphore"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	// batchSize is how many servers run at the same time. More would saturate two CPUs, and a control on such a node
	// is not healthy.
	batchSize = 9
	// incidentMillicores is the CPU time that concurrent incidents may use. Those that state no need run first, and
	// share lightMillicores of it.
	incidentMillicores = 1200
	lightMillicores    = 750
)

// incidentRun plays incidents on one node.
type incidentRun struct {
	dba testbed.User
	// These are the policy's fields for a login.
	asRoot, asPostgres, overTLS string
	install                     sync.Once
	cpus                        *semaphore.Weighted
	// The servers of a batch wait for each other after these steps, so that all get a calm baseline.
	filled, prepared sync.WaitGroup

	mu       sync.Mutex
	verdicts map[string]string
}

// playIncidents runs up to concurrent servers at a time, and passes the verdicts by name to judge.
func playIncidents(t *testing.T, node testbed.Options, all map[string]incident, concurrent int, judge func(map[string]string)) {
	selected := regexp.MustCompile(os.Getenv("MOORING_TEST_CASES"))
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return !selected.MatchString(name) })
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(all[a].millicores, all[b].millicores) })
	node.NoInstall = true // until the first servers have their data, which shortens the recording
	testbed.Run(t, node, func(b *testbed.Bed) {
		b.SetPodWeight(4)
		b.SetHostWeight(4) // a client that waits for a CPU would look like a slow application
		require.NoError(t, os.CopyFS(b.Tree+workloadsDir, os.DirFS("testdata"+workloadsDir)))
		r := &incidentRun{
			dba:    b.User("dba", "mooring-diagnose"),
			asRoot: b.Probe("root"), asPostgres: b.Probe("postgres"), overTLS: b.ProbeOverTLS("root"),
			cpus: semaphore.NewWeighted(incidentMillicores), verdicts: map[string]string{},
		}
		for _, batch := range dealBatches(names, concurrent) {
			r.playBatch(b, all, batch)
		}
		judge(r.verdicts)
	})
}

// dealBatches gives each batch a similar part of a sorted list.
func dealBatches(names []string, size int) [][]string {
	batches := make([][]string, (len(names)+size-1)/size)
	for i, name := range names {
		batches[i%len(batches)] = append(batches[i%len(batches)], name)
	}
	return batches
}

func (r *incidentRun) playBatch(b *testbed.Bed, all map[string]incident, names []string) {
	r.filled.Add(len(names))
	r.prepared.Add(len(names))
	light := map[string]func(*testbed.Bed){}
	heavy := map[string]func(*testbed.Bed){}
	for _, name := range names {
		group := light
		if all[name].millicores > 0 {
			group = heavy
		}
		group[name] = func(b *testbed.Bed) { r.playOne(b, name, all[name]) }
	}

	require.NoError(b.T, r.cpus.Acquire(b.T.Context(), lightMillicores))
	var others sync.WaitGroup
	others.Go(func() { b.Together(heavy) })
	b.Together(light)
	r.cpus.Release(lightMillicores)
	others.Wait()
}

func (r *incidentRun) playOne(b *testbed.Bed, name string, in incident) {
	filled := sync.OnceFunc(r.filled.Done)
	prepared := sync.OnceFunc(r.prepared.Done)
	defer filled()
	defer prepared()
	ctx, stop := context.WithCancel(b.T.Context())
	defer stop()
	k := &ledger{bed: b, engine: cmp.Or(in.engine, "postgresql"), ctx: ctx}
	k.open(name, in)
	defer k.Crash()
	filled()
	r.filled.Wait()

	r.install.Do(func() { b.Install() })
	b.Policy(name, r.policy(k.engine, in))
	startLoad := k.startTellers
	if in.load != nil {
		startLoad = in.load(k)
	}
	prepared()
	r.prepared.Wait()

	if in.setup != nil {
		in.setup(k)
	}
	startLoad()
	const warmup = 12 * time.Second
	time.Sleep(warmup)
	if in.waits != nil {
		k.atStart = k.times()
	}
	before := k.measure(incidentBaseline - warmup)
	if in.millicores > 0 {
		time.Sleep(5 * time.Duration(in.millicores) * time.Millisecond) // the smallest first
		require.NoError(b.T, r.cpus.Acquire(ctx, in.millicores))
		defer r.cpus.Release(in.millicores)
	}
	if in.waits != nil {
		k.atTrigger = k.times()
	}
	verdict := in.play(k, before, r.dba)
	stop()
	if k.ending != nil {
		k.ending()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.verdicts[name] = verdict
}

func (r *incidentRun) policy(engine string, in incident) string {
	settings := "engine: " + engine + ", "
	if in.unread {
		settings += "statements: {tlsText: false}, "
	}

	switch {
	case in.noLogin:
		return settings
	case engine == "postgresql":
		return settings + r.asPostgres
	case in.tls && (engine == "redis" || engine == "mongodb"): // the others have a socket without TLS
		return settings + r.overTLS
	}
	return settings + r.asRoot
}
