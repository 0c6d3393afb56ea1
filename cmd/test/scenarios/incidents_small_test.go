//go:build scenario

package scenarios

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// subscribe reads a channel at about 1 MB/s, until the server closes the connection or stay has passed.
func (k *ledger) subscribe(stay time.Duration) error {
	const (
		bufferBytes = 64 << 10
		pause       = 50 * time.Millisecond
	)
	c, err := new(net.Dialer).DialContext(k.ctx, "tcp", k.IP()+":6379")
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.(*net.TCPConn).SetReadBuffer(bufferBytes); err != nil {
		return err
	}
	if _, err := c.Write([]byte("*2\r\n$9\r\nSUBSCRIBE\r\n$6\r\nframes\r\n")); err != nil {
		return err
	}

	buffer := make([]byte, bufferBytes)
	for start := time.Now(); time.Since(start) < stay && k.ctx.Err() == nil; time.Sleep(pause) {
		if _, err := c.Read(buffer); err != nil {
			return err
		}
	}
	return nil
}

// growingMessages has a publisher whose messages grow to a size, and a subscriber that reconnects.
func growingMessages(size int64, stay time.Duration) incident {
	var current atomic.Int64
	current.Store(100)
	return incident{
		engine: "redis", args: "--client-output-buffer-limit pubsub 2mb 0 0",
		setup: func(k *ledger) {
			k.loop("camera", 1, 50*time.Millisecond, func(s *ledgerSession) {
				s.run("publish frames " + strings.Repeat("x", int(current.Load())))
			})
			go func() {
				for ; k.ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
					if k.subscribe(stay) != nil {
						k.change(func() { k.failed++ })
					}
				}
			}()
		},
		trigger: func(*ledger) { current.Store(size) },
	}
}

// droppedSubscriber follows redis/redis#6412: the server drops a subscriber again and again at its output buffer limit.
func droppedSubscriber() incident {
	in := growingMessages(200_000, time.Hour)
	in.cause = []string{titled("output buffer|subscriber|disconnect")}
	in.happened = func(_, during experience) bool { return during.failed > 4 }
	return in
}

// passingSubscribers keep up with their messages, and leave by themselves.
func passingSubscribers() incident {
	in := growingMessages(5_000, 3*time.Second)
	in.happened = served
	return in
}

// smallTableLosesIndex makes a lookup many times slower, but it still uses only about a hundredth of a CPU.
func smallTableLosesIndex() incident {
	const rows = 20_000
	return incident{
		engine: "mariadb", empty: true,
		schema: []string{
			"create table parcel (id int primary key, customer int, key by_customer (customer))",
			fmt.Sprintf("insert into parcel select seq, seq from seq_1_to_%d", rows),
		},
		cause: []string{titled("statement became"), "from parcel", "drop index"},
		setup: func(k *ledger) {
			k.rate = 4
			k.work = func(s *ledgerSession) { s.run(fmt.Sprint("select id from parcel where customer = ", rand.N(rows))) }
		},
		trigger: sending("release", "drop index by_customer on parcel"),
	}
}

// These incidents harm their clients, but hardly load the server.
func TestSmallIncidents(t *testing.T) {
	all := map[string]incident{
		"subscriber-dropped":  droppedSubscriber(),
		"healthy-subscribers": passingSubscribers(),
		"small-table":         smallTableLosesIndex(),
	}
	node := incidentNode
	node.Alone = false
	node.Calm = true
	playIncidents(t, node, all, len(all), requireCorrect(t))
}
