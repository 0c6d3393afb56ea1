package measure

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Figure identifies a metric. Its value is the JSON key, which includes the unit.
type Figure string

// The metrics. Waiting is a prefix: "waiting/io" is the time per second that the instance waited for I/O.
const (
	Rate        Figure = "statementsPerSecond"
	P50         Figure = "p50Seconds"
	P99         Figure = "p99Seconds"
	Errors      Figure = "errorsPerSecond"
	Lag         Figure = "replicationLagSeconds"
	CPU         Figure = "cpuCores"
	MemoryInUse Figure = "memoryBytes"
	Connections Figure = "connections"
	Waiting     Figure = "waiting/"
	// ErrorsSeen replaces Errors where replies could not be read. It is a lower bound.
	ErrorsSeen Figure = "errorsSeenPerSecond"
	// OldestRunning is the age of the oldest unfinished statement, which no latency metric includes yet.
	OldestRunning Figure = "oldestRunningSeconds"
)

// Metrics of the statements' time split.
const (
	// Load is a prefix: "load/disk" is the average number of statements in the wait class "disk".
	Load      Figure = "load/"
	DiskReads Figure = "diskReadBytesPerSecond"
	Abandoned Figure = "abandonedPerSecond"
)

// Metrics of the network between an instance and its clients.
const (
	// RoundTrip is the mean TCP round-trip time of the slowest client address that exchanged data.
	RoundTrip       Figure = "clientRoundTripSeconds"
	Retransmissions Figure = "clientRetransmissionsPerSecond"
	// RemoteClients counts established connections from clients outside the pod.
	RemoteClients Figure = "remoteClientConnections"
	// Resets and FailedConnects are counted for the whole pod, so they include replication.
	Resets         Figure = "resetsPerSecond"
	FailedConnects Figure = "failedConnectsPerSecond"
)

// Figures contains the metrics that were measured.
type Figures map[Figure]float64

// Interval returns an average second of the CPU, wait and load metrics, in the form that has the shared judgments.
func (f Figures) Interval() state.Interval {
	of := func(x Figure) time.Duration { return time.Duration(f[x] * float64(time.Second)) }
	load := func(c state.WaitClass) time.Duration { return of(Load + Figure(c)) }
	v := state.Interval{
		Length: time.Second, CPU: of(CPU), ThrottledTime: of(Waiting + "throttled"),
		RunDelay: of(Waiting + "run-queue"), IOStall: of(Waiting + "io"), IOTime: of(Waiting + "fsync"),
		Time: state.TimeSplit{
			CPU: load(state.WaitCPU), RunQueue: load(state.WaitRunQueue), Queued: load(state.WaitQueued),
			Disk: load(state.WaitDisk), Client: load(state.WaitClient), Asleep: load(state.WaitAsleep),
			Unattributed: load(state.WaitUnattributed),
		},
	}
	_, v.HasCgroup = f[CPU]
	_, v.HasPressure = f[Waiting+"io"]
	return v
}

// LongStatement is the seconds from which a running statement may have waits that its step does not have yet.
const LongStatement = 1

// Step contains the measurements of one instance in one interval.
type Step struct {
	// At is the start in seconds after the start of the fault, and Seconds is the length.
	At      float64 `json:"at"`
	Seconds float64 `json:"seconds"`
	Figures Figures `json:"figures"`
	// Restarts counts server restarts, and OOMKills counts processes that the OOM killer ended.
	Restarts int `json:"restarts,omitempty"`
	OOMKills int `json:"oomKills,omitempty"`
	// Away means that the agent found no server for the instance in this interval.
	Away bool `json:"away,omitempty"`
	// Codes counts the most frequent error codes.
	Codes map[string]uint64 `json:"errorCodes,omitempty"`
	// ErrorsUnknown explains why the step has no Errors metric, and how to fix that.
	ErrorsUnknown string `json:"errorsUnknown,omitempty"`

	// Elapsed is the time of all statements, including the unfinished ones. It is nil unless one has run for long.
	Elapsed *state.TimeSplit `json:"-"`
	// LagUnknown means that the server reported no lag, although the active probe did not find a primary.
	LagUnknown bool `json:"-"`
}

// End is when the step ended, on the same scale as At.
func (s *Step) End() float64 { return s.At + s.Seconds }

// Measured is a Step with its absolute start time.
type Measured struct {
	Start time.Time
	Step
}

// LeastErrors returns the errors per second that were seen, even if more may have been hidden.
func (f Figures) LeastErrors() (rate float64, known bool) {
	rate, known = f[ErrorsSeen]
	if known {
		return rate, true
	}

	rate, known = f[Errors]
	return rate, known
}

// Least returns the value of a metric, or its lower bound if only that is known.
func (f Figures) Least(of Figure) (v float64, known bool) {
	if of == Errors {
		return f.LeastErrors()
	}
	v, known = f[of]
	return v, known
}

// Length is Seconds as a duration.
func (m *Measured) Length() time.Duration {
	return time.Duration(m.Seconds * float64(time.Second))
}
