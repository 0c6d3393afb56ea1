package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// This file sends statements to PostgreSQL at a fixed rate and measures their latency at the client.

// Workload is one statement, repeated. A statement is skipped if all connections are busy when it is due.
type Workload struct {
	SQL                    string
	PerSecond, Connections int
}

// Compute uses the CPU for long enough to be preempted on an emulated machine.
var Compute = Workload{"SELECT count(*) FROM generate_series(1, 3000)", 10, 1}

type sample struct {
	ended time.Time
	took  time.Duration
}

// SteadyClient runs a workload until Stop.
type SteadyClient struct {
	cancel  context.CancelFunc
	workers sync.WaitGroup

	mu      sync.Mutex
	samples []sample
	err     error
}

// StartSteadyClient connects to the default port at an address.
func StartSteadyClient(ctx context.Context, address string, w Workload) (*SteadyClient, error) {
	c := &SteadyClient{}
	ctx, c.cancel = context.WithCancel(ctx)
	due := time.Tick(time.Second / time.Duration(w.PerSecond))
	for range w.Connections {
		conn, err := pgconn.Connect(ctx, "user=postgres port=5432 sslmode=disable connect_timeout=60 host="+address)
		if err != nil {
			c.Stop()
			return nil, fmt.Errorf("start the workload: %w", err)
		}

		c.workers.Go(func() {
			defer conn.Close(context.WithoutCancel(ctx))
			_, err := conn.Prepare(ctx, "work", w.SQL, nil)
			for err == nil {
				<-due
				started := time.Now()
				_, err = conn.ExecPrepared(ctx, "work", nil, nil, nil).Close()
				c.mu.Lock()
				c.samples = append(c.samples, sample{time.Now(), time.Since(started)})
				c.mu.Unlock()
			}

			c.mu.Lock()
			defer c.mu.Unlock()
			c.err = err
		})
	}
	return c, nil
}

// Median returns the median latency in milliseconds of the statements that ended after a time.
func (c *SteadyClient) Median(since time.Time) (float64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []time.Duration
	for _, s := range c.samples {
		if s.ended.After(since) {
			all = append(all, s.took)
		}
	}
	if len(all) == 0 {
		return 0, errors.Join(errors.New("no statement has finished"), c.err)
	}

	slices.Sort(all)
	return all[len(all)/2].Seconds() * 1e3, c.err
}

// Stop closes the connections.
func (c *SteadyClient) Stop() {
	c.cancel()
	c.workers.Wait()
}
