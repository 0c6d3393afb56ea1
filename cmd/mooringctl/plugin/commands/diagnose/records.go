package diagnose

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const defaultRecords = 50

// recordFlags are those of the records command.
type recordFlags struct {
	window
	search            v1alpha1.RecordSearch
	digest, execution string
	minDuration       time.Duration
	limit             int
}

// NewRecordsCommand returns the records command.
func NewRecordsCommand(c *plugin.Client) *cobra.Command {
	var f recordFlags
	cmd := command(c, &cobra.Command{
		Use:   "records [POD]",
		Short: "Search slow, failed and audited executions, and follow one from its gateway to its shard",
		Long: "records searches what the agents keep of single executions: slow and failed statements, DDL, privilege\n" +
			"changes, refused logins, writes of more than 1,000 rows and the matches of audit rules. Every answer says what\n" +
			"it lacks. Only an audit rule sees a table behind a view, and none sees one behind a procedure or a trigger.\n\n" +
			"--trace-id and --execution also show the time in each gateway and shard. -o wide shows each record in full,\n" +
			"and -o csv and -o json export them. The exit status is 1 if the answer may lack matching records.",
		Example: "  " + c.Name + " records -n shop --policy orders --slowest --since 1d\n" +
			"  " + c.Name + " records -n shop --trace-id 4bf92f3577b34da6a3ce929d0e0e4736\n" +
			"  " + c.Name + " records -n shop --rule cards --group-by user,table --since 7d -o csv",
	}, func(ctx context.Context, r *request) error {
		if err := f.apply(r); err != nil {
			return err
		}

		search := query.RecordsRequest{PeriodRequest: r.spec, Records: &f.search}
		show := r.printRecords
		if r.Format == "csv" {
			show = r.exportRecords
		}

		reply, err := show(ctx, search, f.limit)
		if err != nil {
			return err
		}

		return plugin.Conclude(reply.Verdict())
	})
	f.addFlags(cmd, time.Hour)
	flags := cmd.Flags()
	s := &f.search
	flags.StringSliceVar(&s.Kinds, "kind", nil, "kinds or classes: "+strings.Join(agentpb.StoredKinds(), ", ")+" (default: all)")
	flags.DurationVar(&f.minDuration, "min-duration", 0, "shortest duration, such as 500ms")
	flags.StringVar(&f.digest, "digest", "", "ID of a statement, or its start")
	// kubectl's --user selects a user of the kubeconfig.
	flags.StringVar(&s.User, "db-user", "", "login or role in the database")
	flags.StringVar(&s.Client, "client", "", "client's IP address, address with a port, or network in CIDR notation")
	flags.StringVar(&s.Database, "db-name", "", "database in the server, or schema in MySQL")
	flags.StringVar(&s.Application, "application", "", "name that the client has given itself, such as application_name")
	flags.StringVar(&s.Table, "table", "", "table, such as cards or billing.cards; * stands for any characters")
	flags.StringVar(&s.Error, "error", "", "error code, such as 40P01 or 1213")
	flags.StringArrayVar(&s.Tags, "tag", nil, "business tag as NAME=VALUE; can be repeated")
	flags.StringVar(&s.Rule, "rule", "", "names of audit rules, separated by commas, or * for any")
	flags.StringVar(&s.TraceID, "trace-id", "", "trace ID or traceparent; without --since, it searches 14 days")
	flags.StringVar(&f.execution, "execution", "", "follow the record of POD that ended at this time, as -o wide prints it")
	flags.BoolVar(&s.Slowest, "slowest", false, "sort by duration, or groups by their total time")
	flags.StringSliceVar(&s.GroupBy, "group-by", nil, "sum up by "+strings.Join(agentpb.RecordDimensions(), ", ")+" or tag:NAME")
	flags.IntVar(&f.limit, "limit", defaultRecords, "number of records or groups")
	return cmd
}

// apply rejects a bad search here, so that no SQL reaches the API server by mistake.
func (f *recordFlags) apply(r *request) error {
	if f.search.TraceID != "" && !f.since.Given {
		f.since.Duration = 14 * day
	}
	if err := f.window.apply(r); err != nil {
		return err
	}
	most := query.MaxExported
	if len(f.search.GroupBy) > 0 {
		most = v1alpha1.MaxRecords
	}
	if f.limit < 1 || f.limit > most {
		return plugin.Invalidf("--limit %d must be from 1 to %d: choose a shorter window for the rest", f.limit, most)
	}
	if f.execution != "" {
		at, err := time.Parse(time.RFC3339, f.execution)
		if err != nil {
			return plugin.Invalidf("invalid --execution %q: copy the end time of a record from -o wide", f.execution)
		}
		f.search.Execution = &metav1.MicroTime{Time: at}
	}
	f.search.MinMicroseconds = f.minDuration.Microseconds()
	r.spec.Digest = f.digest

	_, err := query.RecordFilter(query.RecordsRequest{PeriodRequest: r.spec, Records: &f.search})
	if err != nil {
		return plugin.Invalidf("%v", err)
	}
	return nil
}

// askRecords is a query.RecordSource. The timeout applies to each page.
func (r *request) askRecords(ctx context.Context, spec query.RecordsRequest) (*query.Records, error) {
	return ask(ctx, r, query.KindRecords, spec)
}

func (r *request) exportRecords(ctx context.Context, search query.RecordsRequest, limit int) (*query.Records, error) {
	bar := screen.NewBar(r.ErrOut)
	defer bar.Close()

	// Rows on a terminal show the progress themselves.
	toTerminal := screen.NewBar(r.Out).Terminal()

	return query.ExportCSV(ctx, r.Out, r.askRecords, search, limit, func(written, total int) {
		if !toTerminal && written < total {
			bar.Show(screen.Progress{Percent: 100 * written / total, Step: fmt.Sprintf("%d of %d records", written, total)})
		}
	})
}

func (r *request) printRecords(ctx context.Context, search query.RecordsRequest, limit int) (*query.Records, error) {
	reply, err := query.AllRecords(ctx, r.askRecords, search, limit)
	if err != nil {
		return nil, err
	}

	return reply, r.Print(reply, func() error {
		view := screen.Records{Columns: screen.Columns(r.Out, 110), Zone: time.Local, Wide: r.Format == "wide"}
		_, err := fmt.Fprint(r.Out, screen.Sections(view.Sections(reply)...))
		return err
	})
}
