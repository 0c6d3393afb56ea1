package fakenode

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/numa"
)

const PodUID = "8ff3a2b1-0c4d-4e5f-9a6b-7c8d9e0f1a2b"

func Ledger(change ...func(*state.Declared)) state.Declared {
	d := state.Declared{Namespace: "bank", Pod: "ledger-0", PodUID: PodUID, Engine: state.PostgreSQL,
		Cluster: "ledger", Role: "primary", Policy: "bank/postgres", NUMA: state.NUMANone}
	for _, f := range change {
		f(&d)
	}
	return d
}

// Pods is a PodSource that notes what it was told.
type Pods struct {
	Gateways []state.GatewayTexts
	Declared []state.Declared
	seen     map[string]discovery.Seen
	SyncErr  error
}

func (f *Pods) Declare(d []state.Declared) { f.Declared = d }

// LimitGatewayTexts records the limits.
func (f *Pods) LimitGatewayTexts(all []state.GatewayTexts) { f.Gateways = all }

func (f *Pods) Remember(s map[string]discovery.Seen) { f.seen = s }

func (f *Pods) Seen() map[string]discovery.Seen { return f.seen }

func (f *Pods) Synced() error { return f.SyncErr }

// APIServer is an API server with a fixed state.
type APIServer discovery.Reachability

func (s APIServer) Reachability() discovery.Reachability { return discovery.Reachability(s) }

// Log is a log that can be read while it is written.
type Log struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Digests is a kernel that takes every text.
type Digests struct{}

func (Digests) MapText(string, uint64, uint32, state.Audit) error { return nil }

func (Digests) Digests(string) ([]digest.Counts, error) { return nil, nil }

func (Digests) DropDigest(string, uint32) (digest.Counts, error) { return digest.Counts{}, nil }

// Secrets is the secret of any server.
type Secrets struct{}

func (Secrets) Login(context.Context, activeprobe.Target) (*activeprobe.Login, error) {
	return &activeprobe.Login{Username: "mooring", Password: []byte("right")}, nil
}

// PGControl makes the contents of a pg_control that end at a byte, with checksums of a
// version so many bytes before.
func PGControl(version uint32, end, before int, sums uint32) []byte {
	b := bytes.Repeat([]byte{7}, end)
	binary.NativeEndian.PutUint32(b[8:], version)
	binary.NativeEndian.PutUint32(b[end-before:], sums)
	b = binary.NativeEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
	return append(b, make([]byte, 8192-len(b))...)
}

// Faults stands in for the fault manager. It holds faults by UID.
type Faults map[string]*state.Fault

// ActiveOn returns a fault on the instance that has not ended.
func (all Faults) ActiveOn(instance string) (string, bool) {
	for uid, f := range all {
		if f.Instance == instance && f.Phase != state.FaultEnded {
			return uid, true
		}
	}
	return "", false
}

// LastEnded returns when the last fault on the instance ended.
func (all Faults) LastEnded(instance string) (last time.Time) {
	for _, f := range all {
		if f.Instance == instance && f.Ended.After(last) {
			last = f.Ended
		}
	}
	return last
}

// NoPlacements stands in for package placement.
type NoPlacements struct{}

func (NoPlacements) Describe([]state.Node, *state.InstanceStatus)   {}
func (NoPlacements) ReportHeadroom(*state.Snapshot, *numa.Topology) {}
func (NoPlacements) MoveOrder(*state.InstanceStatus) int            { return 0 }

// FullDisk is a journal on a full disk.
type FullDisk struct{}

func (FullDisk) Append(string, []byte) error { return unix.ENOSPC }
func (FullDisk) Done(string) error           { return nil }

// Close does nothing. It lets a Log serve as a sink for records.
func (l *Log) Close() error { return nil }
