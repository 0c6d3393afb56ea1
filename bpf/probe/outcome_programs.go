package probe

import (
	"errors"
	"fmt"
	"maps"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Programs of query_outcome.bpf.c that are not attached in every mode.
const (
	auditProgram = "on_audit"
	copyHook     = "on_copy"
	readHook     = "on_tcp_read"
	releaseHook  = "on_release"
)

// outcomePrograms follow the sockets of the servers. coll is nil unless they are attached.
type outcomePrograms struct {
	coll  *ebpf.Collection
	links []link.Link
}

func (o *outcomePrograms) close() error {
	var errs []error
	for _, l := range o.links {
		errs = append(errs, l.Close())
	}
	if o.coll != nil {
		o.coll.Close()
	}
	*o = outcomePrograms{}
	return errors.Join(errs...)
}

// FollowConnections attaches the programs behind Outcomes, which take effect with the next Set. It opens two
// connections on loopback. After an error, statements are timed as before.
func (or *outcomeReader) FollowConnections() error {
	if or.outcomes.coll != nil {
		return nil
	}
	if err := or.attachOutcomes(); err != nil {
		return errors.Join(fmt.Errorf("follow connections: %w", err), or.outcomes.close())
	}
	return nil
}

func (or *outcomeReader) attachOutcomes() error {
	spec, err := loadQueryOutcome()
	if err != nil {
		return fmt.Errorf("read embedded object: %w", err)
	}
	unused := map[string]bool{auditProgram: or.syscalls, readHook: !or.syscalls, releaseHook: or.mode != ModeFentry}
	maps.DeleteFunc(spec.Programs, func(name string, _ *ebpf.ProgramSpec) bool { return unused[name] })
	o := &or.outcomes

	o.coll, err = or.loadWithSharedMaps(spec)
	if err != nil {
		return fmt.Errorf("load: %w", err)
	}

	copier, err := attachOutcomeHook(spec, o.coll, copyHook)
	if err != nil {
		return err
	}
	layout, err := measureLayout(o.coll.Maps["copies"])
	if err := errors.Join(err, copier.Close()); err != nil {
		return err
	}
	layout.ByDescriptor = uint32(boolean(or.syscalls))
	if err := o.coll.Maps["layout"].Put(uint32(0), &layout); err != nil {
		return fmt.Errorf("write the layout of sockets: %w", err)
	}
	for name := range spec.Programs {
		if name == auditProgram || name == copyHook {
			continue
		}
		l, err := attachOutcomeHook(spec, o.coll, name)
		if err != nil {
			return err
		}
		o.links = append(o.links, l)
	}
	return nil
}

func attachOutcomeHook(spec *ebpf.CollectionSpec, coll *ebpf.Collection, name string) (l link.Link, err error) {
	program := coll.Programs[name]
	hook := spec.Programs[name].AttachTo
	if name == releaseHook {
		l, err = link.AttachTracing(link.TracingOptions{Program: program})
	} else {
		l, err = link.AttachRawTracepoint(link.RawTracepointOptions{Name: hook, Program: program})
	}
	if err != nil {
		return nil, fmt.Errorf("attach %s to %s: %w", name, hook, err)
	}
	return l, nil
}

// watchListeners gives each server a ledger, and names the server on each port.
func (or *outcomeReader) watchListeners() error {
	coll := or.outcomes.coll
	if coll == nil {
		return nil
	}

	ledgers := coll.Maps["ledgers"]
	errs := []error{kernel.DeleteFunc(ledgers, func(slot uint32, _ *queryOutcomeLedger) bool { return or.ids[slot] == "" })}
	listeners := map[queryOutcomeListenerKey]uint32{}
	shared := map[queryOutcomeListenerKey]bool{}
	for _, server := range or.servers {
		err := ledgers.Update(server.slot, &queryOutcomeLedger{}, ebpf.UpdateNoExist)
		if err != nil && !errors.Is(err, ebpf.ErrKeyExist) {
			errs = append(errs, fmt.Errorf("create the ledger of server %q: %w", server.ID, err))
		}
		namespace := or.namespaceOf(server)
		for port := range portSet(server.Ports) {
			key := queryOutcomeListenerKey{Namespace: namespace, Port: uint32(port)}
			shared[key] = listeners[key] != 0
			listeners[key] = server.slot
		}
	}

	// Servers on one port of different addresses get their sockets when they receive on them.
	maps.DeleteFunc(listeners, func(key queryOutcomeListenerKey, _ uint32) bool { return shared[key] })
	return errors.Join(append(errs, syncMap(coll.Maps["listeners"], listeners))...)
}

// namespaceOf returns the inode number of a server's network namespace, or 0 if its processes are gone.
func (or *outcomeReader) namespaceOf(server *watchedServer) uint32 {
	for _, pid := range server.PIDs {
		var file unix.Stat_t
		if unix.Stat(or.proc.Path(pid, "ns", "net"), &file) == nil {
			return uint32(file.Ino)
		}
	}
	return 0
}
