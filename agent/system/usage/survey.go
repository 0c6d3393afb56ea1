package usage

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// surveyEvery is the minimum interval between two surveys of an instance.
	surveyEvery = 15 * time.Second
	// Descriptors and connections cost time even if they are idle, so they are listed less often on a node that has
	// many: timePerDescriptor for each. Network guards need a list of connections from the last minute.
	timePerDescriptor = 5 * time.Millisecond
	maxDescriptorsAge = 5 * time.Minute
	maxConnectionsAge = 40 * time.Second
	// idleFactor lengthens the pause for the descriptors of an instance without traffic.
	idleFactor = 8
	// maxConcurrentSurveys limits the number of concurrent surveys. A survey loses its slot after surveySlotTimeout,
	// so that it does not block others.
	maxConcurrentSurveys = 4
	surveySlotTimeout    = 10 * time.Second
)

// Surveyor collects disk space, file descriptor and socket statistics in the background.
type Surveyor struct {
	root string // procfs mount point
	now  func() time.Time
	// collect runs one survey. Tests replace it.
	collect func(*state.Instance, *surveyed) *state.Survey

	// peers is nil unless WithPeerTracker sets it.
	peers *PeerTracker

	// scanSlot is a semaphore that allows one directory scan at a time.
	scanSlot chan struct{}
	// surveySlots is a FIFO semaphore that limits concurrent surveys.
	surveySlots chan struct{}
	dumping     sync.Mutex

	mu   sync.Mutex
	kept map[string]*surveyed // by instance
}

// surveyed is the state of one instance between surveys. A running survey has exclusive access to the
// retransmission counters, the read times and the background reader.
type surveyed struct {
	last  *state.Survey
	began time.Time
	busy  bool
	// gone is true if the instance was removed during a survey, whose result must be discarded.
	gone bool
	// retransmitted has the nonzero retransmission counts of the last survey, by cookie. It is nil before the first.
	retransmitted map[uint64]uint32
	total         int64
	// lossy is true if the last list had many retransmissions, which the diagnosis then follows closely.
	lossy bool
	list  connectionList
	// idle is true if there was no TCP traffic between the last two lists.
	idle       bool
	background backgroundReader
	// volumes is shared with other goroutines.
	volumes *volumeReads
	// descriptorsRead and connectionsRead are when these parts of last were read without an error, for process pid.
	descriptorsRead, connectionsRead time.Time
	pid                              int
	// contents contains the scan state of each directory, by path.
	contents map[string]*contents
}

// Option changes a default of NewSurveyor.
type Option func(*Surveyor)

// WithClock replaces time.Now, for tests.
func WithClock(now func() time.Time) Option { return func(s *Surveyor) { s.now = now } }

// NewSurveyor returns a Surveyor for the given procfs mount point.
func NewSurveyor(procRoot string, opts ...Option) *Surveyor {
	s := &Surveyor{
		root:        procRoot,
		now:         time.Now,
		scanSlot:    make(chan struct{}, 1),
		surveySlots: make(chan struct{}, maxConcurrentSurveys),
		kept:        map[string]*surveyed{},
	}
	s.collect = s.survey
	for _, o := range opts {
		o(s)
	}
	return s
}

// Begin sets the current instances and forgets all others. An instance with a running survey is kept
// until that survey ends. Otherwise, a pod on a hung file system would leak one survey each time it
// reappears.
func (s *Surveyor) Begin(instances []state.Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, k := range s.kept {
		if slices.ContainsFunc(instances, func(in state.Instance) bool { return in.ID == id }) {
			continue
		}
		if k.busy {
			k.last = nil
			k.gone = true
		} else {
			delete(s.kept, id)
		}
	}
}

// Latest returns the newest survey of an instance, or nil before the first, and starts another if one is
// due. It does not block. Pass empty dirs if the instance shares its cgroup with other processes.
func (s *Surveyor) Latest(in *state.Instance, dirs Dirs) *state.Survey {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kept[in.ID]
	if k == nil {
		k = &surveyed{volumes: &volumeReads{}}
		s.kept[in.ID] = k
	}

	now := s.now()
	if k.busy || !k.began.IsZero() && now.Sub(k.began) < surveyEvery {
		return k.last
	}

	k.busy = true
	k.began = now
	target := *in
	go func() {
		leave := s.acquireSlot()
		done := s.collectRecovering(&target, k)
		leave()
		s.mu.Lock()
		defer s.mu.Unlock()
		if k.gone {
			// Reset the state, because a new instance may now have this ID.
			*k = surveyed{total: k.total, background: k.background, volumes: &volumeReads{}}
			return
		}

		s.addContents(&target, dirs, k, done)
		k.last = done
		k.busy = false
	}()
	return k.last
}

// collectRecovering runs a survey and turns a panic into a failed survey, because no caller could recover it.
func (s *Surveyor) collectRecovering(in *state.Instance, k *surveyed) (done *state.Survey) {
	defer func() {
		if p := recover(); p != nil {
			done = &state.Survey{Time: s.now(), Err: fmt.Sprintf("panic: %v", p)}
		}
	}()
	return s.collect(in, k)
}

// acquireSlot acquires a survey slot and returns a function that releases it. The slot is released
// automatically after surveySlotTimeout.
func (s *Surveyor) acquireSlot() (leave func()) {
	s.surveySlots <- struct{}{}
	hangs := time.AfterFunc(surveySlotTimeout, func() { <-s.surveySlots })
	return func() {
		if hangs.Stop() {
			<-s.surveySlots
		}
	}
}

// survey collects all statistics of an instance. It blocks if a file system hangs.
func (s *Surveyor) survey(in *state.Instance, k *surveyed) *state.Survey {
	out, pause := s.previous(k)
	if k.pid != in.MainPID {
		k.pid = in.MainPID
		k.descriptorsRead = time.Time{}
		k.connectionsRead = time.Time{}
		k.list = connectionList{}
	}

	errs := []error{s.readVolumes(in, k, out)} // first, because the descriptors can also wait for a hung volume
	refresh := func(read *time.Time, maxAge time.Duration, list func() error) {
		if pause > surveyEvery && s.now().Sub(*read) < min(pause, maxAge) {
			return
		}
		*read = s.now()
		if err := list(); err != nil {
			*read = time.Time{}
			errs = append(errs, err)
		}
	}
	if k.lossy || s.connectionsPause() <= surveyEvery {
		k.connectionsRead = time.Time{}
	}

	refresh(&k.connectionsRead, maxConnectionsAge, func() (err error) { out.Connections, err = s.connections(in, k); return err })
	if k.idle {
		pause *= idleFactor
	}

	refresh(&k.descriptorsRead, maxDescriptorsAge, func() error { return s.descriptors(in, out) })
	if err := errors.Join(errs...); err != nil {
		out.Err = err.Error()
	}

	out.Time = s.now()
	return out
}

// previous returns a copy of an instance's last survey, and the pause that the node's descriptors call for.
func (s *Surveyor) previous(k *surveyed) (last *state.Survey, pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.last == nil {
		return &state.Survey{}, 0
	}

	for _, other := range s.kept {
		if other.last != nil {
			pause += time.Duration(other.last.Descriptors) * timePerDescriptor
		}
	}

	last = new(*k.last)
	last.Err = ""
	return last, pause
}

// connectionsPause is the part of the pause that is due to connections.
func (s *Surveyor) connectionsPause() (pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kept {
		if k.last != nil && k.last.Connections != nil {
			pause += time.Duration(k.last.Connections.Count) * timePerDescriptor
		}
	}
	return pause
}

// descriptors sets the fields of out that describe open files.
func (s *Surveyor) descriptors(in *state.Instance, out *state.Survey) error {
	found, err := readDescriptors(s.root, in.PIDs)
	out.DeletedOpenBytes = found.deleted
	out.Descriptors = found.open
	out.Complete = found.complete
	out.Fullest.Open = found.maxOpen
	out.Fullest.Limit = 0
	var limitErr error
	if found.maxOpenPID != 0 {
		out.Fullest.Limit, limitErr = s.descriptorLimit(found.maxOpenPID)
	}
	return errors.Join(err, limitErr)
}

// descriptorLimit returns the open file limit of a process, or 0 if it is unlimited.
func (s *Surveyor) descriptorLimit(pid int) (int64, error) {
	fs, err := procfs.NewFS(s.root)
	if err != nil {
		return 0, fmt.Errorf("open procfs: %w", err)
	}

	p, err := fs.Proc(pid)
	if ended(err) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read limits: %w", err)
	}

	limits, err := p.Limits()
	if ended(err) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read limits of process %d: %w", pid, err)
	}
	if limits.OpenFiles > 1<<40 { // package procfs reports "unlimited" as a very large number
		return 0, nil
	}
	return int64(limits.OpenFiles), nil
}
