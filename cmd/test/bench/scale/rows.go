package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A shape gives the size of a bank, from the number of nodes on the command line.
type shape struct{ nodeFactor, instances, pods int }

var (
	usual = shape{nodeFactor: 1, instances: 5, pods: 33}
	large = shape{nodeFactor: 5, instances: 5, pods: 30}
	dense = shape{nodeFactor: 1, instances: 15, pods: 33}
)

func (s shape) at(nodes int) size { return size{s.nodeFactor * nodes, s.instances, s.pods} }

// A row is a measurement that can be selected. It finds a leader that has completed its first pass.
type row struct {
	name    string
	shape   shape
	measure func(*measurement, context.Context) error
}

// rows of one shape share a cluster, in this order. The kill switch comes last, because it ends the API server.
var rows = []row{
	{"start", usual, (*measurement).usualStart},
	{"quiet", usual, (*measurement).nothingHappens},
	{"deletion", usual, (*measurement).deletion},
	{"switchover", usual, (*measurement).switchover},
	{"growth", usual, (*measurement).growth},
	{"reads", usual, (*measurement).reads},
	{"leases", usual, (*measurement).leases},
	{"storm", usual, (*measurement).storm},
	{"failover", usual, (*measurement).experiment},
	{"halt", usual, (*measurement).halt},
	{"large-start", large, (*measurement).largeStart},
	{"capacity", dense, (*measurement).capacityMemory},
}

// reads times the commands that read all namespaces.
func (m *measurement) reads(ctx context.Context) error {
	for _, read := range []func(context.Context) error{m.inspect, m.capacity, m.losses, m.fleetPage} {
		err := read(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

func rowNames() string {
	var all []string
	for _, r := range rows {
		all = append(all, r.name)
	}
	return strings.Join(all, ",")
}

// selectRows returns the rows in a list with commas, by shape.
func selectRows(list string) (map[shape][]row, error) {
	wanted := strings.Split(list, ",")
	for _, name := range wanted {
		if !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
			return nil, fmt.Errorf("%q is none of the rows %s", name, rowNames())
		}
	}
	if slices.Contains(wanted, "large-start") {
		wanted = append(wanted, "start") // its CPU time is compared with that
	}

	selected := map[shape][]row{}
	for _, r := range rows {
		if slices.Contains(wanted, r.name) {
			selected[r.shape] = append(selected[r.shape], r)
		}
	}
	return selected, nil
}
