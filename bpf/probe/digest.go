package probe

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	"unsafe"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Reserved digests. The caller numbers its own from FirstDigest.
const (
	// DigestNone are requests without a text: pings, logins, fetches from unknown cursors, and the
	// preparation of statements, whose executions count instead.
	DigestNone uint32 = 1
	// DigestTLS are requests over an encrypted connection.
	DigestTLS uint32 = 2
	// DigestUnsampled are statements whose text is not known.
	DigestUnsampled uint32 = 3
	// DigestOther is for the caller's use: statements whose digests are not tracked separately.
	DigestOther uint32 = 4
	// DigestBatch are pipelines of different statements whose members are not known.
	DigestBatch uint32 = 5
	// FirstDigest is the lowest digest number that the caller assigns.
	FirstDigest uint32 = 16
)

// digestTable maps texts to digests, and reads their counters.
type digestTable struct {
	*registry
	// dropped is true if texts may still refer to a dropped digest. mu guards it.
	dropped bool
}

// DigestCounts has the counters of one digest of one server.
type DigestCounts struct {
	Digest uint32
	Errors uint64
	Rows   uint64
	// Abandoned counts the statements of Distribution whose client was gone before the reply.
	Abandoned uint64
	// Batched counts statements that are not in Distribution, because their time is that of a batch.
	Batched uint64
	// Time splits SumNanoseconds.
	Time TimeSplit
	// Idle is the time from its replies to the next request of the same transaction.
	Idle time.Duration
	Distribution
}

// MapText assigns a server's text to a digest, and creates the digest's counter if necessary. The kernel may evict
// an unused text, which then arrives again as a Text or an uncounted Record.
//
// Statements with the text are recorded if a class in holds is audited, or the class of their first keyword.
// For AuditSession, see SessionHandler.
//
// The error wraps ErrDigestsFull if the digest table is full.
func (dt *digestTable) MapText(id string, hash uint64, digest uint32, holds AuditClass) error {
	dt.mu.Lock()
	defer dt.mu.Unlock()
	server, ok := dt.servers[id]
	if !ok {
		return fmt.Errorf("map text: server %q is not watched", id)
	}
	if digest < DigestOther || digest == DigestBatch {
		return fmt.Errorf("map text: digest %d is reserved", digest)
	}

	if !server.digests[digest] {
		err := dt.createDigest(server, digest)
		if errors.Is(err, kernel.ErrMapFull) {
			return fmt.Errorf("map text: %w: %w", ErrDigestsFull, err)
		}
		if err != nil {
			return fmt.Errorf("map text: create the counter of digest %d: %w", digest, err)
		}
		server.digests[digest] = true
	}

	key := queryCoreTextKey{Hash: hash, Slot: server.slot}
	value := queryCoreTextValue{Digest: digest, AuditMask: holds.operations() | textSession*boolean(holds&AuditSession != 0)}
	if err := dt.coll.Maps["texts"].Put(&key, &value); err != nil {
		return fmt.Errorf("map text: %w", err)
	}
	return nil
}

// DigestOf returns the digest under which a server's text counts, or 0.
func (dt *digestTable) DigestOf(id string, hash uint64) uint32 {
	dt.mu.RLock()
	defer dt.mu.RUnlock()
	var text queryCoreTextValue
	if server, ok := dt.servers[id]; ok {
		_ = dt.coll.Maps["texts"].Lookup(&queryCoreTextKey{Hash: hash, Slot: server.slot}, &text) // 0 if it is missing
	}
	return text.Digest
}

func (dt *digestTable) createDigest(server *watchedServer, digest uint32) error {
	key := queryCoreDigestKey{Slot: server.slot, Digest: digest}
	return kernel.Create(dt.coll.Maps["digests"], &key, &queryCoreDigestValue{})
}

// kernelDigests lists the digests that the kernel assigns.
func kernelDigests() []uint32 { return []uint32{DigestNone, DigestTLS, DigestUnsampled, DigestBatch} }

// Digests returns the counters of a server's digests, including the reserved ones. It omits those without
// statements.
func (dt *digestTable) Digests(id string) ([]DigestCounts, error) {
	dt.mu.RLock()
	defer dt.mu.RUnlock()
	server, ok := dt.servers[id]
	if !ok {
		return nil, fmt.Errorf("read digests: server %q is not watched", id)
	}

	all := make([]DigestCounts, 0, len(server.digests)+4)
	numbers := kernelDigests()
	for digest := range server.digests {
		numbers = append(numbers, digest)
	}

	for _, digest := range numbers {
		counts, err := dt.digest(server, digest)
		if err != nil {
			return nil, fmt.Errorf("read digests of server %q: %w", id, err)
		}
		if counts.Count > 0 || counts.Batched > 0 {
			all = append(all, counts)
		}
	}
	return all, nil
}

// ChangedDigestsOf returns the counters of a server that have changed since its last call. It also returns what it has
// read before an error.
func (dt *digestTable) ChangedDigestsOf(id string) ([]DigestCounts, error) {
	dt.mu.Lock()
	defer dt.mu.Unlock()
	server, ok := dt.servers[id]
	if !ok {
		return nil, fmt.Errorf("read digests: server %q is not watched", id)
	}

	var changed []DigestCounts
	var v queryCoreDigestValue
	m := dt.coll.Maps["digests"]
	key := queryCoreDigestKey{Slot: server.slot}
	for _, key.Digest = range slices.AppendSeq(kernelDigests(), maps.Keys(server.digests)) {
		err := m.Lookup(unsafe.Pointer(&key), unsafe.Pointer(&v))
		if errors.Is(err, ebpf.ErrKeyNotExist) {
			continue
		}
		if err != nil {
			return changed, fmt.Errorf("read digests of server %q: %w", id, err)
		}
		if sum := checksum(&v); sum != server.checksums[key.Digest] {
			server.checksums[key.Digest] = sum
			changed = append(changed, dt.digestCounts(key.Digest, &v))
		}
	}
	return changed, nil
}

// digest reads one digest; one that has no counter has counted nothing.
func (dt *digestTable) digest(server *watchedServer, digest uint32) (DigestCounts, error) {
	key := queryCoreDigestKey{Slot: server.slot, Digest: digest}
	var v queryCoreDigestValue
	if err := dt.coll.Maps["digests"].Lookup(&key, &v); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
		return DigestCounts{}, err
	}
	return dt.digestCounts(digest, &v), nil
}

func (dt *digestTable) digestCounts(digest uint32, v *queryCoreDigestValue) DigestCounts {
	duration := queryCoreDistribution{Coarse: v.Coarse, Sum: v.Cpu + v.Spent.offCPU()}
	return DigestCounts{
		Digest: digest, Errors: v.Errors, Rows: v.Rows, Abandoned: v.Abandoned, Batched: v.Batched,
		Time: dt.split(duration.Sum, 0, v.Cpu, &v.Spent), Distribution: distribution(&duration),
		Idle: time.Duration(v.Idle),
	}
}

// DropDigest removes a digest's counter and returns its values. Its statements then arrive as uncounted Records
// until MapText maps their texts again. After the next Set, the texts are also reported again, except for those
// already prepared.
func (dt *digestTable) DropDigest(id string, digest uint32) (DigestCounts, error) {
	dt.mu.Lock()
	defer dt.mu.Unlock()
	server, ok := dt.servers[id]
	if !ok {
		return DigestCounts{}, fmt.Errorf("drop digest: server %q is not watched", id)
	}

	key := queryCoreDigestKey{Slot: server.slot, Digest: digest}
	var v queryCoreDigestValue
	if err := kernel.Take(dt.coll.Maps["digests"], &key, &v); err != nil {
		return DigestCounts{}, fmt.Errorf("drop digest %d of server %q: %w", digest, id, err)
	}

	delete(server.digests, digest)
	delete(server.checksums, digest)
	dt.dropped = true
	return dt.digestCounts(digest, &v), nil
}

// forgetTexts deletes the texts of dropped digests, so that the kernel reports them again. It keeps audited
// prepared statements, because their texts are not sent again and only this map has their audit classes.
func (dt *digestTable) forgetTexts() error {
	dt.mu.Lock()
	defer dt.mu.Unlock()
	if !dt.dropped {
		return nil
	}

	prepared := map[uint64]bool{}
	err := eachPrepared(dt.coll, func(_ queryCorePreparedKey, v *queryCorePreparedValue) { prepared[v.Text] = true })
	if err != nil {
		return err
	}

	err = kernel.DeleteFunc(dt.coll.Maps["texts"], func(k queryCoreTextKey, v *queryCoreTextValue) bool {
		server := dt.servers[dt.ids[k.Slot]]
		return server == nil || !server.digests[v.Digest] && (!prepared[k.Hash] || v.AuditMask&server.Audit.operations() == 0)
	})
	dt.dropped = err != nil
	return err
}
