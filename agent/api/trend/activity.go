package trend

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Activity has the counters of an instance other than those of its statements and its CPU and memory.
type Activity struct {
	// Logins includes FailedLogins. These and the finished transactions are known if statements are.
	Logins, FailedLogins       uint64
	Transactions, Rollbacks    uint64
	TransactionTime, LoginTime time.Duration
	SentBytes                  uint64
	// RoundTrip is the mean of all connections at the end of the interval, or 0 if it is unknown. A Book limits it to
	// the mean of the connections in use.
	RoundTrip time.Duration
	// Retransmissions counts TCP segments, if HasNetwork is true. Segments is 0 with host networking.
	Retransmissions, Segments int64
	// The server reports these to the active probe, if HasEngine is true. Not every engine has all of them.
	CacheHits, CacheMisses, LogBytes, Checkpoints, Deadlocks uint64
	TempBytes, TempFiles, RowsRead                           uint64
	// Commits is the increase of state.Active.Commits, if HasCommits is true.
	Commits uint64
	// ReadBytes and WrittenBytes are the cgroup's block I/O, if HasDisk is true. Cgroup v1 omits most writeback.
	ReadBytes, WrittenBytes uint64

	HasNetwork, HasEngine, HasCommits, HasDisk bool

	Connections ConnectionCounts
}

func activityOf(in *state.InstanceStatus) (a Activity) {
	a.Connections = connectionCountsOf(in.Statements)
	for i := range in.Operations {
		if o := &in.Operations[i]; o.Name == auth {
			a.LoginTime += o.Sum

			a.Logins += o.Count
			if o.Error {
				a.FailedLogins += o.Count
			}
		}
	}
	for _, t := range cmp.Or(in.Statements, &state.Statements{}).Transactions {
		a.TransactionTime += t.Duration.Sum

		a.Transactions += t.Duration.Count
		if t.Outcome == state.TransactionRollback {
			a.Rollbacks += t.Duration.Count
		}
	}
	if st := in.Statements; st != nil {
		a.SentBytes = st.Traffic.ResponseBytes + st.Traffic.StreamOutBytes
	}
	if u := in.Usage; u != nil && u.Survey != nil && u.Survey.Connections != nil {
		a.RoundTrip = u.Survey.Connections.MeanRoundTrip
	}
	switch u := in.Usage; {
	case u == nil:
	case u.Network != nil:
		a.HasNetwork = true
		a.Retransmissions = u.Network.RetransmittedSegments
		a.Segments = u.Network.SentSegments
	case in.HostNetwork && u.Survey != nil && u.Survey.Connections != nil:
		a.HasNetwork = true
		a.Retransmissions = u.Survey.Connections.Retransmissions
	}
	if in.Active != nil && len(in.Active.Counters) > 0 {
		c := in.Active.Counters
		a.HasEngine = true
		a.CacheHits = c[state.CacheHits]
		a.CacheMisses = c[state.CacheMisses]
		a.LogBytes = c[state.LogBytes]
		a.Checkpoints = c[state.Checkpoints]
		a.Deadlocks = c[state.Deadlocks]
		a.TempBytes = c[state.TempBytes]
		a.TempFiles = c[state.TempFiles]
		a.RowsRead = c[state.RowsRead]
	}
	if u := in.Usage; u != nil && u.Group != nil {
		a.HasDisk = len(u.Group.Disks) > 0
		for _, d := range u.Group.Disks {
			a.ReadBytes += uint64(d.ReadBytes)
			a.WrittenBytes += uint64(d.WriteBytes)
		}
	}
	if in.Active != nil && in.Active.Commits != nil {
		a.HasCommits = true
		a.Commits = *in.Active.Commits
	}
	return a
}

func (a Activity) minus(old Activity, statements bool) (d Activity) {
	d.RoundTrip = a.RoundTrip
	if statements {
		d.LoginTime = Increase(a.LoginTime, old.LoginTime)
		d.SentBytes = Increase(a.SentBytes, old.SentBytes)
		d.Logins = Increase(a.Logins, old.Logins)
		d.FailedLogins = Increase(a.FailedLogins, old.FailedLogins)
		d.Transactions = Increase(a.Transactions, old.Transactions)
		d.Rollbacks = Increase(a.Rollbacks, old.Rollbacks)
		d.TransactionTime = Increase(a.TransactionTime, old.TransactionTime)
		d.Connections = a.Connections.minus(old.Connections)
	}

	d.HasNetwork = a.HasNetwork && old.HasNetwork
	if d.HasNetwork {
		d.Retransmissions = Increase(a.Retransmissions, old.Retransmissions)
		d.Segments = Increase(a.Segments, old.Segments)
	}

	d.HasEngine = a.HasEngine && old.HasEngine
	if d.HasEngine {
		d.CacheHits = Increase(a.CacheHits, old.CacheHits)
		d.CacheMisses = Increase(a.CacheMisses, old.CacheMisses)
		d.LogBytes = Increase(a.LogBytes, old.LogBytes)
		d.Checkpoints = Increase(a.Checkpoints, old.Checkpoints)
		d.Deadlocks = Increase(a.Deadlocks, old.Deadlocks)
		d.TempBytes = Increase(a.TempBytes, old.TempBytes)
		d.TempFiles = Increase(a.TempFiles, old.TempFiles)
		d.RowsRead = Increase(a.RowsRead, old.RowsRead)
	}

	d.HasDisk = a.HasDisk && old.HasDisk
	if d.HasDisk {
		d.ReadBytes = Increase(a.ReadBytes, old.ReadBytes)
		d.WrittenBytes = Increase(a.WrittenBytes, old.WrittenBytes)
	}

	if a.HasCommits && old.HasCommits {
		d.HasCommits = true
		d.Commits = Increase(a.Commits, old.Commits)
	}
	return d
}

func (a Activity) plus(o Activity) Activity {
	return Activity{
		a.Logins + o.Logins, a.FailedLogins + o.FailedLogins,
		a.Transactions + o.Transactions, a.Rollbacks + o.Rollbacks, a.TransactionTime + o.TransactionTime,
		a.LoginTime + o.LoginTime, a.SentBytes + o.SentBytes, cmp.Or(o.RoundTrip, a.RoundTrip),
		a.Retransmissions + o.Retransmissions, a.Segments + o.Segments,
		a.CacheHits + o.CacheHits, a.CacheMisses + o.CacheMisses, a.LogBytes + o.LogBytes,
		a.Checkpoints + o.Checkpoints, a.Deadlocks + o.Deadlocks,
		a.TempBytes + o.TempBytes, a.TempFiles + o.TempFiles, a.RowsRead + o.RowsRead,
		a.Commits + o.Commits, a.ReadBytes + o.ReadBytes, a.WrittenBytes + o.WrittenBytes,
		a.HasNetwork || o.HasNetwork, a.HasEngine || o.HasEngine, a.HasCommits || o.HasCommits, a.HasDisk || o.HasDisk,
		a.Connections.plus(o.Connections),
	}
}

const (
	// MaxNames is the number of names in one dimension of a summary's load. The others are combined.
	MaxNames = 5
	// maxGathered is the number of names of all dimensions from which addLoad drops the lighter ones.
	maxGathered = 200
)

// AddLoad adds to a list of bounded length, which it modifies.
func AddLoad(sum, more []state.NamedLoad) []state.NamedLoad {
	for _, l := range more {
		same := func(s state.NamedLoad) bool { return s.Name == l.Name && s.Dimension == l.Dimension }
		if i := slices.IndexFunc(sum, same); i >= 0 {
			sum[i].Time += l.Time
		} else {
			sum = append(sum, l)
		}
	}
	if len(sum) > maxGathered {
		return topLoad(sum, 4*MaxNames)
	}
	return sum
}

// topLoad returns the heaviest names of each dimension, followed by the sum of its others. It sorts all.
func topLoad(all []state.NamedLoad, names int) []state.NamedLoad {
	slices.SortFunc(all, func(a, b state.NamedLoad) int {
		return cmp.Or(cmp.Compare(a.Dimension, b.Dimension), cmp.Compare(b.Time, a.Time), cmp.Compare(a.Name, b.Name))
	})
	var top []state.NamedLoad
	for len(all) > 0 {
		other := state.NamedLoad{Dimension: all[0].Dimension, Name: state.LoadOther}
		for limit := len(top) + names; len(all) > 0 && all[0].Dimension == other.Dimension; all = all[1:] {
			if len(top) < limit && all[0].Name != state.LoadOther {
				top = append(top, all[0])
			} else {
				other.Time += all[0].Time
			}
		}
		if other.Time > 0 {
			top = append(top, other)
		}
	}
	return slices.Clone(top)
}
