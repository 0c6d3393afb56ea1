package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/probe"
)

// call is a system call of a process that is no database. It returns how many
// calls it was.
type call struct {
	name string
	make func() (int, error)
}

// tax takes what the probe costs each system call of others while it watches busy
// kinds of servers.
func (b *bench) tax(ctx context.Context) error {
	mode, err := bestMode(ctx)
	if err != nil {
		return err
	}

	local, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return fmt.Errorf("make a socket pair: %w", err)
	}
	defer unix.Close(local[0])
	defer unix.Close(local[1])
	tcp, closeTCP, err := tcpPair(ctx)
	if err != nil {
		return err
	}
	defer closeTCP()
	calls := []call{
		{"getppid", func() (int, error) { unix.Getppid(); return 1, nil }},
		{"send and recv on a Unix socket", func() (int, error) { return exchange(local) }},
		{"send and recv on a TCP socket", func() (int, error) { return exchange(tcp) }},
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	added := make([][]float64, len(calls))
	base := make([][]float64, len(calls))
	for i := range b.pairs {
		var ns [2][]float64 // without, with
		for _, with := range [][2]int{{0, 1}, {1, 0}}[i%2] {
			ns[with], err = b.taxed(ctx, mode, with == 1, calls)
			if err != nil {
				return err
			}
		}
		for n := range calls {
			base[n] = append(base[n], ns[0][n])
			added[n] = append(added[n], ns[1][n]-ns[0][n])
		}
	}

	for n, c := range calls {
		b.figures.Noted(c.name+": time of a call", "ns", base[n]...)
		b.figures.Noted(c.name+": added by the probe ("+string(mode)+")", "ns", added[n]...)
	}
	return nil
}

// taxed times the calls, with the probe attached if so asked.
func (b *bench) taxed(ctx context.Context, mode probe.Mode, with bool, calls []call) (ns []float64, err error) {
	if with {
		p, err := openProbe(ctx, mode, watched(b.postgres, probe.ProtocolPostgres), watched(b.mariadb, probe.ProtocolMySQL),
			watched(b.redis, probe.ProtocolRedis))
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, p.close()) }()
	}
	if err := pause(ctx, rest); err != nil {
		return nil, err
	}

	for _, c := range calls {
		each, err := perCall(c)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		ns = append(ns, each)
	}
	return ns, nil
}

// perCall returns the time of a call in ns: that of the fastest of many short
// loops, which nothing has interrupted.
func perCall(c call) (float64, error) {
	const (
		loops = 300
		turns = 200
	)
	best := time.Hour
	n := 0
	for range loops {
		n = 0
		begin := time.Now()
		for range turns {
			made, err := c.make()
			if err != nil {
				return 0, err
			}
			n += made
		}
		best = min(best, time.Since(begin))
	}
	return float64(best) / float64(n), nil
}

// exchange sends some bytes from one end to the other.
func exchange(ends [2]int) (int, error) {
	var message [64]byte
	if err := unix.Send(ends[0], message[:], 0); err != nil {
		return 0, err
	}
	_, _, err := unix.Recvfrom(ends[1], message[:], 0)
	return 2, err
}

// tcpPair connects two sockets over loopback. Their calls block, as those of most
// programs do.
func tcpPair(ctx context.Context) (ends [2]int, closeBoth func(), err error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp4", "127.0.0.1:0")
	if err != nil {
		return ends, nil, fmt.Errorf("listen on loopback: %w", err)
	}
	defer l.Close()
	client, err := (&net.Dialer{}).DialContext(ctx, "tcp4", l.Addr().String())
	if err != nil {
		return ends, nil, fmt.Errorf("connect over loopback: %w", err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		return ends, nil, fmt.Errorf("accept over loopback: %w", err)
	}
	defer server.Close()
	for i, c := range []net.Conn{client, server} {
		f, err := c.(*net.TCPConn).File()
		if err != nil {
			return ends, nil, fmt.Errorf("take over a socket: %w", err)
		}
		defer f.Close()

		ends[i], err = unix.Dup(int(f.Fd()))
		if err == nil {
			err = unix.SetNonblock(ends[i], false)
		}

		if err != nil {
			return ends, nil, fmt.Errorf("take over a socket: %w", err)
		}
	}
	return ends, func() { unix.Close(ends[0]); unix.Close(ends[1]) }, nil
}
