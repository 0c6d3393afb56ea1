package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	blockerName = "settlement"
	// minBlocked is long enough for the wait to fill a step of the chart.
	minBlocked      = 25 * time.Second
	diagnosedWindow = 2 * time.Minute
)

// blockage is an open transaction on the row that all of pgbench's clients update.
type blockage struct {
	pid     float64
	since   time.Time
	release func() error
	clients *bed.Load
}

// block starts the incident for diagnoseBlocker, so that another step can run while it lasts.
func (d *demo) block(ctx context.Context) (err error) {
	if lacksFunctionHooks() { // the system call mode guesses no blockers
		if _, err := d.Orders.Query(ctx, "CREATE ROLE mooring LOGIN IN ROLE pg_read_all_stats"); err != nil {
			return err
		}
		d.logins[instanceID(d.Orders)] = login{Username: "mooring", Password: "unused"}
		if err := d.writeLogins(); err != nil {
			return err
		}
	}
	b := &d.blocked

	b.release, err = d.lockBranch(ctx)
	if err != nil {
		return err
	}

	if err := bed.Await(ctx, "the open transaction", func() (_ bool, err error) {
		b.pid, err = d.QueryNumber(ctx, d.Orders,
			"SELECT coalesce(max(pid), 0) FROM pg_stat_activity WHERE state = 'idle in transaction' AND backend_xid IS NOT NULL")
		return b.pid > 0, err
	}); err != nil {
		return err
	}
	b.clients, err = bed.StartLoad(ctx, "pgbench", d.Orders, "-n", "-c", "3", "-t", "5")
	b.since = time.Now()
	return err
}

func (d *demo) diagnoseBlocker(ctx context.Context) (string, error) {
	how := "without a login"
	if lacksFunctionHooks() {
		how = "with a login, which this kernel needs"
	}

	time.Sleep(minBlocked - time.Since(d.blocked.since))
	reply, blocker, err := d.awaitBlocker(ctx)
	if err != nil {
		return "", err
	}

	d.Figures.Equal("the blocker's process ID, compared with pg_stat_activity", float64(blocker.GetId()), "", d.blocked.pid)
	if err := errors.Join(d.exportPage(reply), d.Show(ctx, "sessions", d.Orders.Name), d.blocked.release()); err != nil {
		return "", err
	}

	_, err = d.blocked.clients.Wait()
	return fmt.Sprintf("found the blocker %q %s; open %s", blocker.GetApplication(), how, d.pageFile), err
}

// lockBranch starts a session that holds a row lock until release is called.
func (d *demo) lockBranch(ctx context.Context) (release func() error, _ error) {
	psql, err := dbserver.Command(ctx, "", "", "psql",
		"-X", "-h", d.Orders.Address, "-p", strconv.Itoa(d.Orders.Port), "-U", "postgres", "postgres")
	if err != nil {
		return nil, err
	}

	psql.Env = append(psql.Env, "PGAPPNAME="+blockerName)
	input, err := psql.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := psql.Start(); err != nil {
		return nil, fmt.Errorf("start psql: %w", err)
	}

	_, err = io.WriteString(input, "BEGIN;\nUPDATE pgbench_branches SET bbalance = 0;\n")
	return func() error { return errors.Join(input.Close(), psql.Wait()) }, err
}

// awaitBlocker returns the first diagnosis that has an ongoing lock wait, and the root of its chain.
func (d *demo) awaitBlocker(ctx context.Context) (reply *agentpb.DiagnoseReply, blocker *agentpb.Session, _ error) {
	in, err := d.Agent.Instance(ctx, d.Orders.Name)
	if err != nil {
		return nil, nil, err
	}

	r := &agentpb.DiagnoseRequest{
		Namespace: in.GetNamespace(), Pod: in.GetPod(), Instance: in.GetId(), Since: durationpb.New(diagnosedWindow), Detail: true,
	}
	err = bed.Await(ctx, "a finding that names the blocker", func() (_ bool, err error) {
		reply, err = bed.Call(ctx, agentpb.AgentClient.Diagnose, r)
		all := reply.GetExplain().GetFindings()
		i := slices.IndexFunc(all, func(f *agentpb.Finding) bool { return f.GetBlocking() != nil && f.GetUntil() == nil })
		if i >= 0 {
			d.Logf("%s: %s", all[i].GetSeverity(), all[i].GetTitle())
			blocker = all[i].GetBlocking().GetChain()[0].GetSession()
		}
		return i >= 0, err
	})
	return reply, blocker, err
}

// exportPage writes what kubectl mooring diagnose -o html prints in a cluster.
func (d *demo) exportPage(reply *agentpb.DiagnoseReply) error {
	server := query.Instance{Name: d.Orders.Name}
	server.Diagnosis.Value = reply
	period := &query.PodPeriod{Instance: query.InstanceState{Pod: server.Name}, Reply: query.Reply{Instances: []query.Instance{server}}}
	var html bytes.Buffer
	from := reply.GetExplain().GetFrom().AsTime()
	to := reply.GetExplain().GetTo().AsTime()
	if err := page.Export(&html, from, to, time.Now(), period); err != nil {
		return err
	}
	d.Figures.Equal("the exported page names the blocker", bed.Bit(bytes.Contains(html.Bytes(), []byte(blockerName))), "", 1)
	return os.WriteFile(d.pageFile, html.Bytes(), 0o644)
}
