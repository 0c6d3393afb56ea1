package probe

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// ErrDigestsFull means that the kernel's digest table is full.
var ErrDigestsFull = errors.New("the digest table is full")

// Traffic has a server's counters that belong to no operation.
type Traffic struct {
	// StreamInBytes and StreamOutBytes are those of replication and subscriptions.
	StreamInBytes, StreamOutBytes uint64
	// SeenBytes is what the probe saw on tracked connections, and SocketBytes is what their sockets counted, or 0
	// if that is unavailable. It includes the connections that found no room.
	SeenBytes, SocketBytes uint64
	// Slow counts statements at or above Watched.Slow.
	Slow uint64
	// AcceptedLogins and UnclearLogins divide the "auth" operations without an error. The result of an unclear
	// login is unknown, for example because the reply is encrypted.
	AcceptedLogins, UnclearLogins uint64
}

// Transaction has the durations of the transactions with one outcome.
type Transaction struct {
	// Outcome is one of outcomeNames.
	Outcome string
	Distribution
}

// ErrorCount is how often a server answered with one error.
type ErrorCount struct {
	// Code is a SQLSTATE, a number, or the first word of a Redis error. It is empty if the reply had none, for a
	// word that Redis does not define, and beyond a server's first 64 codes. Several counts may have an empty
	// code.
	Code  string
	Count uint64
}

// outcomeNames lists the outcomes of a transaction by their numbers, OUTCOME_....
func outcomeNames() []string { return []string{"unknown", "commit", "rollback"} }

// Traffic returns what a server's connections carried since Set first named it.
func (co *counters) Traffic(id string) (Traffic, error) {
	co.mu.RLock()
	defer co.mu.RUnlock()
	server, ok := co.servers[id]
	if !ok {
		return Traffic{}, fmt.Errorf("read traffic: server %q is not watched", id)
	}
	v, err := co.trafficOf(server)
	if err != nil {
		return Traffic{}, err
	}
	return co.traffic(&v), nil
}

func (co *counters) traffic(v *queryCoreServerTraffic) Traffic {
	carried := v.Carried
	if co.syscalls && v.Missed > 0 {
		carried = v.Seen // a lower bound, which is enough to show the loss
	}
	return Traffic{
		StreamInBytes: v.StreamIn, StreamOutBytes: v.StreamOut,
		SeenBytes: v.Seen, SocketBytes: carried + v.Missed, Slow: v.Slow, AcceptedLogins: v.Accepted, UnclearLogins: v.Unclear,
	}
}

// Transactions returns a server's transactions for each outcome that has occurred.
func (co *counters) Transactions(id string) ([]Transaction, error) {
	co.mu.RLock()
	defer co.mu.RUnlock()
	server, ok := co.servers[id]
	if !ok {
		return nil, fmt.Errorf("read transactions: server %q is not watched", id)
	}

	var all []Transaction
	for number, name := range outcomeNames() {
		key := queryCoreDigestKey{Slot: server.slot, Digest: uint32(number)}
		var v queryCoreDistribution
		err := co.coll.Maps["transactions"].Lookup(&key, &v)
		if errors.Is(err, ebpf.ErrKeyNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read transactions of server %q: %w", id, err)
		}
		all = append(all, Transaction{Outcome: name, Distribution: distribution(&v)})
	}
	return all, nil
}

// Errors returns how often each server answered with which error, by Watched.ID.
func (co *counters) Errors() (map[string][]ErrorCount, error) {
	all, err := kernel.Contents[queryCoreErrorKey, uint64](co.coll.Maps["errors"])
	if err != nil {
		return nil, err
	}

	co.mu.RLock()
	defer co.mu.RUnlock()
	counts := map[string][]ErrorCount{}
	for key, n := range all {
		if id, ok := co.ids[key.Slot]; ok && n > 0 {
			counts[id] = append(counts[id], ErrorCount{Code: errorCode(co.servers[id].Protocol, key.Code), Count: n})
		}
	}
	return counts, nil
}

const codeNumber = 1 << 63 // CODE_NUMBER

// redisCodes are the error codes of Redis and Valkey. The kernel keeps eight letters, which are unique. Any other
// word comes from a script, or from a value that looks like an error.
const redisCodes = "ASK BUSY BUSYGROUP BUSYKEY CLUSTERDOWN CROSSSLOT DENIED ERR EXECABORT INPROG INVALIDOBJ IOERR LOADING " +
	"MASTERDOWN MISCONF MOVED NOAUTH NOGOODSLAVE NOGROUP NOMASTERLINK NOPERM NOPROTO NOREPLICAS NOSCRIPT NOTBUSY OOM " +
	"READONLY REDIRECT TRYAGAIN UNBLOCKED UNKILLABLE WRONGPASS WRONGTYPE"

// errorCode formats a code from the kernel: a number, or up to eight characters. These are untrusted, so only
// uppercase letters and digits are kept.
func errorCode(p Protocol, code uint64) string {
	if code&codeNumber != 0 {
		return strconv.FormatUint(code&^codeNumber, 10)
	}

	var b strings.Builder
	for ; code != 0; code >>= 8 {
		c := byte(code)
		if c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' {
			b.WriteByte(c)
		}
	}
	if p != ProtocolRedis {
		return b.String()
	}

	for known := range strings.FieldsSeq(redisCodes) {
		if known[:min(8, len(known))] == b.String() {
			return known
		}
	}
	return ""
}

// monotonic is the clock that the programs read, CLOCK_MONOTONIC.
func monotonic() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic("clock_gettime of CLOCK_MONOTONIC: " + err.Error()) // cannot happen
	}
	return time.Duration(t.Nano())
}
