package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// pace is how long the clients of orders rest after each statement: a steady load, and a light one.
	pace = 300 * time.Millisecond
	// answerWithin is how long they wait for an answer.
	answerWithin = 2 * time.Second
	// servedWithin is how long after the end of a fault they have their first answer at the latest.
	servedWithin = 10 * time.Second
)

// callers ask orders something all the time, each statement on a connection of its own, and go on
// whatever becomes of it: every second one writes a row.
type callers struct {
	stop context.CancelFunc
	done chan struct{}

	mu sync.Mutex
	// reading is for as long as orders could not write its log, and would end.
	reading bool
	// answers are the successful requests, and failures the others.
	answers  []answer
	failures []failure
	// rows are those that orders has said are written.
	rows int
}

// failure is a request that got an error or no reply.
type failure struct {
	asked time.Time
	err   error
}

// startCallers begins the load on orders, which has confirmed so many rows before.
func startCallers(ctx context.Context, db *bed.Database, rows int) *callers {
	c := &callers{done: make(chan struct{}), rows: rows}
	ctx, c.stop = context.WithCancel(ctx)
	go func() {
		defer close(c.done)
		for n := 0; ctx.Err() == nil; n++ {
			c.askOnce(db, n%2 == 1)
			time.Sleep(pace)
		}
	}()
	return c
}

func (c *callers) askOnce(db *bed.Database, write bool) {
	sql := "SELECT abalance FROM pgbench_accounts WHERE aid = 1"
	c.mu.Lock()

	write = write && !c.reading
	if write {
		sql = "INSERT INTO pgbench_history (tid, bid, aid, delta) VALUES (1, 1, 1, 0)"
	}

	c.mu.Unlock()
	asked := time.Now()
	err := ask("tcp", net.JoinHostPort(db.Address, strconv.Itoa(db.Port)), sql, answerWithin)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.failures = append(c.failures, failure{asked, err})
		return
	}
	c.answers = append(c.answers, answer{asked, time.Since(asked)})
	if write {
		c.rows++
	}
}

func (c *callers) close() {
	c.stop()
	<-c.done
}

// onlyRead has them write nothing, or write again.
func (c *callers) onlyRead(yes bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reading = yes
}

// confirmed is how many rows must be there.
func (c *callers) confirmed() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rows
}

// counts are how many statements went well, and how many did not.
func (c *callers) counts() (well, failed int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.answers), len(c.failures)
}

// servedAgain waits for the first reply to a request that was sent after since, and returns how long after since it
// arrived. A reply later than limit is an error, even if it arrived before this call.
func (c *callers) servedAgain(since time.Time, limit time.Duration) (time.Duration, error) {
	for {
		if at, ok := c.firstReply(since); ok {
			took := at.Sub(since)
			if took > limit {
				return 0, fmt.Errorf("the first reply of orders arrived %v after the end (limit: %v)", took, limit)
			}
			return took, nil
		}
		if time.Since(since) > limit {
			return 0, fmt.Errorf("no client of orders has had an answer since the end, %v ago", limit)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// backlog returns how many requests failed between the last reply and end, and the median duration of those that
// had a reply before.
func (c *callers) backlog(end time.Time) (requests int, each time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	var lastServed time.Time
	var durations []time.Duration
	for _, a := range c.answers {
		if a.due.Add(a.took).Before(end) {
			lastServed = a.due
			durations = append(durations, a.took)
		}
	}

	if len(durations) == 0 {
		return 0, 0
	}

	for _, f := range c.failures {
		if f.asked.After(lastServed) && f.asked.Before(end) {
			requests++
		}
	}

	slices.Sort(durations)

	return requests, durations[len(durations)/2]
}

// failedSince describes each failed request that was sent after since, to explain a slow recovery.
func (c *callers) failedSince(since time.Time) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var lines []string
	for _, f := range c.failures {
		if f.asked.After(since) {
			lines = append(lines, fmt.Sprintf("a request %.1f s after the end failed: %q", f.asked.Sub(since).Seconds(), f.err))
		}
	}
	return lines
}

func (c *callers) firstReply(since time.Time) (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.answers {
		if a.due.After(since) {
			return a.due.Add(a.took), true
		}
	}
	return time.Time{}, false
}

// ask has PostgreSQL carry out SQL on a connection of its own. What the server says is wrong is an
// error, too.
func ask(network, address, sql string, within time.Duration) error {
	deadline := time.Now().Add(within)
	conn, err := net.DialTimeout(network, address, within)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	return askOn(conn, sql, deadline)
}

// askOn is ask on a new connection, which it closes.
func askOn(conn net.Conn, sql string, deadline time.Time) error {
	defer conn.Close()
	if err := conn.SetDeadline(deadline); err != nil {
		return fmt.Errorf("connect: %w", err)
	}

	in := bufio.NewReader(conn)
	for _, message := range [][]byte{
		wire.PG(0, "\x00\x03\x00\x00user\x00postgres\x00database\x00postgres\x00\x00"), wire.PG('Q', sql+"\x00"),
	} {
		if _, err := conn.Write(message); err != nil {
			return fmt.Errorf("ask: %w", err)
		}
		if err := readAnswer(in); err != nil {
			return err
		}
	}
	return nil
}

// readAnswer reads until the server is ready for more.
func readAnswer(in io.Reader) error {
	var wrong error
	for {
		var head [5]byte // the kind, and the length without it
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return errors.Join(wrong, fmt.Errorf("read an answer: %w", err))
		}

		length := int64(binary.BigEndian.Uint32(head[1:])) - 4
		if length < 0 {
			return fmt.Errorf("read an answer: a message of %d bytes", length)
		}

		var body strings.Builder
		if _, err := io.CopyN(&body, in, length); err != nil {
			return errors.Join(wrong, fmt.Errorf("read an answer: %w", err))
		}

		switch head[0] {
		case 'E':
			wrong = fmt.Errorf("the server says %q", body.String())
		case 'Z':
			return wrong
		}
	}
}

// askInside is ask over the server's own socket, which no fault of the network concerns.
func askInside(db *bed.Database, sql string, within time.Duration) error {
	return ask("unix", ownSocket(db), sql, within)
}

func ownSocket(db *bed.Database) string {
	return filepath.Join(db.Dir, ".s.PGSQL."+strconv.Itoa(db.Port))
}
