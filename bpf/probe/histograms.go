package probe

import (
	"errors"
	"fmt"
	"unsafe"

	"github.com/cilium/ebpf"
	"golang.org/x/sync/errgroup"
)

// parallelUpdates limits the threads that change the map of histograms. Each change waits for all running
// programs (maybe_wait_bpf_programs in kernel/bpf/syscall.c), which takes tens of milliseconds.
const parallelUpdates = 16

// updateHistograms frees the histograms of removed servers, and creates those that are missing. Each server has a
// map of its own, so none can run out because of another.
func (co *counters) updateHistograms(removed []*watchedServer) error {
	var updates errgroup.Group
	updates.SetLimit(parallelUpdates)
	for _, server := range removed {
		if server.histograms != nil {
			updates.Go(func() error {
				return errors.Join(co.coll.Maps["operations"].Delete(server.slot%maxServers), server.histograms.Close())
			})
		}
	}

	for _, server := range co.servers {
		if server.histograms == nil {
			updates.Go(func() error { return co.createHistograms(server) })
		}
	}
	return updates.Wait()
}

func (co *counters) createHistograms(server *watchedServer) error {
	m, err := ebpf.NewMap(&ebpf.MapSpec{
		Name: "histograms", Type: ebpf.Array, KeySize: 4, ValueSize: uint32(unsafe.Sizeof(queryCoreOperationValue{})),
		MaxEntries: uint32(len(queryCoreServerTraffic{}.Used)),
	})
	if err == nil {
		err = co.coll.Maps["operations"].Put(server.slot%maxServers, m)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("create the histograms of server %q: %w", server.ID, err), m.Close())
	}

	co.mu.Lock()
	defer co.mu.Unlock()
	server.histograms = m
	return nil
}

func (co *counters) closeHistograms() (err error) {
	for _, server := range co.servers {
		err = errors.Join(err, server.histograms.Close())
	}
	return err
}
