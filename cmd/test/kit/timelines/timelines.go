// Package timelines generates the histories that agents return for a comparison.
package timelines

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// Statement is the steady traffic of one statement. Its times are the seconds of one call.
type Statement struct {
	Text       string
	Rate       float64
	ErrorShare float64
	CPU        float64
	Asleep     float64
	Queued     float64
	Throttled  float64
	Contended  float64
	// Unlisted is true if it is only a part of the totals. EarlierMean is as in a step.
	Unlisted    bool
	EarlierMean float64
}

// Load is what a server does in one step.
type Load struct {
	// Down is true if there is no step.
	Down bool
	// Role defaults to the primary.
	Role       string
	Statements []Statement
	Clients    []string
	CopyFault  string
	Restarted  bool
	Change     state.ChangeKind
	Millicores int64
	// Encrypted hides the statements and their errors.
	Encrypted         bool
	FailedConnections uint64
}

// Server has a load at each time.
type Server struct {
	Load func(at time.Time) Load
	// Step defaults to ten seconds.
	Step time.Duration
	// Noise is the deviation of the logarithm of a step's times. Seed selects it.
	Noise float64
	Seed  uint64
}

// Digest returns the ID of a text.
func Digest(text string) string {
	if text == state.DigestTLS {
		return text
	}

	h := fnv.New64()
	h.Write([]byte(text))
	return fmt.Sprintf("%016x", h.Sum64())
}

// Timeline returns the steps that overlap a period, and have ended by now.
func (s Server) Timeline(from, to, now time.Time) *agentpb.Timeline {
	length := cmp.Or(s.Step, 10*time.Second)

	t := &agentpb.Timeline{Engine: string(state.PostgreSQL)}
	for start := from.Truncate(length); start.Before(to) && !start.Add(length).After(now); start = start.Add(length) {
		load := s.Load(start)
		if load.Down {
			continue
		}

		if load.Change != "" {
			t.Changes = append(t.Changes,
				&agentpb.RecordedChange{Time: timestamppb.New(start), Kind: string(load.Change), Detail: "a change"})
		}
		t.Steps = append(t.Steps, s.step(t, load, start, length))
	}
	return t
}

func (s Server) step(t *agentpb.Timeline, load Load, start time.Time, length time.Duration) *agentpb.HistoryStep {
	random := rand.New(rand.NewPCG(s.Seed, uint64(start.Unix())))
	total := &agentpb.StepCost{}
	step := &agentpb.HistoryStep{
		Start:              timestamppb.New(start),
		Length:             durationpb.New(length),
		Statements:         true,
		Unread:             &agentpb.Unread{},
		CpuLimitMillicores: load.Millicores,
		Detail: &agentpb.StepDetail{
			Role:              cmp.Or(load.Role, state.RolePrimary),
			CopyFault:         load.CopyFault,
			Clients:           load.Clients,
			FailedConnections: load.FailedConnections,
			Total:             total,
		},
	}
	if load.Restarted {
		step.Restarts = 1
	}

	var slowest float64
	for _, statement := range load.Statements {
		if load.Encrypted {
			statement.Text = state.DigestTLS
			statement.ErrorShare = 0
		}

		cost := statement.cost(length, random, s.Noise)
		add(total, cost)
		slowest = max(slowest, statement.CPU+statement.Asleep+statement.Contended)
		if !statement.Unlisted && cost.GetCalls() > 0 {
			cost.Statement = indexOf(t, statement.Text)
			step.Detail.Statements = append(step.Detail.Statements, cost)
		}
	}

	step.Calls = total.GetCalls()
	step.Errors = total.GetErrors()
	step.P99 = durationpb.New(time.Duration(slowest * float64(time.Second)))
	if step.Errors > 0 {
		step.ErrorCodes = map[string]uint64{"23505": step.Errors}
	}
	if load.Encrypted {
		step.Unread.Encrypted = step.Calls
	}
	return step
}

func (s Statement) cost(length time.Duration, random *rand.Rand, noise float64) *agentpb.StepCost {
	calls := math.Floor(s.Rate*length.Seconds() + random.Float64())
	scale := calls * math.Exp(noise*random.NormFloat64())
	return &agentpb.StepCost{
		Calls:       uint64(calls),
		Timed:       uint64(calls),
		Errors:      uint64(calls*s.ErrorShare + random.Float64()),
		Cpu:         float32(scale * s.CPU),
		Asleep:      float32(scale * s.Asleep),
		Queued:      float32(scale * s.Queued),
		Throttled:   float32(scale * s.Throttled),
		Contended:   float32(scale * s.Contended),
		EarlierMean: float32(s.EarlierMean),
	}
}

func add(total, c *agentpb.StepCost) {
	total.Calls += c.GetCalls()
	total.Timed += c.GetTimed()
	total.Errors += c.GetErrors()
	total.Cpu += c.GetCpu()
	total.Asleep += c.GetAsleep()
	total.Queued += c.GetQueued()
	total.Throttled += c.GetThrottled()
	total.Contended += c.GetContended()
}

func indexOf(t *agentpb.Timeline, text string) uint32 {
	i := slices.IndexFunc(t.Statements, func(d *agentpb.CountedDigest) bool { return d.GetText() == text })
	if i < 0 {
		operation, _, _ := strings.Cut(text, " ")
		i = len(t.Statements)
		t.Statements = append(t.Statements, &agentpb.CountedDigest{Id: Digest(text), Operation: operation, Text: text})
	}
	return uint32(i)
}
