package rpc

import (
	"context"
	"errors"
	"fmt"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/node/serverconfig"
)

// crashLoss reports what a server would lose if it crashed now. It does not use the last inspection, which can be a
// day old.
func (a *Components) crashLoss(ctx context.Context, in *state.InstanceStatus, r *agentpb.CrashLossRequest) *agentpb.CrashLoss {
	facts, err := a.crashFacts(ctx, in, r.GetLogin())
	if err != nil {
		return &agentpb.CrashLoss{Doubt: sanitizeUTF8(units.OneLine(err))}
	}

	input := &rules.Input{Facts: facts, Role: roleOf(in), Policy: &agentpb.InspectionPolicy{Exemptions: r.GetExemptions()}}
	if in.Declared != nil {
		input.Grade = in.Declared.Alerting.Grade
	}
	if facts.Engine == state.PostgreSQL && input.Role == state.RoleReplica {
		facts.Tables = nil // a standby has no rows of unlogged tables
		delete(facts.Gaps, catalog.Tables)
	}

	loss := rules.JudgeCrash(input, r.GetNode())
	if in.Engine.Description().OptionalPersistence {
		loss.Doubt = "" // the login may not read its settings, and its files are the evidence; see persistence
	}
	return &agentpb.CrashLoss{Loss: sanitizeUTF8(loss.Loss), Doubt: sanitizeUTF8(loss.Doubt)}
}

func roleOf(in *state.InstanceStatus) string {
	switch {
	case in.Active != nil && in.Active.Role != "":
		return in.Active.Role
	case in.Configured != nil:
		return in.Configured.Role
	}
	return ""
}

// crashFacts asks the server if there is a login. Its files show what the login cannot.
func (a *Components) crashFacts(ctx context.Context, in *state.InstanceStatus, login bool) (*catalog.Facts, error) {
	if !login {
		return a.crashFactsInFiles(&in.Instance), nil
	}

	dialer := a.Dialer()
	dial := func(database string) (activeprobe.Conn, error) {
		c, _, err := dialer.Dial(ctx, &in.Instance, database)
		return c, err
	}
	facts, err := catalog.ReadForCrash(ctx, in.Engine, catalog.Survey{Dial: dial, Budget: dialer.Budgets.Of(in.ID)})
	if err != nil {
		return nil, fmt.Errorf("its agent cannot log in (%w)", err)
	}

	if _, incomplete := facts.Gaps[catalog.Tables]; incomplete {
		tables, err := a.volatileFiles(&in.Instance)
		facts.Tables = append(facts.Tables, tables...)
		if err == nil {
			delete(facts.Gaps, catalog.Tables)
		}
	}
	return facts, nil
}

func (a *Components) crashFactsInFiles(in *state.Instance) *catalog.Facts {
	facts := &catalog.Facts{
		Engine:    in.Engine.Catalog(),
		Settings:  map[string]catalog.Setting{},
		FromFiles: true,
		Gaps:      map[catalog.Part]catalog.Gap{},
	}
	gapOf := func(err error) catalog.Gap {
		return catalog.Gap{Reason: units.OneLine(err), Remedy: "give the agents a login with spec.probe"}
	}

	var settings map[string]string
	var err error
	switch facts.Engine {
	case state.PostgreSQL:
		settings, err = a.PostgresFiles.Settings(in)
	case state.MySQL, state.MariaDB:
		settings, err = a.serverFiles().MySQLSettings(in)
	default:
		return facts
	}
	if err != nil {
		facts.Gaps[catalog.Settings] = gapOf(err)
	}
	for name, value := range settings {
		facts.Settings[name] = catalog.Setting{Value: value}
	}

	facts.Tables, err = a.volatileFiles(in)
	if err != nil {
		facts.Gaps[catalog.Tables] = gapOf(err)
	}
	return facts
}

func (a *Components) serverFiles() serverconfig.Reader {
	return serverconfig.Reader{Host: a.Host, Pods: a.Pods}
}

// volatileFiles finds the tables that a crash can empty or corrupt. Those of PostgreSQL have only a path as their name.
func (a *Components) volatileFiles(in *state.Instance) (tables []*catalog.Table, _ error) {
	if in.DataDir == "" {
		return nil, errors.New("its data directory is unknown")
	}
	add := func(schema, table, engine string) {
		tables = append(tables,
			&catalog.Table{Name: catalog.Name{Schema: schema, Table: table}, Storage: catalog.Storage{Volatile: engine}})
	}

	if in.Engine.Catalog() == state.PostgreSQL {
		name, err := a.PostgresFiles.UnloggedFile(in)
		if name != "" {
			add("", name, catalog.Unlogged)
		}
		return tables, err
	}

	found, err := a.serverFiles().MySQLVolatileTables(in)
	for _, t := range found {
		add(t.Schema, t.Table, t.Engine)
	}
	return tables, err
}
