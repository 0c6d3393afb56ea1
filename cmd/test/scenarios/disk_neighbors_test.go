//go:build scenario

package scenarios

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	diskService = 3 * time.Millisecond
	fileIO      = "sysbench fileio --file-num=1 --file-total-size=4M --file-extra-flags=direct --file-test-mode=rndrd --time=0 run "
	saturate    = fileIO + "--threads=16"
	// killedAgent is the situation that would disturb the others.
	killedAgent = "killed-agent"
)

// sharedDisk is a PostgreSQL server that reads random pages of a table, and its disk.
type sharedDisk struct {
	neighborhood
	disk *testbed.Disk
	db   *testbed.Database
	// table is the table's file in the container.
	table string
}

func startOnDisk(b *testbed.Bed, name string, rows int, spec testbed.Spec) sharedDisk {
	s := sharedDisk{neighborhood: neighborhood{b, "disk"}, disk: b.SlowVolume(name)}
	s.disk.Set(32, diskService)
	spec.Args = "-c shared_buffers=1MB -c autovacuum=off -c enable_seqscan=off -c enable_bitmapscan=off"
	s.db = b.Postgres(name, spec)
	s.table = "/data/db/" + s.db.Query(fmt.Sprintf(`
		CREATE UNLOGGED TABLE t (id int PRIMARY KEY, filler char(500)) WITH (fillfactor = 10);
		INSERT INTO t SELECT generate_series(0, %d), ''; CREATE TABLE plan AS SELECT 1 AS pages, %[1]d AS size;
		VACUUM ANALYZE t; SELECT pg_relation_filepath('t')`, rows))
	require.NoError(b.T, s.db.Exec("cd /data; head -c 4M /dev/zero >test_file.0; sync -f .").Wait(b.T.Context()))
	s.disk.Count(s.db.Pod)
	return s
}

// query starts statements that each read some pages.
func (s sharedDisk) query(pages int, perSecond float64) {
	s.db.Query(fmt.Sprint("UPDATE plan SET pages = ", pages))
	s.db.Pgbench("SELECT count(filler) FROM t WHERE id = ANY (ARRAY(SELECT (random() * size)::int "+
		"FROM plan, generate_series(1, pages)))", fmt.Sprint("-c 6 -L 200 -R ", perSecond))
}

// read runs a script in a pod on the same disk, until the subtest ends.
func (s sharedDisk) read(name, script string) *testbed.Pod {
	require.NoError(s.T, os.Symlink(s.db.Name, s.Volume(name)))
	pod := s.StartPod(name, "cd /data; "+script, testbed.Spec{Namespace: "batch"})
	s.disk.Count(pod)
	s.T.Cleanup(pod.Crash)
	return pod
}

// requireNotNamed allows a suspicion, and outlasts the trial that must withdraw it.
func (s sharedDisk) requireNotNamed(pod string) {
	defer s.requireNoEvent("NoisyNeighbor", pod)
	s.Never(pod+" is named", 15*time.Second, func() bool { return s.hasEvent("NoisyNeighbor", pod) })
}

// By default, the disk serves one request at a time, and the database runs 20 statements a second that read one page.
var diskSituations = map[string]struct {
	channels, pages int
	perSecond       float64
	cpu             string
	run             func(sharedDisk)
}{
	killedAgent: {run: replaceAgent},
	"plan-change": {channels: 32, run: func(s sharedDisk) {
		s.read("web", fileIO+"--threads=2 --rate=100")
		s.db.Query("UPDATE plan SET pages = 6")
		s.awaitExplanation(s.db.Name, "statements read more from the disk")
		s.requireInnocent("web")
	}},
	"slow-storage": {channels: 32, run: func(s sharedDisk) {
		s.read("light", fileIO+"--threads=2 --rate=20")
		s.disk.Set(32, 8*diskService)
		s.awaitExplanation(s.db.Name, "the disk has become slower")
		s.requireInnocent("light")
	}},
	"busy-pod-on-slow-storage": {channels: 32, run: func(s sharedDisk) {
		s.disk.Set(32, 8*diskService)
		s.read("busy", fileIO+"--threads=8")
		s.awaitExplanation(s.db.Name, "batch/busy is suspected[^/]*not confirmed")
		s.requireNoEvent("NoisyNeighbor", "busy")
	}},
	"own-maintenance": {run: func(s sharedDisk) {
		s.read("bystander", saturate+" --rate=70")
		s.db.Query("CREATE UNLOGGED TABLE u AS SELECT generate_series(1, 20000), repeat('x', 500)")
		defer s.db.Pgbench("VACUUM FULL u;\nCHECKPOINT;", "").Kill()
		s.awaitExplanation(s.db.Name, "(its own work|outside pods competes) for the disk")
		s.requireNotNamed("bystander")
	}},
	"host-process": {run: func(s sharedDisk) {
		s.read("small", saturate+" --rate=90")
		for range 16 {
			go readDirectly(s.T, s.Volume(s.db.Name)+"/test_file.0")
		}
		s.awaitExplanation(s.db.Name, "work outside pods competes for the disk")
		s.requireNotNamed("small")
	}},
	"slow-ramp": {run: func(s sharedDisk) {
		s.read("ramp", "for rate in 50 100 150 200 250; do timeout 3 "+fileIO+"--rate=$rate; done; "+
			"for _ in 1 2 3 4 5 6; do "+fileIO+"& sleep 4; done; touch done; wait")
		s.Until("the last reader runs", func() bool { return os.Remove(s.Volume("ramp")+"/done") == nil })
		s.awaitEvent("NoisyNeighbor", "ramp")
		s.requireNoEvent("NeighborResolved", "ramp")
	}},
	"periodic": {run: func(s sharedDisk) {
		s.read("periodic", "while :; do timeout 1 "+fileIO+"--threads=32; sleep 2; done")
		s.awaitEvent("NeighborSuspected", "periodic")
	}},
	"two-readers": {run: func(s sharedDisk) {
		s.read("first", saturate)
		s.read("second", saturate)
		s.awaitEvent("NoisyNeighbor", "first", "second")
	}},
	"one-bulk-reader": {run: func(s sharedDisk) {
		s.read("backup", fileIO+"--file-block-size=1M")
		s.awaitEvent("NeighborSuspected", "backup")
	}},
	"few-statements": {pages: 30, perSecond: 0.5, run: func(s sharedDisk) {
		s.read("export", saturate)
		s.awaitEvent("NeighborSuspected", "export")
	}},
	"blocks-autoscaling": {cpu: "200m", run: func(s sharedDisk) {
		s.read("scan", saturate)
		s.awaitEvent("NoisyNeighbor", "scan")
		s.Policy("blocks-autoscaling", "engine: postgresql, autoscale: {mode: Grow, cpu: {min: 200m, max: 400m}}")
		defer s.db.Pgbench(computeSQL, "-c 4").Kill()
		// Whether it gets more depends on the machine, which the other databases overcommit.
		s.Eventually("the database wants more CPU", func(c *assert.CollectT) {
			sizes := testbed.Get[v1alpha1.DatabasePolicy](s.Bed, "blocks-autoscaling").Status.Autoscale
			require.True(c, len(sizes) > 0 && sizes[0].CPU != nil)
			require.True(c, sizes[0].CPU.Reason == "Throttled" || s.db.Millicores() == 400, "%+v", sizes[0].CPU)
			s.T.Log(sizes[0].CPU.Obstacle, sizes[0].CPU.Message)
		})
		expectShown(s.Bed, s.db.Name, expect.Sizes, "cpu grow")
		s.requireNoEvent("NeighborResolved", "scan") // the finding must still be active
	}},
}

// readDirectly reads one page of a file from its disk, again and again, until the test ends.
func readDirectly(t *testing.T, name string) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECT, 0)
	if !assert.NoError(t, err) {
		return
	}
	defer f.Close()
	page, err := unix.Mmap(-1, 0, 8192, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	for err == nil && t.Context().Err() == nil {
		_, err = f.ReadAt(page, 0)
	}
	assert.NoError(t, err)
}

// replaceAgent requires a cap to end without the agent, and the next agent to confirm the same neighbor.
func replaceAgent(s sharedDisk) {
	limits := s.read("reader", saturate).CgroupFile("blkio.throttle.read_iops_device", "../io.max")
	capped := func() bool {
		text, err := os.ReadFile(limits)
		return assert.NoError(s.T, err) && len(text) > 0
	}
	s.Until("the reader is capped", capped)
	expectShown(s.Bed, s.db.Name, expect.Neighbors, "capped batch/reader")
	s.Agent().Crash()
	s.Until("the cap has ended", func() bool { return !capped() })
	s.Agent().Resume()
	s.awaitExplanation(s.db.Name, "batch/reader competes for the disk[^/]*"+capHelped)
}

// Each situation has its own database and disk, so they run concurrently.
func TestDiskNeighbors(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		throttleBatch(b)
		defer logNeighborEvents(b)
		var setUp []func(*testbed.Bed)
		run := map[string]func(*testbed.Bed){}
		for name, c := range diskSituations {
			if !isSelectedCase(name) {
				continue
			}

			var s sharedDisk
			setUp = append(setUp, func(b *testbed.Bed) {
				s = startOnDisk(b, name+"-0", 3000, testbed.Spec{CPU: cmp.Or(c.cpu, "4")})
				s.db.Exec("while dd if=" + s.table + " iflag=nocache count=0 status=none; do sleep 2; done")
				s.disk.Set(cmp.Or(c.channels, 1), diskService)
				s.query(cmp.Or(c.pages, 1), cmp.Or(c.perSecond, 20))
				b.Policy(name, "engine: postgresql")
			})
			run[name] = func(b *testbed.Bed) {
				s.Bed = b
				c.run(s)
			}
		}

		concurrently(b, setUp...)
		neighborhood{b, "disk"}.requireNoSuspect(15 * time.Second)
		last := map[string]func(*testbed.Bed){killedAgent: run[killedAgent]}
		delete(run, killedAgent)
		b.Together(run)
		b.Together(last)
	})
}
