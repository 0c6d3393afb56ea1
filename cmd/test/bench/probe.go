package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/sqltext"
	"github.com/mooring-dev/mooring/bpf"
	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
)

// probe is the statement probe as an agent uses it, on some servers. What is
// measured with and without it uses it in this process: it comes and goes in a
// moment, and an agent's start, which costs seconds of processor time, is not in
// the figures. What an agent costs itself is a figure of its own.
type probe struct {
	*bpf.Statements
	cancel context.CancelFunc
	ended  chan error
}

// bestMode is the probe that the agent would use here.
func bestMode(ctx context.Context) (bpf.Mode, error) {
	var errs []error
	for _, m := range []bpf.Mode{bpf.ModeFentry, bpf.ModeTracepoint} {
		s, err := bpf.OpenStatements(m)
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
func watched(s *dbserver.Server, p bpf.Protocol) bpf.Watched {
	return bpf.Watched{ID: fmt.Sprint(s.Port), Protocol: p, PIDs: []int{s.PID}, Ports: []uint16{uint16(s.Port)}}
}

// openProbe attaches the probe and numbers the texts that it tells of.
func openProbe(ctx context.Context, mode bpf.Mode, servers ...bpf.Watched) (*probe, error) {
	s, err := bpf.OpenStatements(mode)
	if err != nil {
		return nil, err
	}
	if err := s.Set(servers); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	p := &probe{Statements: s, ended: make(chan error, 1)}
	ctx, p.cancel = context.WithCancel(ctx)
	go func() { p.ended <- s.ReadEvents(ctx, &numberer{probe: s, numbers: map[uint64]uint32{}}) }()
	return p, nil
}

// close detaches the probe.
func (p *probe) close() error {
	p.cancel()
	return errors.Join(<-p.ended, p.Close())
}

// operation is what has been counted of one kind of statement that went well.
func (p *probe) operation(s *dbserver.Server, name string) (bpf.Operation, error) {
	ops, err := p.Read(fmt.Sprint(s.Port))
	if err != nil {
		return bpf.Operation{}, err
	}
	for _, o := range ops {
		if o.Name == name && !o.Error {
			return o, nil
		}
	}
	return bpf.Operation{}, nil
}

// next runs ask and returns what was added to an operation by the one statement
// of it that ask brings.
func (p *probe) next(s *dbserver.Server, name string, ask func() error) (bpf.Operation, error) {
	before, err := p.operation(s, name)
	if err != nil {
		return bpf.Operation{}, err
	}
	if err := ask(); err != nil {
		return bpf.Operation{}, err
	}
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(time.Millisecond) {
		after, err := p.operation(s, name)
		if err != nil {
			return bpf.Operation{}, err
		}
		if after.Count > before.Count { // which the kernel adds last
			after.Count -= before.Count
			after.SumNanoseconds -= before.SumNanoseconds
			after.BlockedNanoseconds -= before.BlockedNanoseconds
			if after.Count != 1 {
				return bpf.Operation{}, fmt.Errorf("one %s was counted as %d", name, after.Count)
			}
			return after, nil
		}
		if time.Now().After(deadline) {
			return bpf.Operation{}, fmt.Errorf("the probe has not seen the %s of server %d", name, s.Port)
		}
	}
}

// numberer gives each shape of statement a number.
type numberer struct {
	probe   *bpf.Statements
	numbers map[uint64]uint32
}

// Text implements bpf.EventHandler. A text that cannot be mapped stays unsampled,
// which costs no less.
func (n *numberer) Text(t *bpf.Text) {
	dialect := map[bpf.Protocol]sqltext.Dialect{
		bpf.ProtocolPostgres: sqltext.PostgreSQL, bpf.ProtocolMySQL: sqltext.MySQL, bpf.ProtocolRedis: sqltext.Redis,
	}[t.Protocol]
	key := sqltext.Key(dialect, t.Text)
	number, ok := n.numbers[key]
	if !ok {
		number = bpf.FirstDigest + uint32(len(n.numbers))
		n.numbers[key] = number
	}
	_ = n.probe.MapText(t.ID, t.Hash, number, 0)
}

// Record implements bpf.EventHandler.
func (n *numberer) Record(*bpf.Record) {}

// Session implements bpf.EventHandler.
func (n *numberer) Session(*bpf.Session) {}
