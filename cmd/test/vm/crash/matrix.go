package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// answered is the least share of the neighbour's statements that have their answer by the
	// time they are counted: the last one or two are under way.
	answered = 0.98
	// slower is how many times the usual p99 the neighbour may have during any one accident,
	// and slowerInAll during all of one sort: a p99 of few answers on an emulated machine is a
	// matter of luck.
	slower      = 6
	slowerInAll = 3
)

// matrix is what became of each kind of fault by each accident.
type matrix struct {
	events []string
	kinds  []string
	came   map[string][]string // how each kind came through the events
	tried  map[string]int      // by event, the kinds that met it
	well   map[string]int      // of the events, kinds that came through
	quiet  []time.Duration     // the p99 of the neighbour while nothing happens, each time that it was measured
	during map[string]noticed  // what the neighbour had, by event
	ends   map[string]*ending  // how the kinds ended
	slow   map[string]slowest  // what took longest afterwards, by event
}

// ending is when a kind of fault was over at the latest: of those that were to end at their deadline
// or with their agent, and of those whose lease nobody renewed.
type ending struct{ deadline, lease span }

// later has the later of both ends.
func (s span) later(other span) span { return span{max(s.from, other.from), max(s.to, other.to)} }

func (s span) String() string { return fmt.Sprintf("%.0f-%.0f", bed.Millis(s.from), bed.Millis(s.to)) }

// slowest are the longest times of the trials of one event, see trial.
type slowest struct{ served, clean time.Duration }

const (
	restart  = "node restarted"
	failed   = "FAILED"
	withNone = "NO EFFECT"
	notTried = "-"
)

func newMatrix(events []string) *matrix {
	return &matrix{
		events: events, came: map[string][]string{}, well: map[string]int{}, during: map[string]noticed{},
		ends: map[string]*ending{}, slow: map[string]slowest{}, tried: map[string]int{},
	}
}

// note says how a round of faults came through an event, and which of them had no effect before it.
func (m *matrix) note(round []bed.Fault, event, result string, idle noEffect) {
	if result != notTried {
		m.tried[event] += len(round)
	}
	if result != notTried && result != failed {
		m.well[event] += len(round)
	}

	for _, f := range round {
		if event == m.events[0] {
			m.kinds = append(m.kinds, f.Kind)
		}
		if slices.Contains(idle, f.Kind) {
			m.came[f.Kind] = append(m.came[f.Kind], withNone)
			continue
		}
		m.came[f.Kind] = append(m.came[f.Kind], result)
	}
}

// measured notes how the faults of a trial ended that came through.
func (m *matrix) measured(a accident, t *trial) {
	for kind, end := range t.ended {
		e := m.ends[kind]
		if e == nil {
			e = &ending{}
			m.ends[kind] = e
		}
		if a.leased {
			e.lease = e.lease.later(end)
		} else {
			e.deadline = e.deadline.later(end)
		}
	}

	s := m.slow[a.name]
	m.slow[a.name] = slowest{max(s.served, t.served), max(s.clean, t.clean)}
}

// usual is the median of the p99 that the neighbour has while nothing happens, the lower one of two.
func (m *matrix) usual() time.Duration {
	if len(m.quiet) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(m.quiet))[(len(m.quiet)-1)/2]
}

// same says whether the neighbour had what it usually has, and if so, notes it.
func (m *matrix) same(event string, n noticed) error {
	if n.share() < answered || n.slower(m.usual()) > slower {
		return errors.New("the neighbour noticed it")
	}
	m.during[event] = m.during[event].with(n)
	return nil
}

func (m *matrix) print() {
	row := func(name, end string, cells func(event string) string) {
		fmt.Printf("%-24s%-22s", name, end)
		for _, event := range m.events {
			fmt.Printf("%-26s", cells(event))
		}
		fmt.Println()
	}
	// after has what was measured by event; nobody measures while the machine restarts.
	after := func(name string, took func(slowest) time.Duration) {
		row(name, "", func(event string) string {
			if s, known := m.slow[event]; known {
				return fmt.Sprintf("%.1f s", took(s).Seconds())
			}
			return "-"
		})
	}
	fmt.Println()
	row("FAULT", "OVER AFTER (MS)", strings.ToUpper)
	for _, k := range m.kinds {
		end := "-"
		if e := m.ends[k]; e != nil {
			end = fmt.Sprintf("%v, %v", e.deadline, e.lease)
		}
		row(k, end, func(event string) string { return m.came[k][slices.Index(m.events, event)] })
	}

	after("orders serves again", func(s slowest) time.Duration { return s.served })
	after("the node is as before", func(s slowest) time.Duration { return s.clean })
	row("the neighbour", "", func(event string) string {
		had, known := m.during[event]
		if !known {
			return notTried
		}
		return fmt.Sprintf("%.1f/s, p99 %.2f x", had.share()*float64(time.Second/beat), had.slower(m.usual()))
	})
	fmt.Println("Each fault is tried again and again. OVER AFTER is how long after its deadline, and after a lease that nobody renewed, the last try began that met it, and the first one ended that did not.")
	fmt.Println("Below is how long after the end, or the return of a server that was killed, the first client of orders had an answer, and how long after the end, or after the agent's return, the node was as before.")
	fmt.Printf("The neighbour is asked %d times a second; its p99 is a multiple of the %.1f ms that it is between the rounds, the median of %d times, or of what an echo takes meanwhile where that is more.\n",
		time.Second/beat, bed.Millis(m.usual()), len(m.quiet))
	for _, k := range chaos.Kinds() {
		if e, ok := elsewhere[k.Name]; ok {
			fmt.Printf("%-24snot here: it %s; see %s of %s\n", k.Name, e.why, e.test, e.dir)
		}
	}
}

// judge has a line for each event.
func (m *matrix) judge(s *lab.Figures) {
	for _, event := range m.events {
		if m.tried[event] == 0 {
			continue
		}

		s.Equal(event+": kinds that came through", float64(m.well[event]), "", float64(m.tried[event]))
		if had, known := m.during[event]; known {
			s.AtLeast(event+": answers of the neighbour, of all asked for", had.share(), "", answered)
			s.AtMost(event+": p99 of the neighbour, of the usual", had.slower(m.usual()), "", slowerInAll)
		}
	}
}
