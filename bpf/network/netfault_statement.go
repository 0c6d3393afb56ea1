package network

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/sql/sqlmatch"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// executeCodes identifies the protocols that execute prepared statements without sending their text. The
// values must match net_request.h.
var executeCodes = map[sqlmatch.Protocol]uint32{sqlmatch.PostgreSQL: 1, sqlmatch.MySQL: 2}

// chooseRequests configures the classifier with the automaton that matches the rule's statement, if any.
func chooseRequests(spec *ebpf.CollectionSpec, r change.NetRule) error {
	if r.Statement == "" {
		return nil
	}

	expression, err := sqlmatch.Expression(sqlmatch.Protocol(r.Protocol), r.Statement)
	if err != nil {
		return fmt.Errorf("network fault for one statement: %w", err)
	}

	a, err := sqlmatch.Compile(expression)
	if err != nil {
		return fmt.Errorf("network fault for one statement: %w", err)
	}
	if err := spec.Variables["net_classes"].Set(a.Classes); err != nil {
		return fmt.Errorf("set net_classes of the classifier: %w", err)
	}
	if err := spec.Variables["net_execute"].Set(executeCodes[sqlmatch.Protocol(r.Protocol)]); err != nil {
		return fmt.Errorf("set net_execute of the classifier: %w", err)
	}

	states := spec.Maps["net_states"]
	states.MaxEntries = uint32(len(a.Rows))
	for n, row := range a.Rows {
		states.Contents = append(states.Contents, ebpf.MapKV{Key: uint32(n), Value: row})
	}
	return nil
}

// setExecutions replaces the prepared statements that a fault matches, in addition to requests that contain the
// statement's text. It fails if they do not all fit in the map.
func (g *netGate) setExecutions(all []probe.Execution) error {
	wanted := map[netfaultNetPrepared]bool{}
	for _, e := range all {
		wanted[netfaultNetPrepared{Address: e.Client.Addr().As16(), Port: uint64(e.Client.Port()), Statement: e.Statement}] = true
	}

	m := g.objs.NetExecuted
	err := kernel.DeleteFunc(m, func(k netfaultNetPrepared, _ *uint32) bool {
		stays := wanted[k]
		delete(wanted, k)
		return !stays
	})
	if err != nil {
		return fmt.Errorf("choose executions: %w", err)
	}

	for k := range wanted {
		if err := m.Put(&k, uint32(1)); errors.Is(err, kernel.ErrMapFull) {
			return fmt.Errorf("%d prepared statements match, and the limit is %d: use a more specific expression", len(all), m.MaxEntries())
		} else if err != nil {
			return fmt.Errorf("choose executions: %w", err)
		}
	}
	return nil
}
