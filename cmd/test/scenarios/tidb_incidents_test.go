//go:build scenario

package scenarios

import (
	"cmp"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

func tidbConflicts(tls bool) incident {
	const (
		begin = "begin optimistic"
		pause = 100 * time.Millisecond
	)
	return incident{
		tls: tls, cause: []string{`\A.*9007 \(write conflict\)`}, misleads: "look up the error|standby",
		setup: func(k *ledger) {
			k.rate = 12
			k.work = tidbTransfer(begin, tidbBranches, pause)
		},
		trigger: func(k *ledger) { k.setWork(tidbTransfer(begin, 1, pause)) },
	}
}

// tidbIncidents with millicores start when the others have ended, because they disturb the node.
var tidbIncidents = map[string]incident{
	"healthy": {
		setup: func(k *ledger) {
			k.loop("platform", 1, 10*time.Second, func(*ledgerSession) { visitPorts(k) })
		},
		trigger: func(k *ledger) { k.change(func() { k.rate *= 2 }) }, happened: served,
	},
	"write-conflicts":     tidbConflicts(false),
	"write-conflicts-tls": tidbConflicts(true),
	"dropped-index": {
		cause: []string{`\A.*CPU`, "from entry", "drop index"}, misleads: `\block`,
		setup:   func(k *ledger) { k.rate = 12 },
		trigger: func(k *ledger) { k.must("release", "drop index entry_account on entry") },
	},
	"throttled": {
		millicores: 200, cause: []string{`\A.*(CPU limit|throttl)`},
		setup: func(k *ledger) {
			k.limitCPU(200)
			k.ending = func() {
				expectShown(k.bed, k.Name, expect.Sizes, "cpu grow Throttled")
				k.bed.Admin().Await("Throttled", "get", "databasepolicy", "throttled", "-o", "jsonpath={.status.autoscale}")
			}
		},
		trigger: func(k *ledger) { k.change(func() { k.rate *= 40 }) },
	},
	"cpu-neighbor": {
		millicores: 1000, cause: []string{`\A.*(CPU|neighbor)`},
		setup: func(k *ledger) {
			k.bed.ShareOneCPU(k.Pod)
			k.rate = 20
			k.work = running("select count(*) from branch a, branch b where a.id < 20 and md5(concat(a.id, b.id)) = 'x'")
		},
		trigger: func(k *ledger) {
			job := k.bed.StartPod("job", "while :; do :; done", testbed.Spec{Namespace: "batch", CPU: "8"})
			k.bed.ShareOneCPU(job)
			k.ending = func() {
				awaitMetric(k.bed, `mooring_instance_noisy_neighbor\{.*`+k.Name)
				expectShown(k.bed, k.Name, expect.Neighbors, "named batch/job")
			}
		},
	},
}

// visitPorts acts as the kubelet's readiness probe and as Prometheus.
func visitPorts(k *ledger) {
	for port, request := range map[string]string{"4000": "", "10080": "GET /metrics HTTP/1.0\r\n\r\n"} {
		conn, err := net.Dial("tcp", net.JoinHostPort(k.IP(), port))
		if err != nil {
			return // the incident has ended
		}
		if _, err := io.WriteString(conn, request); err == nil && request != "" {
			_, _ = io.Copy(io.Discard, conn)
		}
		conn.Close()
	}
}

// playTiDBIncidents is playIncidents for tidbIncidents.
func playTiDBIncidents(t *testing.T, all map[string]incident, judge func(map[string]string)) {
	testbed.Run(t, incidentNode, func(b *testbed.Bed) {
		b.SetPodWeight(4)
		policy := b.Probe("mooring") + ", autoscale: {mode: Recommend, cpu: {min: 100m, max: 4}}"
		dba := b.User("dba", "mooring-diagnose")
		cases := map[string]func(*testbed.Bed){}
		var filled sync.WaitGroup
		var mu sync.Mutex
		verdicts := map[string]string{}
		for name, in := range all {
			if !isSelectedCase(name) {
				continue
			}

			filled.Add(1)
			cases[name] = func(b *testbed.Bed) {
				ready := sync.OnceFunc(filled.Done)
				defer ready()
				_, k := openTiDB(b, name, testbed.Spec{CPU: cmp.Or(in.cpu, "2"), TLS: in.tls}, policy)
				defer k.Crash()
				ready()
				filled.Wait()
				in.setup(k)
				k.startTellers()
				before := k.measure(incidentBaseline)
				if in.millicores > 0 {
					time.Sleep(incidentLength)
				}

				verdict := in.play(k, before, dba)
				if k.ending != nil && verdict != expect.Invalid {
					k.ending()
				}

				mu.Lock()
				defer mu.Unlock()
				verdicts[name] = verdict
			}
		}

		b.Together(cases)
		judge(verdicts)
	})
}
