package trend

import (
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Wait is a resource that an instance can wait for.
type Wait int

// The waits, in the order in which they are shown.
const (
	// Throttled is the time that cpu.max throttled the cgroup, summed over CPUs (cpu.stat,
	// kernel/sched/fair.c).
	Throttled Wait = iota
	// RunQueue is the time that its threads were runnable and not running, added
	// up over threads.
	RunQueue
	// IO and Memory are the time in which at least one of its tasks stalled for
	// I/O and for memory ("some" of io.pressure and memory.pressure).
	IO
	Memory
	// Fsync is the time spent in fsync, summed over threads. A Sample stores it in its Fsync field, not
	// in Waits.
	Fsync
	// Client is the time spent waiting for clients to read replies.
	Client
	// WaitCount is the number of Wait values.
	WaitCount
)

// waitNames contains the names that the API uses.
var waitNames = [WaitCount]string{"throttled", "run-queue", "io", "memory", "fsync", "client"}

// String returns the name used on the wire.
func (w Wait) String() string {
	if w < 0 || w >= WaitCount {
		return "unknown"
	}
	return waitNames[w]
}

// WaitOf returns the Wait with the given name, or false if the name is unknown.
func WaitOf(name string) (Wait, bool) {
	i := slices.Index(waitNames[:], name)
	return Wait(i), i >= 0
}

// Meter is a cumulative time. Known is false if it is not measured.
type Meter struct {
	Known bool
	Total time.Duration
}

// Counts contains the statement counters of an instance or of one digest.
type Counts struct {
	Calls, Errors, Rows uint64
	// Busy is the total time of the finished statements.
	Busy time.Duration
	// Unfinished is set only in a summary. It is the change in the time of the statements in progress, which is
	// negative when long ones end.
	Unfinished time.Duration
	// Batched and Abandoned are included in Calls. Batched calls do not contribute to Busy, Rows or
	// Errors.
	Batched, Abandoned uint64
	// Time breaks Busy down by wait class. For an instance, it also includes logins.
	Time state.TimeSplit
	// Idle is the time that transactions spent in the application after these statements.
	Idle time.Duration
}

// minus returns the increase since old. If Calls decreased, all counters are treated as reset.
func (c Counts) minus(old Counts) Counts {
	if c.Calls < old.Calls {
		return c
	}

	return Counts{
		Calls:     c.Calls - old.Calls,
		Errors:    Increase(c.Errors, old.Errors),
		Rows:      Increase(c.Rows, old.Rows),
		Busy:      Increase(c.Busy, old.Busy),
		Batched:   Increase(c.Batched, old.Batched),
		Abandoned: Increase(c.Abandoned, old.Abandoned),
		Time:      c.Time.Since(old.Time),
		Idle:      Increase(c.Idle, old.Idle),
	}
}

func (c *Counts) add(other Counts) {
	c.Calls += other.Calls
	c.Errors += other.Errors
	c.Rows += other.Rows
	c.Busy += other.Busy
	c.Unfinished += other.Unfinished
	c.Idle += other.Idle
	c.Batched += other.Batched
	c.Abandoned += other.Abandoned
	c.Time = c.Time.Plus(other.Time)
}

// Active returns the statement time that passed in an interval. Its rate is the average number of running statements.
func (c Counts) Active() time.Duration { return c.Busy + c.Unfinished }

// setLoad sets Unfinished from two readings of the load, and returns their difference.
func (c *Counts) setLoad(old, now state.TimeSplit) state.TimeSplit {
	if now == (state.TimeSplit{}) {
		return c.Time // without a reading of the load, only finished statements count
	}
	load := now.Since(old)
	c.Unfinished = load.Total() - c.Busy
	return load
}

// Timed returns the number of calls that were timed individually.
func (c Counts) Timed() uint64 { return c.Calls - min(c.Calls, c.Batched) }

// Mean returns the mean duration of the timed calls, or 0 if there are none.
func (c Counts) Mean() time.Duration {
	if c.Timed() == 0 {
		return 0
	}
	return time.Duration(float64(c.Busy) / float64(c.Timed()))
}

// Digest contains the cumulative counters of one digest.
type Digest struct {
	ID, Operation, Text string
	Counts
	Histogram Histogram
	// LoadSplit is state.Digest.Load.
	LoadSplit state.TimeSplit
}

// Gauges contains instantaneous values. In a Summary, each is the maximum over the interval.
type Gauges struct {
	InFlight, OpenTransactions, Connections int
	OldestInFlight, OldestTransaction       time.Duration
	// Blocked counts the running statements that are waiting for their client. See state.Statements.
	Blocked                     int
	OldestBlocked, OldestAtWork time.Duration
	// Encrypted and RemotePlain count connections: see state.Statements.
	Encrypted, RemotePlain int
	// PoolSize, PoolWaiting and Unaccepted are set for a gateway: see state.Gateway.
	PoolSize, PoolWaiting, Unaccepted int32
	// PoolUnused is the part of PoolSize that served no request in any sample.
	PoolUnused int32
}

// PoolUsed returns the number of a gateway's connections that may have served requests.
func (g Gauges) PoolUsed() int32 { return g.PoolSize - g.PoolUnused }

// Highest returns the maximum of each field, and of PoolUsed.
func (g Gauges) Highest(o Gauges) Gauges {
	return Gauges{
		InFlight:          max(g.InFlight, o.InFlight),
		OpenTransactions:  max(g.OpenTransactions, o.OpenTransactions),
		Connections:       max(g.Connections, o.Connections),
		OldestInFlight:    max(g.OldestInFlight, o.OldestInFlight),
		OldestTransaction: max(g.OldestTransaction, o.OldestTransaction),
		Blocked:           max(g.Blocked, o.Blocked),
		OldestBlocked:     max(g.OldestBlocked, o.OldestBlocked),
		OldestAtWork:      max(g.OldestAtWork, o.OldestAtWork),
		Encrypted:         max(g.Encrypted, o.Encrypted),
		RemotePlain:       max(g.RemotePlain, o.RemotePlain),
		PoolSize:          max(g.PoolSize, o.PoolSize),
		PoolWaiting:       max(g.PoolWaiting, o.PoolWaiting),
		Unaccepted:        max(g.Unaccepted, o.Unaccepted),
		PoolUnused:        max(g.PoolSize, o.PoolSize) - max(g.PoolUsed(), o.PoolUsed()),
	}
}

// Limits contains an instance's resource limits and memory usage.
type Limits struct {
	// Known is true if the instance's cgroup is readable and not shared.
	Known bool
	// CPUMillicores and MemoryBytes are the limits. 0 means unlimited.
	CPUMillicores, MemoryBytes int64
	// UsableMillicores is as in state.Resources.
	UsableMillicores int64
	// MemoryInUse is the unreclaimable memory in bytes.
	MemoryInUse int64
	// LocalShare is the share of memory on the NUMA node that the instance is pinned to. LocalKnown is
	// false if it is not pinned to one node.
	LocalKnown bool
	LocalShare float64
	// LocalWithCache is true on cgroup v1, where LocalShare includes page cache, which pinning does not
	// migrate.
	LocalWithCache bool
}

// Latency is a cumulative latency distribution. Known is false if it is not measured.
type Latency struct {
	Known     bool
	Count     uint64
	Sum       time.Duration
	Histogram Histogram
}

// Replication describes an instance's role and replication lag.
type Replication struct {
	// Role is the role that the server reported to the active probe, or empty without a probe.
	Role string
	// ProbeFailing is set if an active probe exists and its latest login or read failed.
	ProbeFailing bool
	// Answers and Down are the two known values of state.Active.Up.
	Answers, Down bool
	// SeemsReplica is true if the pod's labels or the data directory show a replica, which needs no login.
	SeemsReplica bool
	// Known is true if the server reports a Delay. A primary never does.
	Known bool
	Delay time.Duration
	// Bytes is the amount of log that is not yet applied, or 0 if unknown.
	Bytes uint64
	// Silence is the age of the newest heartbeat minus two periods, or 0 without heartbeats. One period
	// passes until the next write, and another until the probe reads it.
	Silence time.Duration
	// Stopped is true if the server should be replicating but is not. Delay is then not set.
	Stopped bool
	// StopReason is the active probe's description of that, with the server's error code. It can be empty.
	StopReason string
	// Synchronous is true if commits are configured to wait for another server, and Asynchronous if they are not.
	// Both are false if that is unknown.
	Synchronous, Asynchronous bool
	// ReadOnly is true if the server is known to reject writes.
	ReadOnly bool
}

// Sample contains the counters of one instance at one time.
type Sample struct {
	Time             time.Time
	ID, Name, Engine string
	// Cgroup changes when the container is recreated, and MainPID when the server restarts.
	Cgroup  uint64
	MainPID int
	// Statements is true if statement timing is enabled and readable. Otherwise the statement metrics
	// are zero, which means unknown.
	Statements bool
	Total      Counts
	Histogram  Histogram
	// LoadSplit is state.Statements.Load.
	LoadSplit state.TimeSplit
	// Unread is the part of Total that could not be read.
	Unread state.Unread
	Gauges
	Digests []Digest
	// Templates is as in state.Statements.
	Templates []state.Template
	// Running are the oldest statements in flight, oldest first.
	Running []state.RunningStatement
	// TLSShare is the fraction of time in which text inside TLS is read, if it is sampled; otherwise 0.
	TLSShare float64
	// Codes are errors by code.
	Codes  map[string]uint64
	Limits Limits
	CPU    Meter
	// OOMKills counts OOM-killed processes. It is valid if Limits.Known is true.
	OOMKills int64
	// PodOOMKills counts the OOM kills in the whole pod, or is nil if unknown.
	PodOOMKills *int64
	Waits       [WaitCount]Meter
	// Fsync and Block are the latency of fsync and of block I/O.
	Fsync, Block Latency
	// UsageTime is when Fsync, Block and the sampled waits (see Wait.Sampled) were read, or zero if
	// unknown. They are read less often than the other fields. Lately is their latest increase, or nil
	// if it is not reported.
	UsageTime   time.Time
	Lately      *Lately
	Replication Replication
	// SeenBytes is the traffic that the probe observed, and SocketBytes is the sockets' total. They are
	// 0 if the kernel does not report them.
	SeenBytes, SocketBytes uint64
	// Lost covers the whole node.
	Lost Losses
	// Ended is as state.Sessions.RecentlyEnded.
	Ended state.RecentOutcomes

	activity   Activity
	hungVolume state.HungVolume
	supplies   []state.Supply
	// ddl counts the successful schema changes. probeDigests is state.Active.Digests.
	ddl          uint64
	probeDigests []string
	// listed is state.Statements.Digests.
	listed []state.Digest
	// reported is state.Active.Errors.
	reported map[string]uint64
}

// Sampled reports whether the wait is read less often than once per tick.
func (w Wait) Sampled() bool { return w == RunQueue || w == IO || w == Memory || w == Fsync }

// Lately is the increase of the sampled waits (see Wait.Sampled) between their last two readings.
type Lately struct {
	Length time.Duration
	Waits  [WaitCount]Meter
	Fsyncs uint64
}

func latelyOf(in *state.InstanceStatus) *Lately {
	if in.UsageBefore == nil || in.Usage == nil {
		return &Lately{}
	}
	s := UsageBetween(in.UsageBefore, in.Usage)
	s.Waits[Throttled] = Meter{} // it is not a sampled wait
	return &Lately{s.Length, s.Waits, s.Fsync.Count}
}

// UsageBetween summarizes the period between two readings of the usage.
func UsageBetween(before, after *state.Usage) Summary {
	read := func(u *state.Usage) Sample {
		s := Sample{Time: u.Time}

		s.usage(u)
		if u.Group != nil {
			s.CPU = Meter{true, u.Group.CPU.Usage}
			s.Waits[Throttled] = Meter{true, u.Group.CPU.Throttled}
		}

		return s
	}
	old := read(before)
	now := read(after)
	return Between(&old, &now, 0)
}

// Losses counts the data that the statement probe lost.
type Losses struct {
	// Known is false if statement timing is off or the loss counters are unreadable.
	Known bool
	// Uncounted is the number of connections and statements that are missing from all metrics. Partial
	// is the number of statements that were counted without their text, record or error code.
	Uncounted, Partial uint64
}

// LossesOf sums the loss counters of package probe, which are keyed by reason. An unknown reason from a
// newer agent counts as Partial.
func LossesOf(reasons map[string]uint64) Losses {
	out := Losses{Known: len(reasons) > 0}
	for reason, n := range reasons {
		switch reason {
		case "connections_full", "operations_full", "pids_full", "unreadable":
			out.Uncounted += n
		case "aborted": // the client disconnected; no data is missing
		case "audit", "notable": // these affect only records; a loss that also affects metrics has a second counter
		default:
			out.Partial += n
		}
	}
	return out
}

// ByReason returns counters of which LossesOf makes l.
func (l Losses) ByReason() map[string]uint64 {
	if !l.Known {
		return nil
	}
	return map[string]uint64{"unreadable": l.Uncounted, "other": l.Partial}
}

// minus returns the losses since old.
func (l Losses) minus(old Losses) Losses {
	if !l.Known || !old.Known {
		return Losses{}
	}
	return Losses{true, Increase(l.Uncounted, old.Uncounted), Increase(l.Partial, old.Partial)}
}

func (l Losses) plus(o Losses) Losses {
	return Losses{l.Known || o.Known, l.Uncounted + o.Uncounted, l.Partial + o.Partial}
}

// The operation names of logins, which do not count as statements, and of schema changes.
const (
	auth = "auth"
	ddl  = "ddl"
)

// operationSchema is the schema of state.Operation.Native.
const operationSchema = 3

// GaugesOf extracts an instance's gauges. It is cheap enough to call on every tick.
func GaugesOf(in *state.InstanceStatus) Gauges {
	st := in.Statements
	if st == nil {
		return listedGauges(in.Sessions)
	}

	var pool state.Gateway
	if in.Gateway != nil {
		pool = *in.Gateway
	}

	return Gauges{
		PoolSize: int32(pool.Connections()), PoolWaiting: int32(pool.Waiting), Unaccepted: int32(pool.Unaccepted),
		PoolUnused: int32(pool.Unused),
		InFlight:   st.InFlight, OldestInFlight: st.OldestInFlight, Connections: st.Connections,
		OpenTransactions: st.OpenTransactions, OldestTransaction: st.OldestTransaction,
		Blocked: st.Blocked, OldestBlocked: st.OldestBlocked, OldestAtWork: st.OldestAtWork,
		Encrypted: st.EncryptedConnections, RemotePlain: st.RemotePlainConnections,
	}
}

// TotalsOf builds the part of a Sample that is cheap enough for every tick. Its only digests are the active probe's.
func TotalsOf(s *state.Snapshot, in *state.InstanceStatus) Sample {
	out := Sample{
		Time: s.Time, ID: in.ID, Name: in.Name, Engine: string(in.Engine), Cgroup: in.Cgroup.ID, MainPID: in.MainPID,
		Gauges: GaugesOf(in), Histogram: Histogram{Schema: operationSchema},
	}
	if in.Active != nil {
		out.Replication = replicationOf(in.Active)
		out.probeDigests = in.Active.Digests
	}

	out.Replication.SeemsReplica = in.Declared != nil && in.Declared.Role == state.RoleReplica ||
		in.Usage != nil && in.Usage.Survey != nil && in.Usage.Survey.Standby
	// If reading the statements failed, in.Operations may be incomplete, so ignore it.
	if in.Statements != nil {
		out.operations(in.Operations)
		out.statements(in.Statements)
	}
	if in.Err == "" && in.Cgroup.Shared == "" {
		out.resources(in)
	}
	return out
}

// SampleOf builds an instance's Sample from a snapshot. The result shares maps with the snapshot.
func SampleOf(s *state.Snapshot, in *state.InstanceStatus) Sample {
	out := StepSampleOf(s, in).WithAllDigests()
	if in.Sessions != nil {
		out.Ended = in.Sessions.RecentlyEnded
	}
	return out
}

// WithAllDigests sets the Digests of a result of stepSampleOf.
func (s Sample) WithAllDigests() Sample {
	if s.Statements {
		s.Digests = make([]Digest, len(s.listed))
		for i := range s.listed {
			s.Digests[i] = wholeDigestOf(&s.listed[i])
		}
	}
	s.listed = nil
	return s
}

// withChangedDigests sets the Digests of two results of stepSampleOf to those that differ between them.
func withChangedDigests(old, now Sample) (Sample, Sample) {
	index := sync.OnceValue(func() map[string]*state.Digest {
		byID := make(map[string]*state.Digest, len(old.listed))
		for i := range old.listed {
			byID[old.listed[i].ID] = &old.listed[i]
		}
		return byID
	})
	var changed [][2]*state.Digest
	for i := range now.listed {
		var before *state.Digest
		d := &now.listed[i]
		if i < len(old.listed) && old.listed[i].ID == d.ID {
			before = &old.listed[i]
		} else {
			before = index()[d.ID]
		}
		if before == nil || before.Calls() != d.Calls() || before.Load != d.Load || before.Time != d.Time {
			changed = append(changed, [2]*state.Digest{before, d})
		}
	}

	old.Digests = make([]Digest, 0, len(changed))
	now.Digests = make([]Digest, 0, len(changed))
	for _, pair := range changed {
		if pair[0] != nil {
			old.Digests = append(old.Digests, wholeDigestOf(pair[0]))
		}
		now.Digests = append(now.Digests, wholeDigestOf(pair[1]))
	}
	return old, now
}

// StepSampleOf is like SampleOf, but shares the digests with the snapshot. See withChangedDigests.
func StepSampleOf(s *state.Snapshot, in *state.InstanceStatus) Sample {
	out := TotalsOf(s, in)
	out.Time = s.Time.Round(0) // steps are stored, so they use only the wall clock
	out.Lost = LossesOf(s.Probe.Lost)
	out.Lately = latelyOf(in)
	out.activity = activityOf(in)
	out.supplies = suppliesOf(s, in)
	if in.Active != nil {
		out.reported = in.Active.Errors
	}

	if in.Statements != nil {
		out.distributions(in.Operations, in.Statements)
	}
	if in.Usage != nil {
		out.usage(in.Usage)
		for _, o := range in.Usage.IO {
			out.latencyOf(o.Name).Histogram.add(o.Native)
		}
	}
	return out
}

func replicationOf(a *state.Active) Replication {
	r := Replication{Role: a.Role, Stopped: a.Replicating != nil && !*a.Replicating}
	r.ProbeFailing = a.Stopped != "" || slices.ContainsFunc(a.Probes, func(p state.ActiveProbe) bool {
		return p.Kind != state.ProbeWrite && p.Err != ""
	})
	if a.Up != nil {
		r.Answers = *a.Up
		r.Down = !*a.Up
	}

	r.ReadOnly = a.ReadOnly != nil && *a.ReadOnly
	if a.Synchronous != nil {
		r.Asynchronous = !*a.Synchronous
		r.Synchronous = *a.Synchronous
	}
	if r.Stopped {
		r.StopReason = a.Note
		return r
	}

	if a.Lag != nil {
		r.Known = true
		r.Delay = *a.Lag
	}
	if a.HeartbeatAge != nil {
		r.Silence = max(0, *a.HeartbeatAge-2*a.HeartbeatPeriod)
	}
	if a.LagBytes != nil {
		r.Bytes = uint64(max(0, *a.LagBytes))
	}
	return r
}

func (s *Sample) operations(all []state.Operation) {
	for _, o := range all {
		if o.Name == auth {
			continue
		}
		c := Counts{Calls: o.Count, Rows: o.Rows, Busy: o.Sum}
		if o.Error {
			c.Errors = o.Count
		} else if o.Name == ddl {
			s.ddl += o.Count
		}
		s.Total.add(c)
	}
}

func (s *Sample) statements(st *state.Statements) {
	s.Statements = true
	s.Unread = st.Unread
	s.LoadSplit = st.Load
	s.SeenBytes = st.Traffic.SeenBytes
	s.SocketBytes = st.Traffic.SocketBytes
	s.Total.Abandoned = st.Abandoned
	s.Total.Time = st.Time
	s.Total.Idle = st.Idle
	s.Running = st.Running
	if x := st.TLSText; x != nil && x.State == state.TLSTextSampled {
		s.TLSShare = x.Share
	}

	s.Waits[Client] = Meter{true, st.Traffic.Blocked}
	if len(s.probeDigests) == 0 {
		return
	}

	for i := range st.Digests {
		if d := &st.Digests[i]; slices.Contains(s.probeDigests, d.ID) {
			s.Digests = append(s.Digests, digestOf(d))
		}
	}
}

// digestOf converts a digest without its histogram.
func digestOf(d *state.Digest) Digest {
	return Digest{
		ID: d.ID, Operation: d.Operation, Text: d.Text, LoadSplit: d.Load,
		Counts: Counts{
			Calls: d.Calls(), Errors: d.Errors, Rows: d.Rows, Busy: d.Duration.Sum,
			Batched: d.Batched, Abandoned: d.Abandoned, Time: d.Time, Idle: d.Idle,
		},
	}
}

func wholeDigestOf(d *state.Digest) Digest {
	out := digestOf(d)
	out.Histogram = Histogram{state.DistributionSchema, d.Duration.Native}
	return out
}

// distributions breaks the statements down by latency, digest and error code.
func (s *Sample) distributions(operations []state.Operation, st *state.Statements) {
	for i := range operations {
		if o := &operations[i]; o.Name != auth {
			s.Histogram.add(o.Native)
		}
	}
	s.Templates = st.Templates
	s.listed = st.Digests
	s.Codes = make(map[string]uint64, len(st.Errors))
	for _, e := range st.Errors {
		s.Codes[e.Code] += e.Count
	}
}

func (s *Sample) resources(in *state.InstanceStatus) {
	r := in.Resources
	s.Limits = Limits{Known: true, CPUMillicores: r.CPUMillicores, MemoryBytes: r.MemoryLimitBytes, MemoryInUse: r.MemoryInUseBytes}
	s.Limits.UsableMillicores = r.UsableMillicores
	s.Limits.LocalShare, s.Limits.LocalKnown = in.LocalShare()
	s.Limits.LocalWithCache = s.Limits.LocalKnown && in.Cgroup.Version == 1
	s.CPU = Meter{true, r.CPUUsage}
	s.OOMKills = r.OOMKills
	s.PodOOMKills = r.PodOOMKills
	s.Waits[Throttled] = Meter{true, r.CPUThrottled}
}

// usage copies the available wait times and I/O latencies into the sample.
func (s *Sample) usage(u *state.Usage) {
	s.UsageTime = u.Time
	s.hungVolume = u.HungVolume
	s.Waits[RunQueue] = Meter{u.Tasks.Threads > 0, u.Tasks.RunDelay}
	if g := u.Group; g != nil && g.Pressure != nil {
		s.Waits[IO] = Meter{true, g.Pressure.IO.Some}
		s.Waits[Memory] = Meter{true, g.Pressure.Memory.Some}
	}

	for _, o := range u.IO {
		l := s.latencyOf(o.Name)
		l.Known = true
		l.Histogram.Schema = operationSchema
		l.Count += o.Count
		l.Sum += o.Sum
	}
}

// latencyOf returns the field for an entry of state.Usage.IO.
func (s *Sample) latencyOf(name string) *Latency {
	if name == "fsync" {
		return &s.Fsync
	}
	return &s.Block
}
