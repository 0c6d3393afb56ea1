package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// statementProbe is the statement probe as an agent uses it, on some servers. What is
// measured with and without it uses it in this process: it comes and goes in a
// moment, and an agent's start, which costs seconds of processor time, is not in
// the figures. What an agent costs itself is a figure of its own.
type statementProbe struct {
	*probe.Statements
	cancel context.CancelFunc
	ended  chan error
}

// bestMode is the probe that the agent would use here.
func bestMode(ctx context.Context) (probe.Mode, error) {
	var errs []error
	for _, m := range []probe.Mode{probe.ModeFentry, probe.ModeTracepoint} {
		s, err := probe.OpenStatementsFor(m, probe.CapacityFor(0))
		if err == nil {
			err = errors.Join(s.Verify(ctx), s.Close())
		}
		if err == nil {
			return m, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", m, err))
	}
	return "", errors.Join(errs...)
}

// watched names a server after its port.
func watched(s *dbserver.Server, p probe.Protocol) probe.Watched {
	return probe.Watched{ID: fmt.Sprint(s.Port), Protocol: p, PIDs: []int{s.PID}, Ports: []uint16{uint16(s.Port)}}
}

// openProbe attaches the probe and numbers the texts that it tells of.
func openProbe(ctx context.Context, mode probe.Mode, servers ...probe.Watched) (*statementProbe, error) {
	s, err := probe.OpenStatementsFor(mode, probe.CapacityFor(0))
	if err != nil {
		return nil, err
	}
	if err := s.Set(servers); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	p := &statementProbe{Statements: s, ended: make(chan error, 1)}
	ctx, p.cancel = context.WithCancel(ctx)
	go func() { p.ended <- s.ReadEvents(ctx, &numberer{probe: s, numbers: map[uint64]uint32{}}) }()
	return p, nil
}

// close detaches the probe.
func (p *statementProbe) close() error {
	p.cancel()
	return errors.Join(<-p.ended, p.Close())
}

// operation is what has been counted of one kind of statement that went well.
func (p *statementProbe) operation(s *dbserver.Server, name string) (probe.Operation, error) {
	ops, err := p.Read(fmt.Sprint(s.Port))
	if err != nil {
		return probe.Operation{}, err
	}
	for _, o := range ops {
		if o.Name == name && !o.Error {
			return o, nil
		}
	}
	return probe.Operation{}, nil
}

// next runs ask and returns what was added to an operation by the one statement
// of it that ask brings.
func (p *statementProbe) next(s *dbserver.Server, name string, ask func() error) (probe.Operation, error) {
	before, err := p.operation(s, name)
	if err != nil {
		return probe.Operation{}, err
	}
	if err := ask(); err != nil {
		return probe.Operation{}, err
	}

	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(time.Millisecond) {
		after, err := p.operation(s, name)
		if err != nil {
			return probe.Operation{}, err
		}
		if after.Count > before.Count { // which the kernel adds last
			after.Count -= before.Count
			after.SumNanoseconds -= before.SumNanoseconds
			after.BlockedNanoseconds -= before.BlockedNanoseconds
			if after.Count != 1 {
				return probe.Operation{}, fmt.Errorf("one %s was counted as %d", name, after.Count)
			}
			return after, nil
		}

		if time.Now().After(deadline) {
			return probe.Operation{}, fmt.Errorf("the probe has not seen the %s of server %d", name, s.Port)
		}
	}
}

// numberer gives each shape of statement a number.
type numberer struct {
	probe   *probe.Statements
	numbers map[uint64]uint32
}

// Text implements bpf.EventHandler. A text that cannot be mapped stays unsampled,
// which costs no less.
func (n *numberer) Text(t *probe.Text) {
	dialect := map[probe.Protocol]sqltext.Dialect{
		probe.ProtocolPostgres: sqltext.PostgreSQL, probe.ProtocolMySQL: sqltext.MySQL, probe.ProtocolRedis: sqltext.Redis,
	}[t.Protocol]
	key := sqltext.Key(dialect, t.Text)
	number, ok := n.numbers[key]
	if !ok {
		number = probe.FirstDigest + uint32(len(n.numbers))
		n.numbers[key] = number
	}
	_ = n.probe.MapText(t.ID, t.Hash, number, 0)
}

// Record implements bpf.EventHandler.
func (n *numberer) Record(*probe.Record) {}

// Session implements bpf.EventHandler.
func (n *numberer) Session(*probe.Session) {}
