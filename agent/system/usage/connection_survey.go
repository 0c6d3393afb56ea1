package usage

import (
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// On a large node, connections that have opened since the last dump are left out for up to maxDumpAge, as long as at
// most one in churnTolerance has changed.
const (
	maxDumpAge     = 5 * time.Minute
	churnTolerance = 10
)

// manyRetransmissions between two surveys can be a finding.
const manyRetransmissions = int64(surveyEvery / time.Second)

// tcpCounters show what has happened in a network namespace.
type tcpCounters struct{ established, accepted, received, sent, retransmitted int64 }

// connectionList is what the surveys know about an instance's connections.
type connectionList struct {
	// ends is the result of the last dump. The counters were read before that dump, and before the last survey.
	ends             []proc.Ends
	ports            []uint16
	dumped           time.Time
	atDump, counters tcpCounters
	summary          *state.Connections
	// size is the result of sizeOf at the dump.
	size int64
}

func (s *Surveyor) tcpCounters(pid int) (c tcpCounters, err error) {
	err = readColumns(s.root+"/"+strconv.Itoa(pid)+"/net/snmp", "Tcp:", map[string]*int64{
		"CurrEstab": &c.established, "PassiveOpens": &c.accepted,
		"InSegs": &c.received, "OutSegs": &c.sent, "RetransSegs": &c.retransmitted,
	})
	return c, err
}

// connections summarizes the established connections to an instance's ports. A dump walks all connections of the node,
// so it is the last resort: without traffic nothing is read, and a stable pool is looked up by its addresses.
func (s *Surveyor) connections(in *state.Instance, k *surveyed) (*state.Connections, error) {
	started := s.now()
	l := &k.list
	counters, err := s.tcpCounters(in.MainPID)
	size := s.sizeOf(in)
	similar := l.isCloseTo(counters) && (!in.HostNetwork || size > 0 && l.tolerates(size-l.size))
	complete := counters.accepted == l.atDump.accepted
	usable := err == nil && l.summary != nil && slices.Equal(l.ports, in.Ports) &&
		(complete || similar && started.Sub(l.dumped) < min(s.connectionsPause(), maxDumpAge))
	k.idle = usable && counters == l.counters
	if k.idle {
		k.lossy = false
		s.peers.surveyed(in.ID, started, func(t *tracked) { t.observeIdle(started) })
		return l.summary, nil
	}

	var sockets []socket
	if usable {
		sockets, _ = lookUp(s.root, in, l.ends) // the dump reports a lasting error
	}
	if sockets == nil || len(l.ends)-len(sockets) > len(l.ends)/churnTolerance {
		sockets, started, err = s.dump(in)
		*l = connectionList{ends: endsOf(sockets), ports: in.Ports, dumped: started, atDump: counters, size: size}
		if sockets == nil {
			return nil, err
		}
	}

	s.peers.surveyed(in.ID, started, func(t *tracked) { t.observe(sockets, started) })
	l.counters = counters
	l.summary = k.summarise(sockets)
	if !complete {
		l.summary.Count = len(l.ends) // the missing ones may have been replaced
	}
	return l.summary, nil
}

// dump takes turns with other surveys, so that those after a restart occupy only one CPU.
func (s *Surveyor) dump(in *state.Instance) (sockets []socket, started time.Time, err error) {
	s.dumping.Lock()
	defer s.dumping.Unlock()
	started = s.now()
	sockets, err = established(s.root, in)
	return sockets, started, err
}

// isCloseTo reports whether few connections were added or removed since the dump, and few packets lost.
func (l *connectionList) isCloseTo(c tcpCounters) bool {
	return l.tolerates(c.established-l.atDump.established) &&
		c.retransmitted-l.counters.retransmitted < manyRetransmissions
}

func (l *connectionList) tolerates(change int64) bool {
	return max(change, -change) <= int64(len(l.ends)/churnTolerance)
}

// sizeOf returns a number that follows an instance's own connections, because the host's counters can hide the growth
// of one server behind the decline of another. It is 0 before Linux 6.2, where procfs does not count descriptors.
func (s *Surveyor) sizeOf(in *state.Instance) int64 {
	info, err := os.Stat(s.root + "/" + strconv.Itoa(in.MainPID) + "/fd")
	if err != nil || info.Size() == 0 {
		return 0
	}
	return info.Size() + int64(len(in.PIDs))
}

func endsOf(sockets []socket) []proc.Ends {
	ends := make([]proc.Ends, len(sockets))
	for i, s := range sockets {
		ends[i] = proc.EndsOf(s.localEnd(), s.client)
	}
	return ends
}

// summarise aggregates the connections and adds their retransmissions since the previous survey. It
// identifies connections by socket cookie, which is never reused. The first survey only sets the
// baseline.
func (k *surveyed) summarise(sockets []socket) *state.Connections {
	c := &state.Connections{Count: len(sockets)}
	first := k.retransmitted == nil
	before := k.total
	now := map[uint64]uint32{}
	var sum time.Duration
	for _, s := range sockets {
		sum += s.roundTrip
		c.MaxRoundTrip = max(c.MaxRoundTrip, s.roundTrip)
		c.Unacknowledged += int64(s.unacked)
		if !first {
			k.total += int64(s.retransmitted - min(s.retransmitted, k.retransmitted[s.cookie]))
		}
		if s.retransmitted > 0 {
			now[s.cookie] = s.retransmitted
		}
	}

	if len(sockets) > 0 {
		c.MeanRoundTrip = sum / time.Duration(len(sockets))
	}

	k.retransmitted = now
	k.lossy = k.total-before >= manyRetransmissions
	c.Retransmissions = k.total
	return c
}
