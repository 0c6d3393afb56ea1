package exporter

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func taken() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }

// clock is two seconds after the fixed snapshot was taken.
func clock() time.Time { return taken().Add(2 * time.Second) }

func bounds() []time.Duration {
	return []time.Duration{100 * time.Microsecond, time.Millisecond, 10 * time.Millisecond, time.Second}
}

func fixed() *Exporter {
	return New(hold(snapshot()), bounds(), WithClock(clock), WithProtocol(2), WithTexts(everyone))
}

// snapshot returns a new copy of a snapshot in which every metric occurs.
func snapshot() *state.Snapshot {
	gap := 21 * time.Second
	return &state.Snapshot{
		Time:      taken(),
		Gap:       &gap,
		NodeName:  "node-a",
		Version:   "1.2.3",
		Instances: []state.InstanceStatus{postgres(), mysql(), redis(), neighbour()},
		Missing: []state.Declared{
			{Namespace: "db", Pod: "pg-1", Container: "postgres", Engine: state.PostgreSQL, Policy: "db/postgres"},
		},
		UnknownListeners: 2,
		Unresolved:       []string{"pod db/pg-1: its container is not running"},
		PolicyDigest:     "c0ffee",
		Epoch:            1772366400 << 20,
		LimitsWriter:     "kubelet",

		CertificateExpires: taken().Add(90 * 24 * time.Hour),
		Faults: []state.Fault{
			{
				UID:      "a",
				Kind:     "net-delay",
				Instance: "db/pg-0/postgres",
				Phase:    state.FaultActive,
				Hits:     70,
				Deadline: taken().Add(time.Minute),
			},
			{
				UID:      "b",
				Kind:     "net-delay",
				Instance: "db/pg-0/postgres",
				Phase:    state.FaultActive,
				Hits:     7,
				Deadline: taken().Add(30 * time.Second),
			},
			{UID: "c", Kind: "memory-squeeze", Instance: "db/my-0/mysqld", Phase: state.FaultStuck},
			{UID: "d", Kind: "process-pause", Instance: "db/gone-0/postgres", Phase: state.FaultEnded, Hits: 1, Reason: "deadline"},
		},
		Capabilities: []state.Capability{
			{Name: "net-delay", OK: true, Detail: "tc"},
			{Name: "io-error", Detail: "this kernel has no bpf_override_return"},
		},
		Collectors: []state.Collector{
			{Name: "instances", Duration: 3 * time.Millisecond},
			{Name: "statements", Duration: 450 * time.Microsecond, Err: "read map: permission denied"},
			{Name: state.CollectorAPIServer, Duration: 2 * time.Millisecond},
			{Name: state.CollectorPods},
		},
		Nodes: []state.Node{
			{ID: 0, CPUs: "0-3", TotalBytes: 16 << 30, FreeBytes: 5 << 30},
			{ID: 1, CPUs: "4-7", TotalBytes: 16 << 30, FreeBytes: 6 << 30},
		},
		Pool: &state.Pool{Class: "standard", Places: []state.PoolPlace{
			{Node: state.AllNodes, Resource: state.PoolCPU, Committed: 2500, Capacity: 12000, Blue: 0.6, Yellow: 0.75, Red: 0.9},
			{Node: 0, Resource: state.PoolMemory, Committed: 4 << 30, Capacity: 16 << 30, Blue: 0.7, Yellow: 0.8, Red: 0.88},
		}},
		Resizes: state.Resizes{
			UnderWay: []state.Resize{{Instance: "db/pg-0/postgres", Phase: "Soaking", Percent: 80}},
			Ended: map[state.ResizeEnd]state.ResizeCount{
				{Phase: "Verified"}: {Count: 3, Took: 4 * time.Minute}, {Phase: "Failed"}: {},
				{Phase: "Refused", Reason: "no_room"}: {Count: 2, Took: time.Millisecond},
			},
		},
		Machine:     node(),
		Records:     recorded(),
		DigestTable: digestTable(),
		Probe: state.Probe{
			Mode: "fentry", Lost: map[string]uint64{"operations_full": 0, "connections_full": 4},
			Events: map[string]uint64{"text": 31, "record": 5}, Maps: map[string]state.MapFill{"digests": {Entries: 40, Capacity: 16384}},
			RunTime: map[string]time.Duration{"on_tcp_recvd": 1500 * time.Millisecond}, TLSCost: 250 * time.Millisecond,
		},
	}
}

func postgres() state.InstanceStatus {
	return state.InstanceStatus{
		Instance: state.Instance{
			ID: "db/pg-0/postgres", Name: "pg-0", Namespace: "db", Pod: "pg-0", Container: "postgres",
			Engine: state.PostgreSQL, Source: "kubernetes", Cgroup: state.Cgroup{Version: 2, ID: 4711},
			Declared: &state.Declared{Cluster: "pg", Role: "primary", Policy: "db/postgres", NUMA: state.NUMASingleNode,
				Alerting: state.Alerting{Grade: state.GradeCore, Latency: 20 * time.Millisecond, Target: 0.995,
					Thresholds: state.AlertThresholds{CPU: 0.8, Connections: 0.7}}},
		},
		Resources: state.Resources{
			CPUMillicores: 2500, CPUUsage: 90 * time.Second, CPUThrottled: 1500 * time.Millisecond,
			MemoryLimitBytes: 4 << 30, MemoryUsageBytes: 3 << 30, MemoryInUseBytes: 1 << 30, OOMKills: 1, PodOOMKills: new(int64(3)),
			CPUs: "0-3", MemoryNodes: "0", NodeBytes: map[int]int64{0: 3 << 28, 1: 1 << 28},
		},
		Placement: &state.Placement{Policy: "pack", Node: 0},
		Active:    probedReplica(),
		Sessions: &state.Sessions{
			Totals:       []state.NamedLoad{{Dimension: "user", Name: "app", Time: time.Minute}},
			AccessTotals: map[string]uint64{state.AccessDrop: 1},
			Rules:        []state.RuleMatches{{Rule: "cards", Alerting: 1, Quiet: 2}},
		},
		Usage:   used(),
		FullAt:  map[string]time.Time{"data": taken().Add(20 * time.Hour)},
		Advice:  &state.Advice{CPUMillicores: 1200, MemoryBytes: 5 << 30, Partner: "db/my-0/mysqld", Complement: 0.4},
		Gateway: &state.Gateway{Backends: []state.Backend{{Address: "10.0.0.7:5432", Connections: 2}}, Waiting: 18},
		Diagnosis: &state.Diagnosis{Silenced: []string{"lock-shaped-wait"}, Findings: []state.Finding{
			{Kind: "cpu-throttled", Severity: "critical"}, {Kind: "io-slow", Severity: "warning", Until: time.Unix(1, 0)},
		}, Verdict: state.Verdict{Value: state.VerdictProblem, Basis: "finding"}},
		Isolation: &state.Isolation{
			Limits: []state.LimitStatus{
				{Name: state.ReadIOPS, PerSecond: 2000, Applied: true, AtLimit: time.Minute}, {Name: state.Egress, PerSecond: 1 << 20},
			},
			Unenforced: []string{"egress: the pod uses hostNetwork"},
			Neighbors: []state.NoisyNeighbor{
				{Resource: state.SharedDisk, Pod: "batch/export", Capped: true},
				{Resource: state.SharedCPU, Pod: "batch/export", Until: time.Unix(1, 0)},
				{Resource: state.SharedNetwork, Pod: "batch/export"},
				{Resource: state.SharedNetwork, Pod: "batch/backup"},
			},
		},
		Operations: []state.Operation{
			{Name: "select", Count: 10, Sum: 21 * time.Millisecond, Classic: []uint64{4, 3, 2, 1, 0},
				Native: map[int]uint64{-109: 4, -84: 2, -83: 1, -60: 2, -20: 1}},
			{Name: "insert", Count: 1, Sum: 2 * time.Second, Classic: []uint64{0, 0, 0, 0, 1}, Native: map[int]uint64{8: 1}},
			{Name: "select", Error: true, Count: 2, Sum: time.Millisecond, Classic: []uint64{0, 2, 0, 0, 0}, Native: map[int]uint64{-88: 2},
				FirstByte: state.Distribution{Count: 2, Sum: time.Millisecond, Native: map[int]uint64{-22: 2}}, Rows: 1, RequestBytes: 80},
		},
		Statements:  statementsOf(),
		RuntimeSpec: &state.RuntimeSpec{Drift: []state.Drift{{Field: "memory", Runtime: "2Gi", Kernel: "4Gi"}}},
	}
}

// statementsOf is what is known of the statements of an instance.
func statementsOf() *state.Statements {
	few := state.Distribution{Count: 3, Sum: 30 * time.Millisecond, Native: map[int]uint64{-16: 1, -13: 2}}
	split := state.TimeSplit{CPU: 10 * time.Millisecond, Disk: 20 * time.Millisecond, DiskReadBytes: 8192}
	return &state.Statements{
		Abandoned: 2, Time: split, Load: split, Lost: map[string]uint64{"connections_full": 4},
		Traffic: state.Traffic{
			Requests: 13, Statements: 14, RequestBytes: 900, ResponseBytes: 9000, StreamInBytes: 7, StreamOutBytes: 70000,
			Blocked: 3 * time.Second, SeenBytes: 990, SocketBytes: 1000, AuditedBytes: 1000, UnaccountedBytes: 5,
		},
		Transactions:     []state.Transaction{{Outcome: state.TransactionCommit, Duration: few}},
		OpenTransactions: 2, OldestTransaction: time.Minute, InFlight: 1, OldestInFlight: 5 * time.Second, Connections: 8,
		Errors: []state.ErrorCount{{Code: "23505", Count: 1}, {Code: "other", Count: 1}},
		Digests: []state.Digest{
			{ID: "00c0ffee00c0ffee",
				Operation: "select",
				Text:      "SELECT a FROM \"t\" WHERE b = ?",
				Since:     taken().Add(-time.Hour),
				Errors:    1,
				Rows:      9,
				Duration:  few,
				Batched:   5,
				Abandoned: 2,
				Time:      split,
				Load:      split},
			{ID: state.DigestOther, Errors: 1, Duration: few}, {ID: state.DigestUnsampled}, {ID: state.DigestTLS},
			{ID: state.DigestNone, Duration: few}, {ID: state.DigestBatch, Duration: few},
		},
		Slow: 4, Threshold: 100 * time.Millisecond, AcceptedLogins: 5, UnclearLogins: 2,
		Outcomes: &state.Outcomes{Accepted: 9, Unaccounted: 1, Ended: []state.OutcomeCount{
			{Outcome: state.Outcome{Stage: state.StageStatements, EndedBy: state.EndedByClient, Result: state.ResultClosed}, Count: 5},
			{Outcome: state.Outcome{Stage: state.StageHandshake, EndedBy: state.EndedByClient, Result: state.ResultTLSFailed}, Count: 2},
		}},
		Unread:  state.Unread{Encrypted: 3, Compressed: 2, Textless: 1},
		TLSText: &state.TLSText{State: state.TLSTextSampled, Share: 0.25, Detail: "/usr/lib/libssl.so.3"},
	}
}

func mysql() state.InstanceStatus {
	return state.InstanceStatus{
		Instance: state.Instance{
			ID: "db/my-0/mysqld", Name: "my-0", Namespace: "db", Pod: "my-0", Container: "mysqld",
			Engine: state.MySQL, Source: "kubernetes", Cgroup: state.Cgroup{Version: 2, ID: 4712},
			Declared: &state.Declared{Cluster: "my", Policy: "db/mysql", NUMA: state.NUMASingleNode},
		},
		Active: &state.Active{
			Stopped: "the login was refused twice",
			Probes: []state.ActiveProbe{
				{
					Kind:     state.ProbeRead,
					Took:     2 * time.Millisecond,
					Err:      "auth: error 1045",
					Failures: map[string]uint64{"auth": 3, "gone": 1},
				},
			},
		},
		PlacementErr: "node 0 has 2 of 4 CPUs free",
		Resources: state.Resources{
			CPUUsage: 5 * time.Second, MemoryUsageBytes: 1 << 30, MemoryInUseBytes: 1 << 29,
			CPUs: "0-7", MemoryNodes: "0-1", NodeBytes: map[int]int64{0: 1 << 29, 1: 1 << 29},
		},
		Placement: &state.Placement{Policy: "spread", Node: -1},
		Operations: []state.Operation{
			// No native counts: this probe mode has none.
			{Name: "select", Count: 3, Sum: 3 * time.Millisecond, Classic: []uint64{1, 1, 1, 0, 0}},
		},
	}
}

func redis() state.InstanceStatus {
	return state.InstanceStatus{
		Instance: state.Instance{
			ID: "/system.slice/redis.service", Name: "redis.service", Engine: state.Redis, Source: "standalone",
			Cgroup: state.Cgroup{Version: 1, Shared: "12 other processes live in it"},
		},
		Err: "read memory.stat: permission denied",
		Operations: []state.Operation{
			{Name: "read", Classic: make([]uint64, 5), Native: map[int]uint64{}},
		},
	}
}

// neighbour shares its cgroup, so that nothing was read of it, and nothing failed.
func neighbour() state.InstanceStatus {
	return state.InstanceStatus{
		Instance: state.Instance{
			ID: "/system.slice/mongod.service", Name: "mongod.service", Engine: state.MongoDB, Source: "standalone",
			Cgroup: state.Cgroup{Version: 2, ID: 4713, Shared: "2 database servers live in it"},
		},
	}
}

// probedReplica is what active probes find of a replica that is behind.
func probedReplica() *state.Active {
	yes := true
	lag := 1500 * time.Millisecond
	bytes := int64(8192)
	age := 12 * time.Second
	return &state.Active{
		Supplies:        []state.Supply{{Kind: state.SupplyConnections, Used: 25, Limit: 100}},
		Up:              &yes,
		Role:            state.RoleReplica,
		ReadOnly:        &yes,
		Lag:             &lag,
		LagBytes:        &bytes,
		Replicating:     &yes,
		HeartbeatAge:    &age,
		HeartbeatPeriod: 10 * time.Second,
		Errors:          map[string]uint64{state.CodeRollback: 3},
		Counters: map[state.EngineCounter]uint64{
			state.CacheHits: 900, state.CacheMisses: 100, state.LogBytes: 4096, state.Checkpoints: 3, state.Deadlocks: 1,
		},
		Probes: []state.ActiveProbe{
			{Kind: state.ProbeConnect, Took: time.Millisecond}, {Kind: state.ProbeRead, Took: 3 * time.Millisecond},
		},
	}
}
