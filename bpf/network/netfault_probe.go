package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

const (
	probeDelayed = 50 * time.Millisecond
	// probeOpen is the initial duration of the test fault, long enough for a slow machine to send a
	// datagram. After that datagram, the remaining time is shortened to probeShut.
	probeOpen = 2 * time.Second
	probeShut = 10 * time.Millisecond
	// probeReceiveTimeout is how long a datagram may take on a very busy machine.
	probeReceiveTimeout = 5 * time.Second
	probeTries          = 5
)

// probeDelay checks that a datagram is delayed during a test fault, but not afterwards.
func probeDelay(ctx context.Context) (string, error) {
	var during time.Duration
	after := time.Duration(1<<63 - 1)
	err := withTestFault(ctx, change.NetRule{Delay: probeDelayed}, func(p *netPair) (err error) {
		during, err = p.send(ctx)
		if err == nil && during < probeDelayed {
			err = fmt.Errorf("a delay of %v was requested, but the test packet took only %v", probeDelayed, during)
		}
		return err
	}, func(p *netPair) error {
		for try := 0; try < probeTries && after >= probeDelayed; try++ {
			took, err := p.send(ctx)
			if err != nil {
				return err
			}
			after = min(after, took)
		}
		if after >= probeDelayed {
			return fmt.Errorf("the test packet still took %v", after)
		}
		return nil
	})
	return fmt.Sprintf("%v requested, %v measured, %v after the deadline", probeDelayed, during.Round(time.Millisecond),
		after.Round(time.Millisecond)), err
}

// probeLoss checks that a datagram in each direction is dropped during a test fault, but not afterwards.
func probeLoss(ctx context.Context) (string, error) {
	const (
		lost = 1
		kept = 2
	)
	rule := change.NetRule{LossPPM: 1_000_000, Sent: change.Drop, SentPPM: 1_000_000}
	err := withTestFault(ctx, rule, func(p *netPair) error {
		return p.write(lost)
	}, func(p *netPair) error {
		if err := p.write(kept); err != nil {
			return err
		}

		for _, end := range []*net.UDPConn{p.to, p.from} {
			// Datagrams arrive in order, so receiving the second proves that the first was dropped.
			got, err := receive(end)
			if err != nil {
				return err
			}
			if got != kept {
				return errors.New("the test packet was not dropped")
			}
		}
		return nil
	})
	return "a test packet was dropped in each direction, and the next one arrived after the deadline", err
}

// withTestFault injects a fault in a temporary network. It calls during while the fault is active, and
// after once the deadline has passed.
func withTestFault(ctx context.Context, rule change.NetRule, during, after func(*netPair) error) error {
	return inNetPair(func(p *netPair) error {
		ns, err := openNamespace(fmt.Sprintf("/proc/self/fd/%d", p.far))
		if err != nil {
			return err
		}
		defer ns.close()
		rule.Namespace = &change.NetNamespace{Inode: ns.inode}
		return errors.Join(p.probe(ctx, ns, rule, during, after), ns.remove(&rule, time.Now()))
	})
}

func (p *netPair) probe(ctx context.Context, ns *namespace, rule change.NetRule, during, after func(*netPair) error) error {
	// The first datagram waits for address resolution and is not measured.
	if _, err := p.send(ctx); err != nil {
		return fmt.Errorf("send without a fault: %w", err)
	}

	// Set the deadline only after this step, because loading kernel modules can take longer than the
	// fault lasts.
	gate, err := ns.install(rule)
	if err != nil {
		return err
	}
	defer gate.objs.Close()
	if err := gate.arm(kernel.BootTime() + probeOpen); err != nil {
		return err
	}

	if err := during(p); err != nil {
		return fmt.Errorf("send a test packet during the fault: %w", err)
	}

	deadline := kernel.BootTime() + probeShut
	if err := gate.setDeadline(deadline); err != nil {
		return err
	}

	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(deadline - kernel.BootTime()):
	}
	if err := after(p); err != nil {
		return fmt.Errorf("send a test packet after the deadline: %w", err)
	}
	return nil
}

// netPair is a test network of two namespaces joined by a veth pair. The calling thread is in the
// namespace that represents the host.
type netPair struct {
	far      netns.NsHandle
	from, to *net.UDPConn
}

// inNetPair runs fn with a netPair on a dedicated thread. The kernel deletes the namespaces when the
// thread has exited and their sockets are closed.
func inNetPair(fn func(*netPair) error) (err error) {
	proc.OnDiscardedThread(func() {
		var p *netPair

		p, err = newNetPair()
		if err != nil {
			err = fmt.Errorf("temporary test network: %w", err)
			return
		}

		defer p.far.Close()
		defer p.close()
		err = fn(p)
	})
	return err
}

func newNetPair() (_ *netPair, err error) {
	far, err := netns.New()
	if err != nil {
		return nil, fmt.Errorf("new network namespace: %w", err)
	}
	defer func() {
		if err != nil {
			far.Close()
		}
	}()
	near, err := netns.New()
	if err != nil {
		return nil, fmt.Errorf("new network namespace: %w", err)
	}
	defer near.Close()

	p := &netPair{far: far}
	// These addresses are reserved for documentation (RFC 5737, TEST-NET-1).
	nearIP := net.IPv4(192, 0, 2, 1)
	farIP := net.IPv4(192, 0, 2, 2)
	const (
		nearName = "probe-near"
		farName  = "probe-far"
	)
	attrs := netlink.NewLinkAttrs()
	attrs.Name = nearName
	veth := &netlink.Veth{LinkAttrs: attrs, PeerName: farName, PeerNamespace: netlink.NsFd(far)}
	if err := netlink.LinkAdd(veth); err != nil {
		return nil, fmt.Errorf("add veth pair: %w", err)
	}
	if err := bringUp(nearName, nearIP); err != nil {
		return nil, err
	}
	if err := netns.Set(far); err != nil {
		return nil, fmt.Errorf("enter far namespace: %w", err)
	}
	if err := bringUp(farName, farIP); err != nil {
		return nil, err
	}

	p.to, err = net.ListenUDP("udp4", &net.UDPAddr{IP: farIP})
	if err != nil {
		return nil, err
	}

	if err := netns.Set(near); err != nil {
		p.close()
		return nil, fmt.Errorf("enter near namespace: %w", err)
	}

	p.from, err = net.DialUDP("udp4", nil, p.to.LocalAddr().(*net.UDPAddr))
	if err != nil {
		p.close()
		return nil, err
	}

	return p, nil
}

// bringUp assigns an address to an interface in the thread's namespace and sets it up.
func bringUp(name string, ip net.IP) error {
	l, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("find %s: %w", name, err)
	}

	addr := &netlink.Addr{IPNet: &net.IPNet{IP: ip, Mask: net.CIDRMask(30, 32)}}
	if err := netlink.AddrAdd(l, addr); err != nil {
		return fmt.Errorf("add address to %s: %w", name, err)
	}
	if err := netlink.LinkSetUp(l); err != nil {
		return fmt.Errorf("switch on %s: %w", name, err)
	}
	return nil
}

func (p *netPair) close() {
	for _, c := range []*net.UDPConn{p.from, p.to} {
		if c != nil {
			_ = c.Close()
		}
	}
}

// send sends one datagram and returns the time until it was received.
func (p *netPair) send(ctx context.Context) (time.Duration, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	begun := time.Now()
	if _, err := p.from.Write([]byte{0}); err != nil {
		return 0, err
	}
	_, err := receive(p.to)
	return time.Since(begun), err
}

// write sends a datagram with this content each way.
func (p *netPair) write(content byte) error {
	if _, err := p.from.Write([]byte{content}); err != nil {
		return err
	}
	_, err := p.to.WriteTo([]byte{content}, p.from.LocalAddr())
	return err
}

// receive waits for a datagram and returns its one-byte payload.
func receive(c *net.UDPConn) (content byte, err error) {
	if err := c.SetReadDeadline(time.Now().Add(probeReceiveTimeout)); err != nil {
		return 0, err
	}
	b := make([]byte, 1)
	_, err = c.Read(b)
	return b[0], err
}
