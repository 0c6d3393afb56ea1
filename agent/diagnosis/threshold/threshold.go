// Package threshold has the thresholds of the diagnosis, with their reasons.
package threshold

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Definition has the fields of explain.Limit.
type Definition struct {
	What      string
	Value     float64
	Unit, Why string
}

// All lists the thresholds in the order of their definition.
var All []Definition

// Threshold is a number of seconds, a factor, a share or a count.
type Threshold float64

func define(what string, value float64, unit, why string) Threshold {
	All = append(All, Definition{what, value, unit, why})
	return Threshold(value)
}

// Value returns the threshold as a number.
func (t Threshold) Value() float64 { return float64(t) }

// Time returns a threshold that is a number of seconds.
func (t Threshold) Time() time.Duration { return time.Duration(t.Value() * float64(time.Second)) }

// The thresholds. Package state applies those without a name.
var (
	HarmWarning     = define("harm, warning: share of the usual work", 0.01, "%", "it then decides the 99th percentile")
	HarmCritical    = define("harm, critical: share of the usual work", 0.5, "%", "most clients are affected")
	ToleratedFactor = define("harm of 50%: statements take longer by this multiple of their usual time", 8, "x",
		"pools and timeouts rarely allow for more")
	ToleratedDelay = define("harm of 50%: and also by this time", 0.005, "s",
		"statements of 1 ms are critical when they take 8 + 5 ms longer")
	LateFactor = define("late: time of all usual statements relative to baseline", 2, "x",
		"cache state moves a mean by 50%")
	SlowFactor = define("late: time of one statement relative to baseline", 3, "x",
		"one statement varies more than all together")
	SlowExcess = define("late: minimum increase for each call", 0.001, "s",
		"smaller changes are network and scheduler noise")
	AddedLoad   = define("late: minimum added waiting sessions", 0.05, "", "less is scheduler noise")
	WorkLoad    = define("late: minimum CPUs of a statement that became 8x more expensive", 0.02, "", "less has no impact")
	RegularRate = define("late: calls per second from which a statement counts at any load, after a schema change", 1, "",
		"fewer calls may only have had unusual arguments")
	BusyLoad = define("late: added waiting sessions from which a smaller factor counts", 0.5, "",
		"a client is then waiting most of the time")
	BusyFactor  = define("late: that factor", 1.5, "x", "the mean of many calls is stable")
	StalledRate = define("missing: calls relative to baseline", 0.75, "%",
		"a fixed pool of clients sends less when it waits")
	ErrorFactor = define("failed: errors relative to baseline", 3, "x", "some applications have a steady error rate")
	FailureRate = define("failed: deadlocks, abandoned calls or logins above the limit, per second", 0.05, "",
		"applications retry an occasional one")
	RefusedRate = define("failed: other errors per second", 0.3, "", "more than a person causes by hand")
	HolderShare = define("share of the lost time that can explain the rest", 0.05, "%",
		"one delayed lock holder can keep twenty sessions asleep")
	SecondShare = define("second cause: lost time relative to the first", 0.1, "%",
		"every slowdown adds a little to other waits")
	SecondLoad = define("second cause, or growing statement: minimum sessions", 0.2, "",
		"less is not worth an alert of its own")
	AddedShare  = define("added work: share of the CPU usage", 0.25, "%", "less is a change in the statement mix")
	RareRate    = define("heavy statement: calls per second of a job", 0.2, "", "an application calls more often")
	CommonShare = define("common transaction: share of all transactions", 0.15, "%",
		"a rare transaction with many statements is a batch job")
	FsyncFloor  = define("slower disk: minimum mean", 0.002, "s", "3x on a fast device is still fast")
	MinDuration = define("minimum duration of a finding", 30, "s",
		"three samples; one alone may be a checkpoint, a backup starting or a burst")
	HeavyLoad = define("heavy statement: CPUs used, and above baseline", 0.1, "",
		"less does not delay other statements")
	HeavyCall   = define("heavy statement: CPU time per call", 0.002, "s", "an indexed lookup takes far less")
	RunningLong = define("long-running statement: age", 30, "s", "a common client timeout")
	ClientShare = define("blocked clients: share of statement time", 0.3, "%",
		"large results block briefly on any network")
	ClientHung = define("hung client: time without reading", 5, "s", "longer than several TCP retransmissions")
	_          = define("CPU throttling: share of CPU demand", state.ThrottledAbove, "%",
		"adds 10% latency to CPU-bound work; a cgroup near its quota always shows some")
	_ = define("CPU contention: share of runnable time spent waiting", state.ContendedAbove, "%",
		"threads that wake each other queue briefly even on an idle node")
	_ = define("CPU contention: minimum waiting threads", state.ContendedThreads, "",
		"less is wake-up overhead")
	ContinuousDemand = define("CPU throttling without statements: minimum demand in CPUs", 0.8, "",
		"work that never pauses can be replication")
	FsyncSlow     = define("slow fsync: mean", 0.01, "s", "a network volume takes 1-5 ms, a disk with a cache less")
	FsyncCritical = define("slow fsync, critical: mean", 0.1, "s", "limits each session to 10 commits per second")
	BlockSlow     = define("slow block I/O: mean", 0.02, "s", "twice a disk seek, so requests are queueing")
	MemoryStall   = define("memory stalls: share of time", 0.05, "%", "the value is 0 with enough memory")
	MemoryNear    = define("low memory: share of the limit", 0.9, "%",
		"counts unreclaimable memory; the next large sort risks an OOM kill")
	MemoryCritical = define("low memory, critical", 0.97, "%", "a few more connections can cause an OOM kill")
	LockAge        = define("lock wait: age of the oldest waiting statement", 5, "s", "shorter locks do not build a queue")
	OldTransaction = define("long transaction: age", 300, "s", "it holds locks and blocks vacuum and purge")
	LocalShare     = define("remote memory: local share below", 0.8, "%",
		"remote access is about 50% slower, which is noticeable at 20% remote")
	ReplicaLate     = define("replication lag", 10, "s", "more than a heartbeat interval and a large transaction explain")
	ReplicaCritical = define("replication lag, critical", 60, "s",
		"a switchover would lose a minute of data or wait that long")
	ScannedRows = define("busy applier: rows examined per second", 10000, "", "a key finds each changed row directly")
	PoolQueue   = define("exhausted pool: statements in progress above the pool size", 1, "",
		"a full pool without a queue delays no client")
	PeerCalls = define("slow shard: calls of a digest on each compared data node", 20, "",
		"fewer may all have hit a cold cache")
	PeerRate = define("slow shard: calls of its peers relative to its own", 0.2, "%",
		"fewer suggest a configuration server or an idle replica")
	HotFactor = define("hot shard: calls relative to the median peer", 3, "x",
		"a shard that is not split yet has twice as many")
	HotExcess     = define("hot shard: calls per second above the median peer", 20, "", "fewer can come from one job")
	ServingRate   = define("calls per second of a shard that has clients", 2, "", "health checks cause fewer")
	GatewayExcess = define("slow gateway: minimum time above the data nodes", 0.01, "s",
		"more than a round trip between zones")
	UnseenShare = define("incomplete data: share not observed", 0.01, "%", "smaller gaps do not affect the other metrics")
	DoubtShare  = define("not healthy: share of the work that fails or is not read", 0.05, "%",
		"a loss of a tenth must show in any step")
	DoubtDrop      = define("not healthy: missing calls, unless they usually vary more", 0.08, "%", "steady workloads vary by less")
	DoubtBytes     = define("not healthy: minimum bytes per second that are not observed", 1000, "", "health checks send fewer")
	DoubtRoundTrip = define("not healthy: round trip", 0.3, "s", "more than between continents")
	FirstVerdict   = define("healthy: minimum history", 60, "s", "findings need a baseline")
	ServedWithin   = define("healthy without a login: time since the last call", 60, "s", "a pool tests its connections more often")
	UsualAfter     = define("history after which even a critical wait is usual, unless its incident is open", 3600, "s",
		"the agent may have started during an incident")
	StandingSessions = define("deliberate wait: most sessions, and prompt calls", 16, "",
		"more suggest contention, not an election")
	EventAge = define("related change: time before a finding", 60, "s",
		"an older change has already run under the same load")
	BulkRows    = define("related change: rows that a statement writes in one interval", 1000, "", "fewer rarely change a plan")
	SenderShare = define("named application: share of the added samples", 0.6, "%",
		"with less, several applications are responsible")
	LoginRate   = define("login storm: logins per second", 3, "", "health checks and pool renewals cause fewer")
	LossShare   = define("packet loss: retransmitted share of segments", 0.01, "%", "it then decides the 99th percentile")
	DelayExcess = define("network delay: minimum round trip", 0.045, "s", "delayed acknowledgments can add 40 ms")
	LoopRepeats = define("N+1: calls of one statement in a transaction", 10, "", "more than the lines of a typical order")
	IdleExcess  = define("idle transactions: minimum time in the application", 0.02, "s",
		"less is scheduling in the client")
	IOStall = define("I/O stalls: share of time", state.DiskBoundAbove, "%",
		"reads always stall a little; 20% dominates latency")
)
