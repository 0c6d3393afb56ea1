package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	commandsFile = "/run/mooring-commands.json"
	commandMark  = bed.StateDir + "/mark"
)

// prepare creates the agent's login and custom command, and the table that a fault locks.
func (s *suite) prepare(ctx context.Context) error {
	s.instance = strings.TrimPrefix(s.Orders.CgroupDir, kerneltest.CgroupDir(""))
	login := fmt.Appendf(nil, `{%q: {"username": "mooring", "password": "unused", "read": "2s", "write": "off"}}`, s.instance)
	command := fmt.Appendf(nil, `[{"name": "mark", "start": ["/usr/bin/touch", %q], "revert": ["/usr/bin/rm", "-f", %[1]q]}]`,
		commandMark)
	s.Agent.Args = []string{"--probe-logins", bed.ProbeLogins, "--commands", commandsFile}
	_, err := s.Orders.Query(ctx, "CREATE ROLE mooring LOGIN CONNECTION LIMIT 5 IN ROLE pg_read_all_stats; "+
		"CREATE TABLE items (id int); GRANT UPDATE ON items TO mooring")
	return errors.Join(err, os.WriteFile(bed.ProbeLogins, login, 0o600), os.WriteFile(commandsFile, command, 0o600))
}

// discover waits until the agent has found the database.
func (s *suite) discover(ctx context.Context) error {
	return bed.Await(ctx, "the database to be discovered", func() (bool, error) {
		status, _ := s.client.Status(ctx, &agentpb.StatusRequest{}) // fails while the agent starts
		return slices.ContainsFunc(status.GetInstances(), func(in *agentpb.Instance) bool { return in.GetId() == s.instance }), nil
	})
}

func (s *suite) capabilities(ctx context.Context) (map[string]*agentpb.Capability, error) {
	status, err := s.client.Status(ctx, &agentpb.StatusRequest{})
	all := map[string]*agentpb.Capability{}
	for _, c := range status.GetCapabilities() {
		all[c.GetName()] = c
	}
	return all, err
}

func (s *suite) monitor(ctx context.Context) error {
	const deletes = 20
	if err := s.Agent.Refresh(ctx); err != nil {
		return err
	}
	err := shell(`yes 'DELETE FROM items;' | head -n $1 | psql -h $2 -U postgres`, fmt.Sprint(deletes), s.Orders.Address)
	if err := errors.Join(err, s.Agent.Refresh(ctx)); err != nil {
		return err
	}
	counted, err := bed.Metric(ctx, "db_server_operation_duration_seconds_count", `db_operation_name="delete"`)
	s.Figures.Equal("statements counted", counted, "", deletes)
	return err
}

// measureData waits for the first scan, which starts a minute after the agent.
func (s *suite) measureData(ctx context.Context) error {
	return bed.Await(ctx, "the size of the data directory", func() (bool, error) {
		size, _ := bed.Metric(ctx, "mooring_instance_directory_contents_bytes", `directory="data"`) // 0 while missing
		return size >= 32<<20, s.Agent.Refresh(ctx)
	})
}

// pin chooses the NUMA node that has less of the database's memory, so that most of it must migrate.
func (s *suite) pin(ctx context.Context) error {
	node := int(bed.Bit(s.Orders.MappedOnNode(0) > 0.5))
	err := s.Show(ctx, "pin", s.instance, "--node", fmt.Sprint(node), "--timeout", "15m")
	s.Figures.Equal("cpuset.mems", bed.Float(s.Orders.File("cpuset.mems")), "", float64(node))
	s.Figures.AtLeast("share of memory on the NUMA node", s.Orders.MappedOnNode(node), "", 0.95)
	return err
}

func (s *suite) resize(ctx context.Context) error {
	cpu := "cpu.max"
	memory := "memory.max"
	if kerneltest.CgroupV1() {
		cpu = "cpu.cfs_quota_us"
		memory = "memory.limit_in_bytes"
	}

	for _, size := range [][2]int64{{1000, 512 << 20}, {900, 448 << 20}} {
		err := s.Show(ctx, "resize", s.instance, "--at-once", fmt.Sprintf("--cpu=%dm", size[0]), fmt.Sprintf("--memory=%dMi", size[1]>>20))
		if err := errors.Join(err, s.Agent.Refresh(ctx)); err != nil {
			return err
		}
		s.Figures.Equal(cpu, bed.Float(strings.Fields(s.Orders.File(cpu))[0]), "", float64(100*size[0]))
		s.Figures.Equal(memory, bed.Float(s.Orders.File(memory)), "", float64(size[1]))
	}

	s.check("the pin survives resizes", len(s.Orders.File("cpuset.mems")) == 1)
	return nil
}

// anyProcess reports whether a file of some process contains text.
func anyProcess(file, text string) bool {
	names, _ := filepath.Glob("/proc/[0-9]*/" + file)
	for _, name := range names {
		if content, _ := os.ReadFile(name); strings.Contains(string(content), text) { // empty after an exit
			return true
		}
	}
	return false
}
