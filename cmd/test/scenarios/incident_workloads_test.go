//go:build scenario

package scenarios

import (
	"cmp"
	"context"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/wait"
)

// workloadsDir has the applications, both below testdata and in the clients' tree.
const workloadsDir = "/workloads"

// workload creates an application's data, and returns the function that starts it.
type workload func(*ledger) (start func())

// progressLine matches a second's transactions and their milliseconds, as pgbench or sysbench prints them.
var progressLine = regexp.MustCompile(`([\d.]+) tps, lat ([\d.]+)|tps: ([\d.]+) .*lat \S+ ([\d.]+)`)

// follow starts the application, and counts its progress as the clients' experience.
func (k *ledger) follow(application, script string) {
	p := k.spawn(application, "exec "+script)
	k.application = p
	var read int
	go wait.UntilWithContext(k.ctx, func(context.Context) {
		out, _ := p.Output() // without progress, the incident is invalid
		end := max(read, strings.LastIndexByte(out, '\n'))
		if end > read {
			k.change(func() { k.countProgress(out[read:end]) })
		}
		read = end
	}, time.Second)
}

func (k *ledger) countProgress(lines string) {
	k.failed += strings.Count(lines, "failed: ")
	for _, m := range progressLine.FindAllStringSubmatch(lines, -1) {
		done, _ := strconv.ParseFloat(cmp.Or(m[1], m[3]), 64)
		each, _ := time.ParseDuration(cmp.Or(m[2], m[4]) + "ms")
		n := int(done + 0.5)
		k.done = k.done + n
		k.took = k.took + time.Duration(n)*each
	}
}

// finish runs a client program to its end.
func (k *ledger) finish(application, script string) {
	p := k.spawn(application, script)
	require.NoError(k.bed.T, p.Wait(k.ctx), p.Tail())
}

func pgbenchLoad(k *ledger) func() {
	k.finish("pgbench", "pgbench -iq -s2")
	return func() { k.follow("pgbench", "pgbench -n -c8 -P1 -T3600 -R20 -Mprepared") }
}

// sysbench reports one percentile for each second, and no mean.
func sysbenchLoad(arguments string) workload { return sysbenchAt(50, arguments) }

// sysbenchTail is for an incident that delays only some transactions, which the median does not show.
func sysbenchTail(arguments string) workload { return sysbenchAt(95, arguments) }

func sysbenchAt(percentile int, arguments string) workload {
	return func(k *ledger) func() {
		command := "bash " + workloadsDir + "/sysbench.sh " + arguments
		k.finish("sysbench", command+" prepare")
		return func() {
			k.follow("sysbench", command+" --threads=4 --time=0 --rate=10 --report-interval=1 --mysql-ignore-errors=all "+
				"--percentile="+strconv.Itoa(percentile)+" run")
		}
	}
}

func djangoLoad(k *ledger) func() {
	const command = "/opt/drivers/bin/python -Bu " + workloadsDir + "/django_logins.py "
	k.bed.MountWorkloads()
	k.finish("migration", command+"migrate")
	return func() { k.follow("web", command+"serve") }
}

// nodeCommand runs a function of applications.js.
func (k *ledger) nodeCommand(application string) string {
	k.bed.MountWorkloads()
	return "env NODE_PATH=/opt/workloads/node_modules:/opt/drivers/node/node_modules /opt/drivers/bin/node " +
		workloadsDir + "/applications.js " + application
}

func nodeLoad(application string) workload {
	return func(k *ledger) func() {
		return func() { k.follow(application, k.nodeCommand(application)) }
	}
}

// nodeBesideTellers returns a setup for an application whose own experience does not count.
func nodeBesideTellers(application string) func(*ledger) {
	return func(k *ledger) { k.application = k.spawn(application, "exec "+k.nodeCommand(application)) }
}

// changeApplication makes a function of applications.js switch to its second behavior.
func changeApplication(k *ledger) { require.NoError(k.bed.T, k.application.Signal(syscall.SIGUSR2)) }

// sending returns a step that runs statements, and keeps their session open.
func sending(application string, statements ...string) func(*ledger) {
	return func(k *ledger) { k.must(application, statements...) }
}

func hasRows(statement string) func(*ledger) bool {
	return func(k *ledger) bool { return k.must("check", statement) > 0 }
}

func serverLogged(text string) func(*ledger) bool {
	return func(k *ledger) bool { return strings.Contains(k.Log(), text) }
}

func applicationLogged(text string) func(*ledger) bool {
	return func(k *ledger) bool { return strings.Contains(k.application.Tail(), text) }
}

func stalled(before, during experience) bool { return during.rate < before.rate/10 }

func muchSlower(before, during experience) bool { return during.mean > 3*before.mean }

// unharmed tells whether a control is valid, so that it must not warn. Other incidents share its node.
func unharmed(before, during experience) bool {
	const schedulingNoise = 10 * time.Millisecond
	return during.mean < 2*before.mean+schedulingNoise
}
