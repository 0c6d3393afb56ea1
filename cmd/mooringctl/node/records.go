package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

func (c *client) recordsCommand() *cobra.Command {
	var kinds []string
	var follow bool
	cmd := &cobra.Command{
		Use:   "records [INSTANCE]",
		Short: "Stream slow, failed and audited statements and sessions",
		Long: "records prints new records until --timeout expires or, with --follow, until you press Ctrl-C. With\n" +
			"--follow, it reconnects after an agent restart and prints missed records that are still buffered.\n\n" +
			"Statements are shown without their literals. CLASS is the type of a statement, such as read or\n" +
			"write, even if its KIND is slow or failed. --kind matches either column.\n\n" +
			"Brackets after a statement show whether it was abandoned, where most of its time went, and its trace\n" +
			"context. A gap is a period in which the audit lacks statements sent over TLS.\n\n" +
			"Without --follow, the exit status is 1 if records were missed, or if --kind names a kind that is not audited.",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f := &recordStream{request: &agentpb.RecordsRequest{Kinds: kinds}}
			if len(args) == 1 {
				f.request.Instance = args[0]
			}
			if follow {
				return c.followRecords(cmd.Context(), f)
			}

			err := c.callWithTimeout(cmd.Context(),
				func(ctx context.Context, a agentpb.AgentClient) error { return c.printRecords(ctx, a, f) })
			if err != nil {
				return err
			}

			return plugin.Conclude(f.verdict())
		},
	}
	cmd.Flags().StringSliceVar(&kinds, "kind", nil,
		"kinds or classes to show: slow, failed, read, write, ddl, privilege, statement, login, refused, logout, transaction, gap (default: all)")
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep streaming until interrupted")
	return cmd
}

// reconnectInterval is the interval between attempts to reconnect to the agent.
const reconnectInterval = 300 * time.Millisecond

// recordStream is the position and state of a record stream, kept across reconnects.
type recordStream struct {
	request *agentpb.RecordsRequest
	// connected is true once an agent has accepted the stream. lastError is the last error shown to
	// the user.
	connected bool
	lastError codes.Code
	// unrecorded has the requested kinds that the agent records only in part.
	unrecorded []string
	missed     uint64
	hadGap     bool
}

// verdict is good if the stream has had every record that was requested.
func (f *recordStream) verdict() verdict.Verdict {
	if !f.connected {
		return verdict.Unknown("the agent did not accept the stream in time")
	}

	v := verdict.Good("the new records of "+cmp.Or(f.request.GetInstance(), "this node"), "the agent's stream")
	if len(f.unrecorded) > 0 {
		v = v.Lacking("the settings do not record all of " + screen.Clean(strings.Join(f.unrecorded, ", ")) + ": see statements.audit")
	}
	if f.missed > 0 {
		v = v.Lacking(fmt.Sprintf("%d records were missed", f.missed))
	}
	if f.hadGap {
		v = v.Lacking("the audit has had a gap")
	}
	return v
}

// followRecords prints records until it is interrupted. It reconnects if the agent restarts.
func (c *client) followRecords(ctx context.Context, f *recordStream) error {
	for {
		err := c.call(ctx, func(ctx context.Context, a agentpb.AgentClient) error { return c.printRecords(ctx, a, f) })
		var failed *agentError
		if !f.connected || !errors.As(err, &failed) || failed.code == codes.InvalidArgument {
			return err
		}
		if f.lastError != failed.code && c.format != "json" {
			fmt.Fprintf(c.out, "%s; waiting to reconnect\n", screen.Clean(failed.text))
		}

		f.lastError = failed.code
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(reconnectInterval):
		}
	}
}

// printRecords prints records until the stream ends. It removes control characters and line breaks from
// names, because any database client can choose them, even one whose login fails.
func (c *client) printRecords(ctx context.Context, a agentpb.AgentClient, f *recordStream) error {
	stream, err := a.Records(ctx, f.request)
	if err != nil {
		return err
	}
	const row = "%-12s %-11s %-9s %-24s %-12s %-21s %10s %8s %-8s %s\n"
	if c.format != "json" && !f.connected {
		fmt.Fprintf(c.out, row, "TIME", "KIND", "CLASS", "INSTANCE", "USER", "CLIENT", "TOOK", "ROWS", "CODE", "STATEMENT")
	}
	if head, _ := stream.Header(); head != nil { // without a header, Recv returns the error
		f.connected = true
		f.lastError = codes.OK
		f.unrecorded = head.Get(record.UnrecordedHeader)
	}
	for {
		rec, err := stream.Recv()
		switch {
		case ctx.Err() != nil, errors.Is(err, io.EOF), status.Code(err) == codes.DeadlineExceeded:
			// The deadline can expire on the agent slightly before it expires here.
			return nil
		case err != nil:
			return err
		}
		f.missed += rec.GetLost()
		f.hadGap = f.hadGap || rec.GetKind() == record.KindGap

		restarted := f.request.GetRun() != 0 && f.request.GetRun() != rec.GetRun()
		f.request.After = rec.GetNumber()
		f.request.Run = rec.GetRun()
		if c.format == "json" {
			if err := screen.JSONLine(c.out, rec); err != nil {
				return err
			}
			continue
		}
		if restarted {
			fmt.Fprintln(c.out, "the agent restarted: the number of missed records is unknown")
		}
		if n := rec.GetLost(); n > 0 {
			fmt.Fprintf(c.out, "%d records were missed\n", n)
		}
		fmt.Fprintf(c.out, row, rec.GetTime().AsTime().Local().Format("15:04:05.000"), screen.Clean(rec.GetKind()), orDash(rec.GetClass()),
			screen.Clean(rec.GetInstance()), orDash(rec.GetUser()), orDash(rec.GetClient()),
			rec.GetDuration().AsDuration().Round(time.Microsecond).String(),
			orDash(measure.RowsOf(rec)), orDash(rec.GetCode()), screen.Clean(recordText(rec)))
	}
}

// recordText is the last column of a record.
func recordText(rec *agentpb.Record) string {
	if rec.GetSince() != nil {
		text := fmt.Sprintf("statements inside TLS were not audited since %s (%s)",
			rec.GetSince().AsTime().Local().Format(time.TimeOnly), rec.GetReason())
		if rec.GetOngoing() {
			text += ", ongoing"
		}
		return text
	}

	var notes []string
	if rec.GetRole() != "" {
		notes = append(notes, "role "+rec.GetRole())
	}
	if rec.GetAbandoned() {
		notes = append(notes, "abandoned")
	}
	if split := screen.TimeSplit(rec.GetTimeSplit()); split.Total() > 0 {
		class := split.Largest()
		notes = append(notes, fmt.Sprintf("%.0f%% %s", 100*split.Share(class), class.Label()))
	}

	for _, name := range slices.Sorted(maps.Keys(rec.GetTags())) {
		notes = append(notes, name+"="+rec.GetTags()[name])
	}

	for _, rule := range rec.GetRules() {
		notes = append(notes, "rule "+rule)
	}
	if rec.GetTraceparent() != "" {
		notes = append(notes, "traceparent "+rec.GetTraceparent())
	}

	text := cmp.Or(rec.GetStatement(), rec.GetOperation())
	if len(notes) == 0 {
		return text
	}
	return text + "  [" + strings.Join(notes, ", ") + "]"
}

// orDash sanitizes s for a terminal, and returns a dash if it is empty.
func orDash(s string) string { return cmp.Or(screen.Clean(s), "-") }
