//go:build kernel && engines

package probe

import (
	"crypto/tls"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const (
	// Each iteration sends tlsRound statements, of which one in tlsFailEvery fails.
	tlsRound     = 1000
	tlsFailEvery = 100
	// uprobeRounds are enough for a cost that is ten times larger.
	uprobeRounds = 5
)

// BenchmarkTLS sends short statements to real servers as fast as one client can. It reports the probe's median cost
// per statement without TLS, in place and with uprobes, and the shares of digests and errors that were counted.
func BenchmarkTLS(b *testing.B) {
	stats, err := MeasureRunTime()
	require.NoError(b, err)
	defer stats.Close()
	root, err := dbserver.Tree("bookworm")
	require.NoError(b, err)
	kinds := tlsServerKinds(root)
	kinds["MySQL"] = mysqlWithTLS("9")
	for _, mode := range testModes(b) {
		for name, start := range kinds {
			b.Run(string(mode)+"/"+name, func(b *testing.B) {
				timer := openTimer(b, mode)
				inPlaceLab{start(b), timer, listen(b, timer)}.measure(b)
			})
		}
		b.Run(string(mode)+"/MongoDB", func(b *testing.B) {
			timer := openTimer(b, mode)
			(&heldLab{startMongoWithTLS(b, "8"), timer, listen(b, timer)}).measure(b)
		})
	}
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// measure also reports the cost of a connection with its first request, which includes the search.
func (l *heldLab) measure(b *testing.B) {
	const connections = 50
	w := l.watched(b)
	require.NoError(b, l.timer.Set([]Watched{w}))
	each := func(n int, do func()) float64 {
		lab := inPlaceLab{timer: l.timer}
		before := lab.cost(b)
		for range n {
			do()
		}
		return float64(lab.cost(b)-before) / float64(n)
	}
	plain := l.dial(b, nil)
	encrypted := l.dial(b, tlsConfig())
	var without, inPlace []float64
	for b.Loop() {
		without = append(without, each(tlsRound, func() { plain.ask(l.short) }))
		inPlace = append(inPlace, each(tlsRound, func() { encrypted.ask(l.short) }))
	}

	b.ReportMetric(median(without), "plaintext-ns")
	b.ReportMetric(median(inPlace), "in-place-ns")
	b.ReportMetric(median(inPlace)/median(without), "ratio")
	b.ReportMetric(each(connections, func() { l.dial(b, tlsConfig()) }), "connection-ns")
}

func (l inPlaceLab) measure(b *testing.B) {
	w := l.watch(b, l.timer)
	plain := l.warmSession(b, nil)
	encrypted := l.warmSession(b, tlsConfig())
	digestsBefore, errorsBefore := l.counted(b, w.ID)
	var without, inPlace, uprobes []float64
	for b.Loop() {
		without = append(without, l.round(b, plain))
		inPlace = append(inPlace, l.round(b, encrypted))
	}
	digests, errors := l.counted(b, w.ID)
	sent := float64(b.N * tlsRound) // by each session; any loss is charged to TLS
	b.ReportMetric(100*((digests-digestsBefore)/sent-1), "%digests")
	b.ReportMetric(100*((errors-errorsBefore)*tlsFailEvery/sent-1), "%errors")

	l.timer.tls.uprobesOnly = true
	l.watch(b, l.timer)
	encrypted = l.warmSession(b, tlsConfig())
	for range uprobeRounds {
		uprobes = append(uprobes, l.round(b, encrypted))
	}
	b.ReportMetric(median(without), "plaintext-ns")
	b.ReportMetric(median(inPlace), "in-place-ns")
	b.ReportMetric(median(inPlace)/median(without), "ratio")
	b.ReportMetric(median(uprobes), "uprobes-ns")
}

// warmSession returns a session whose texts have their digests.
func (l inPlaceLab) warmSession(b *testing.B, config *tls.Config) driverSession {
	session := l.connect(b, config)
	require.NoError(b, session.run(l.script().short))
	require.Error(b, session.run(l.script().failing))
	time.Sleep(time.Second)
	return session
}

// counted returns the statements that have a digest of their own, and the errors.
func (l inPlaceLab) counted(b *testing.B, id string) (digests, errors float64) {
	time.Sleep(time.Second) // the server may not have returned from its last send
	all, err := l.timer.Digests(id)
	require.NoError(b, err)
	for _, d := range all {
		if d.Digest >= FirstDigest {
			digests += float64(d.Count)
			errors += float64(d.Errors)
		}
	}
	return digests, errors
}

// round returns the cost of a statement in nanoseconds.
func (l inPlaceLab) round(b *testing.B, session driverSession) float64 {
	script := l.script()
	before := l.cost(b)
	for i := 1; i <= tlsRound; i++ {
		if i%tlsFailEvery == 0 {
			require.Error(b, session.run(script.failing))
		} else {
			require.NoError(b, session.run(script.short))
		}
	}
	return float64(l.cost(b)-before) / tlsRound
}

// cost returns the run time of all programs, and the time of the uprobes' traps.
func (l inPlaceLab) cost(b *testing.B) time.Duration {
	total, err := l.timer.TLSCost()
	require.NoError(b, err)
	programs := map[string]time.Duration{}
	require.NoError(b, kernel.RunTimes(programs, "", l.timer.coll))
	require.NoError(b, l.timer.tls.runTimes(programs))
	for _, d := range programs {
		total += d
	}
	return total
}
