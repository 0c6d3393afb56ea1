// Package witness is the independent client of the failover test. It shares no code with Mooring's canary.
//
// It runs as a pod and behaves like a plain application: one connection, one write at a time, and a new connection
// after an error. The test starts it with POST /start. POST /stop reads the writes back and returns a Record.
package witness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Port is where Serve listens.
const Port = "8080"

// Interval is the time between writes while they succeed quickly. An emulated primary cannot sustain a second
// client at the canary's rate.
const Interval = 500 * time.Millisecond

// A write that takes longer than writeTimeout is abandoned with its connection.
const (
	dialTimeout  = time.Second
	loginTimeout = 30 * time.Second
	writeTimeout = 5 * time.Second
	readTimeout  = time.Minute
)

// Target is where the witness writes. For Redis, Address leads to the Sentinels, and Database is the master's name.
type Target struct{ Engine, Address, Username, Password, Database string }

// connection writes and reads the numbers of one run.
type connection interface {
	write(ctx context.Context, number int) error
	read(ctx context.Context) ([]int, error)
	close()
}

// run is one series of writes.
type run struct {
	target Target
	id     int64
	stop   context.CancelFunc
	done   chan struct{}
	writes []Write
}

// Serve answers requests until ctx ends. The test sends one request at a time.
func Serve(ctx context.Context) error {
	var current *run
	mux := http.NewServeMux()
	mux.HandleFunc("POST /start", func(w http.ResponseWriter, r *http.Request) {
		if current != nil {
			current.stop()
		}

		current = &run{id: time.Now().UnixMilli(), done: make(chan struct{})}
		var writing context.Context
		writing, current.stop = context.WithCancel(ctx)
		err := json.NewDecoder(r.Body).Decode(&current.target)
		if err == nil {
			err = current.start(writing)
		}
		if err != nil {
			current.stop()
			current = nil
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	})
	mux.HandleFunc("POST /stop", func(w http.ResponseWriter, r *http.Request) {
		record, err := current.finish(r.Context())
		if err == nil {
			err = json.NewEncoder(w).Encode(record)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	})
	server := &http.Server{Addr: ":" + Port, Handler: mux, ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { server.Close() })
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (r *run) connect(ctx context.Context) (connection, error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	switch r.target.Engine {
	case "postgresql":
		return connectPostgreSQL(ctx, r.target, r.id)
	case "mariadb":
		return connectMariaDB(ctx, r.target, r.id)
	case "redis":
		return connectRedis(ctx, r.target, r.id)
	}
	return nil, fmt.Errorf("unknown engine %q", r.target.Engine)
}

// start creates the table and starts to write.
func (r *run) start(ctx context.Context) error {
	c, err := r.connect(ctx)
	if err != nil {
		return err
	}
	if sql, ok := c.(interface{ createTable(context.Context) error }); ok {
		if err := sql.createTable(ctx); err != nil {
			c.close()
			return err
		}
	}

	go r.loop(ctx, c)
	return nil
}

func (r *run) loop(ctx context.Context, c connection) {
	defer close(r.done)
	for tick := time.Tick(Interval); ctx.Err() == nil; <-tick {
		w := Write{Start: time.Now()}
		err := error(nil)
		if c == nil {
			c, err = r.connect(ctx)
		}
		if err == nil {
			limited, cancel := context.WithTimeout(ctx, writeTimeout)
			err = c.write(limited, len(r.writes))
			cancel()
		}

		w.End = time.Now()
		w.Acknowledged = err == nil
		r.writes = append(r.writes, w)
		if err != nil && c != nil {
			c.close()
			c = nil
		}
	}

	if c != nil {
		c.close()
	}
}

// finish stops writing and reads back. It can be repeated after an error.
func (r *run) finish(ctx context.Context) (Record, error) {
	if r == nil {
		return nil, errors.New("the witness was not started")
	}

	r.stop()
	<-r.done
	c, err := r.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	numbers, err := c.read(ctx)
	for _, n := range numbers {
		r.writes[n].Present = true
	}
	return r.writes, err
}
