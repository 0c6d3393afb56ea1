package canary

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// table is the name of the table or collection, and the default name of the database.
const table = "mooring_canary"

// A session is one login to one server. It touches only the data of one experiment, and is closed after any error.
type session interface {
	// server identifies the server process, also behind a Service or a proxy.
	server() string
	// checkPrimary returns an error if the server must not get a commit. It takes at most a few round trips.
	checkPrimary(ctx context.Context) error
	// durability reads whether the session's commits wait for another server.
	durability(ctx context.Context) (durability, error)
	// write commits a record with the given number, which must be positive.
	write(ctx context.Context, number int64) error
	// probe checks whether the server accepts writes. It never writes to a replica. Its test write uses
	// key, which is negative, so read does not return it.
	probe(ctx context.Context, key int64) (probeResult, error)
	// read calls found for each committed number.
	read(ctx context.Context, found func(number int64)) error
	// remove deletes the experiment's data.
	remove(ctx context.Context) error
	close()
}

// A loginChecker is a session that can check its login for unsafe privileges, which a test write would
// not reveal.
type loginChecker interface {
	checkLogin(ctx context.Context) error
}

// A redirector is a session with a server that tells clients where the primary is.
type redirector interface {
	// redirect returns the primary's HOST:PORT, or "" if the client should stay.
	redirect() string
}

type probeResult struct {
	writable     bool
	multiPrimary bool
	// latest is the highest write number that the server has stored.
	latest int64
	// replicaFor is for how long the server has certainly accepted no writes. It is zero if the engine cannot prove that.
	replicaFor time.Duration
}

// durability is a replication mode with the settings that determine it.
type durability struct {
	mode     v1alpha1.ReplicationMode
	evidence string
}

func synchronousIf(waits bool, format string, args ...any) durability {
	d := durability{v1alpha1.ReplicationAsynchronous, fmt.Sprintf(format, args...)}
	if waits {
		d.mode = v1alpha1.ReplicationSynchronous
	}
	return d
}

// probeKey gives each instance its own row, so that the probes of two primaries never conflict in replication.
func probeKey(pod string) int64 {
	h := fnv.New32a()
	h.Write([]byte(pod))
	return -1 - int64(h.Sum32())
}

// dialFunc connects to the one address that a session is for.
type dialFunc func(context.Context) (net.Conn, error)

type engine struct {
	defaultPort int32
	open        func(context.Context, *login, dialFunc) (session, error)
	// offersTLS is nil if open finds that out by itself.
	offersTLS tlsProbe
}

func engineOf(name v1alpha1.Engine) (engine, error) {
	if traits := state.Engine(name).Traits(); traits.Workloads {
		switch port := int32(traits.Port); traits.Dialect {
		case state.PostgreSQL:
			return engine{port, openPostgres, postgresOffersTLS}, nil
		case state.MySQL:
			return engine{port, openMySQL, nil}, nil
		case state.TiDB:
			return engine{port, openTiDB, nil}, nil
		case state.Redis:
			return engine{port, openRedis, redisOffersTLS}, nil
		case state.MongoDB:
			return engine{port, openMongoDB, mongoOffersTLS}, nil
		}
	}
	return engine{}, fmt.Errorf("the canary does not support the engine %q: remove spec.canary", name)
}

// Classes of errors. After any other error, the outcome of a write is unknown.
var (
	// errRejected means that the server did not execute the request.
	errRejected = errors.New("rejected")
	// errDenied means that a retry is useless until the user changes the login or its privileges.
	errDenied = errors.New("denied")
	// errNotServing means that the server is starting or stopping, and accepts no writes from any client.
	errNotServing = errors.New("not serving")
)

// errReplica is the result of checkPrimary on a replica, and on a group member that is not an online primary.
var errReplica error = classified{errors.New("the server is a replica, or not the primary of its group"), errRejected}

// errStoppedReplica is the result of checkPrimary on a writable server that has a replication source but does not
// replicate. It can be a replica or a promoted one, and a commit would harm a replica.
var errStoppedReplica error = classified{errors.New("the server has a replication source, and replication is stopped: " +
	"if it is the primary, run RESET REPLICA ALL on it"), errReplica}

// classified adds a class to an error without changing its text.
type classified struct {
	error
	class error
}

func (c classified) Unwrap() error { return c.error }

// Is matches the error's own class. Every classified error also matches errRejected.
func (c classified) Is(target error) bool { return target == c.class || target == errRejected }

func deniedf(format string, args ...any) error {
	return classified{fmt.Errorf(format, args...), errDenied}
}
