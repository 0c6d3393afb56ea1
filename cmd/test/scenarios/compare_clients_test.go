//go:build scenario

package scenarios

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	streamTimeout  = 3 * time.Second
	streamLifetime = 20 * time.Second
)

// stream is one statement of an application, on a connection of its own. It logs every request.
type stream struct {
	mu sync.Mutex
	// statement gets the number of the request.
	statement func(n int) string
	period    time.Duration
	log       []loggedRequest
}

type loggedRequest struct {
	at     time.Time
	took   time.Duration
	failed bool
}

func (s *stream) edit(f func(*stream)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s)
}

// withID replaces ID in a statement by a number from 1 to 1000.
func withID(statement string) func(int) string {
	return func(n int) string { return strings.ReplaceAll(statement, "ID", fmt.Sprint(1+n*7%1000)) }
}

// clientPod is a pod from which streams connect to whatever server its target is.
type clientPod struct {
	pod    *testbed.Pod
	target atomic.Pointer[string]
	ctx    context.Context
	stop   func()
}

func startClientPod(b *testbed.Bed, name string) *clientPod {
	c := &clientPod{pod: b.StartPod(name, "exec sleep infinity", testbed.Spec{CPU: "10m", Memory: "16Mi"})}
	c.ctx, c.stop = context.WithCancel(b.T.Context())
	return c
}

// run sends the requests of a stream. address is that of the server, unless the pod has a target.
func (c *clientPod) run(b *testbed.Bed, db *testbed.Database, engine string, s *stream) {
	var socket net.Conn
	k := &ledger{Database: db, bed: b, engine: engine, ctx: c.ctx}
	k.dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
		if target := c.target.Load(); target != nil {
			address = *target
		}

		ctx, cancel := context.WithTimeout(ctx, streamTimeout)
		defer cancel()

		conn, err := c.pod.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		socket = conn
		return conn, conn.SetDeadline(time.Now().Add(streamTimeout))
	}

	var session *ledgerSession
	var expires time.Time
	for n := 0; c.ctx.Err() == nil; n++ {
		var statement string
		var period time.Duration
		s.edit(func(s *stream) {
			statement = s.statement(n)
			period = s.period
		})

		next := time.Now().Add(period)
		if session == nil {
			session = k.connect("teller")
			expires = time.Now().Add(streamLifetime)
		}
		if session.err == nil {
			session.err = socket.SetDeadline(time.Now().Add(streamTimeout))
		}

		start := time.Now()
		session.run(statement)
		request := loggedRequest{at: start, took: time.Since(start), failed: session.err != nil}
		if c.ctx.Err() == nil {
			s.edit(func(s *stream) { s.log = append(s.log, request) })
		}

		if request.failed || time.Now().After(expires) {
			session.close()
			session = nil
		}
		time.Sleep(time.Until(next))
	}

	if session != nil {
		session.close()
	}
}

// logged sums up the requests of a period.
type logged struct {
	requests int
	failures int
	// typical is the second percentile of the latency, because a busy machine delays most requests in the client.
	typical time.Duration
}

func (s *stream) between(from, to time.Time) logged {
	s.mu.Lock()
	defer s.mu.Unlock()

	var sum logged
	var times []time.Duration
	for _, r := range s.log {
		if r.at.Before(from) || r.at.After(to) {
			continue
		}

		sum.requests++
		if r.failed {
			sum.failures++
		} else {
			times = append(times, r.took)
		}
	}

	if len(times) > 0 {
		slices.Sort(times)
		sum.typical = times[len(times)/50]
	}
	return sum
}

// clientsJudgment is what the logs of the streams say about a change.
type clientsJudgment struct {
	// slowdowns are by stream.
	slowdowns  map[string]float64
	errorShare float64
	// locked is true if a stream has no answer anymore.
	locked bool
}

// judgeStreams compares the requests before a change with those since it has settled.
func judgeStreams(streams map[string]*stream, change, settled time.Time) clientsJudgment {
	j := clientsJudgment{slowdowns: map[string]float64{}}
	var requests, failures int
	for _, name := range slices.Sorted(maps.Keys(streams)) {
		before := streams[name].between(time.Time{}, change)
		after := streams[name].between(settled, time.Now())
		requests += after.requests
		failures += after.failures

		j.locked = j.locked || after.requests > 0 && after.failures == after.requests
		if before.typical > 0 && after.typical > 0 {
			j.slowdowns[name] = after.typical.Seconds() / before.typical.Seconds()
		}
	}

	j.errorShare = float64(failures) / float64(max(1, requests))
	return j
}
