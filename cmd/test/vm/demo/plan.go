package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// unindexed has a join, and a filter for which sysbench creates no index.
	unindexed       = "SELECT b.c FROM sbtest.sbtest1 a JOIN sbtest.sbtest1 b ON b.id = a.k WHERE a.pad = '" + unindexedValue + "'"
	unindexedValue  = "card-4711"
	unindexedPrefix = "select b.c from"
)

// adviseIndex uses the time for which orders has to stay blocked.
func (d *demo) adviseIndex(ctx context.Context) (string, error) {
	id := instanceID(d.Ledger)
	d.logins[id] = login{Username: "root", Password: "unused", Plans: true}
	if err := errors.Join(d.writeLogins(), d.block(ctx)); err != nil {
		return "", err
	}
	if err := d.awaitLedger(ctx, "the login", func(in *agentpb.Instance) bool { return in.GetActive().GetUp() }); err != nil {
		return "", err
	}
	if _, err := d.Ledger.Query(ctx, unindexed); err != nil {
		return "", err
	}

	var digest string
	if err := d.awaitLedger(ctx, "the statement's digest", func(in *agentpb.Instance) bool {
		for _, x := range in.GetDigests() {
			if strings.HasPrefix(x.GetText(), unindexedPrefix) {
				digest = x.GetId()
			}
		}
		return digest != ""
	}); err != nil {
		return "", err
	}

	out, err := d.ShowOutput(ctx, "query-plan", d.Ledger.Name, digest)
	if err != nil {
		return "", err
	}

	d.Figures.Equal("the plan scans the table", bed.Bit(strings.Contains(out, "Full table scan on sbtest1")), "", 1)
	d.Figures.Equal("the advice is an index on the filtered column", bed.Bit(strings.Contains(out, "_idx` (`pad`)")), "", 1)
	d.Figures.Equal("the plan shows the statement's value", bed.Bit(strings.Contains(out, unindexedValue)), "", 0)
	// The faults on ledger need no login.
	delete(d.logins, id)
	return "a full table scan in the plan, and the DDL of the missing index", d.writeLogins()
}

func (d *demo) awaitLedger(ctx context.Context, what string, done func(*agentpb.Instance) bool) error {
	return bed.Await(ctx, what, func() (bool, error) {
		status, err := bed.Call(ctx, agentpb.AgentClient.Status, &agentpb.StatusRequest{})
		return slices.ContainsFunc(status.GetInstances(), func(in *agentpb.Instance) bool {
			return in.GetName() == d.Ledger.Name && done(in)
		}), err
	})
}
