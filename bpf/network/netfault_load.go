package network

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/rlimit"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

//go:generate go tool bpf2go -target bpfel -type net_address -type net_flow -type net_prepared netfault netfault.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
//go:generate go tool bpf2go -target bpfel -output-stem netfault_legacy -no-global-types netfaultLegacy netfault.bpf.c -- -DNET_LEGACY -O2 -g -Wall -Wextra -Werror -Wpadded -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// Vendors backport features one by one, so the choice of the build depends on trial loads.
var (
	// usesLegacyClassifiers reports whether the kernel rejects the full classifiers, so that all faults use the build
	// for Linux 4.19.
	usesLegacyClassifiers = rejectsFullBuild(change.NetRule{CorruptPPM: 1})
	// lacksSocketClass reports whether they cannot read a socket's class ID, which needs a later helper.
	lacksSocketClass = rejectsFullBuild(change.NetRule{LossPPM: 1, Sockets: &change.NetSockets{Version: 1}})
)

// UsesLegacyClassifiers reports whether network faults use the build for Linux 4.19, and therefore its clock.
func UsesLegacyClassifiers() bool { return usesLegacyClassifiers() }

// rejectsFullBuild returns a function that tries a rule once, or again if a shortage has prevented the trial.
func rejectsFullBuild(r change.NetRule) func() bool {
	var mu sync.Mutex
	var known, rejected bool
	return func() bool {
		mu.Lock()
		defer mu.Unlock()
		if known {
			return rejected
		}

		_ = rlimit.RemoveMemlock() // loading either build reports the consequence
		trial := netGate{rule: r}
		err := trial.loadFull(0)
		if err == nil {
			_ = trial.objs.Close() // closing a map or a program cannot fail
		}

		rejected = err != nil
		known = !errors.Is(err, unix.ENOMEM) && !errors.Is(err, unix.EMFILE) && !errors.Is(err, unix.ENFILE)
		return rejected
	}
}

// isLegacy reports whether a rule uses the build for Linux 4.19.
func isLegacy(r *change.NetRule) bool {
	return usesLegacyClassifiers() || r.Sockets != nil && r.Sockets.Version == 1 && lacksSocketClass()
}

// errLegacyClassifiers is why some faults are unavailable with the build for Linux 4.19.
var errLegacyClassifiers = errors.New("this kernel cannot run statement faults, dns-wrong or packet corruption: " +
	"use net-delay, dns-error or net-loss instead, or upgrade to Linux 5.10 or later")

// checkClassifiers rejects a rule that the kernel's build of the classifiers cannot apply.
func checkClassifiers(r *change.NetRule) error {
	if (r.Statement != "" || r.DNSAddress.IsValid() || r.CorruptPPM > 0) && isLegacy(r) {
		return errLegacyClassifiers
	}
	return nil
}

// loadGate loads the classifiers for one rule without activating them. queue is the index of the rule's
// ifb device, if any.
func loadGate(r change.NetRule, queue int) (*netGate, error) {
	if err := checkClassifiers(&r); err != nil {
		return nil, err
	}

	g := &netGate{rule: r}
	load := g.loadFull
	if isLegacy(&r) {
		load = g.loadLegacy
	}
	if err := load(queue); err != nil {
		return nil, fmt.Errorf("load classifier: %w", err)
	}
	if err := g.storeSelectors(); err != nil {
		return nil, errors.Join(fmt.Errorf("network fault on %s: %w", r.Where(), err), g.objs.Close())
	}
	return g, nil
}

func (g *netGate) loadFull(queue int) error {
	spec, err := loadNetfault()
	if err != nil {
		return fmt.Errorf("read embedded object: %w", err)
	}

	var address [16]uint8
	copy(address[:], g.rule.DNSAddress.AsSlice())
	if err := errors.Join(
		spec.Variables["net_settings"].Set(settingsOf(&g.rule, queue)),
		spec.Variables["net_dns_length"].Set(uint32(g.rule.DNSAddress.BitLen()/8)),
		spec.Variables["net_dns_address"].Set(address),
		chooseRequests(spec, g.rule),
	); err != nil {
		return err
	}

	if g.rule.Sockets != nil {
		spec.Maps["net_flows"].MaxEntries = maxFlows
	}
	return spec.LoadAndAssign(&g.objs, nil)
}

func (g *netGate) loadLegacy(queue int) error {
	spec, err := loadNetfaultLegacy()
	if err != nil {
		return fmt.Errorf("read embedded object: %w", err)
	}

	g.clock = kernel.UseMonotonicClock(spec)
	spec.Maps["net_settings"].Contents = []ebpf.MapKV{{Key: uint32(0), Value: settingsOf(&g.rule, queue)}}
	if g.rule.Sockets != nil {
		spec.Maps["net_flows"].MaxEntries = maxFlows
		spec.Maps["net_sockets"].MaxEntries = maxSockets
	}

	// This build has the same programs and maps, but no variables.
	return spec.LoadAndAssign(&struct {
		Programs *netfaultPrograms
		Maps     *netfaultMaps
	}{&g.objs.netfaultPrograms, &g.objs.netfaultMaps}, nil)
}

func settingsOf(r *change.NetRule, queue int) netfaultNetRule {
	s := netfaultNetRule{
		ByPeer: boolean(len(r.Peers) > 0), ByPort: boolean(len(r.Ports) > 0),
		Received: boolean(r.Holds()), Corrupt: r.CorruptPPM,
		Sent: sentCodes[r.Sent], SentPpm: r.SentPPM, Dns: uint32(r.DNSCode),
		Requests: boolean(r.Statement != ""), Spoilt: r.SpoiltPPM,
		Queue: uint32(queue),
	}
	// If the rule has a queue, netem drops the packets instead.
	if !r.Holds() {
		s.Lost = r.LossPPM
	}

	switch {
	case r.Sockets == nil:
	case r.Sockets.Version == 1:
		s.Classid = classID(r.Sockets)
	default:
		s.Cgroup = r.Sockets.CgroupID
	}
	return s
}
