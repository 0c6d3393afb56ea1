package diagnose

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// A watch repeats the query after each step of the history. It survives maxWatchFailures in a row, as during an upgrade.
const (
	retriesPerStep   = 10
	maxWatchFailures = 6
	maxGuards        = 8
)

var figures = regexp.MustCompile(`[0-9.]+`)

// compareFlags are those of the command compare.
type compareFlags struct {
	periods
	spec    query.CompareRequest
	guards  []string
	watch   bool
	timeout time.Duration
	format  string
	file    string
}

// NewCompareCommand returns the compare command.
func NewCompareCommand(c *plugin.Client) *cobra.Command {
	r := &request{Client: c}
	f := &compareFlags{}

	cmd := &cobra.Command{
		Use:   "compare [DATABASE]",
		Short: "Check whether a database is as good as before a change",
		Long: "compare judges the time after a change against the time before it, by shard, role and statement. It reports\n" +
			"what changed, slower and faster statements, new errors, clients that did not return and lost copies.\n\n" +
			"The verdict is as good, worse or unknown. The exit status is 0 only for as good.\n\n" +
			"DATABASE is a database, a policy, or a pod, which stands for its shard. It is optional if the namespace has\n" +
			"only one. The command requires the ClusterRole mooring-diagnose there.",
		Example: "  " + c.Name + " compare orders --change 02:00 --watch\n" +
			"  " + c.Name + " compare orders --change failover -o html --out ticket.html\n" +
			"  " + c.Name + " compare orders --before 01:00/02:00 --after 03:00/04:00 --guard max-p99=120%",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.apply(r, args); err != nil {
				return err
			}

			var err error
			r.session, err = c.Open()
			if err != nil {
				return err
			}
			return f.run(cmd.Context(), r)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&f.spec.Policy, "policy", "", "select the instances of this DatabasePolicy or database")
	f.periods.addFlags(cmd)
	flags.StringArrayVar(&f.guards, "guard", nil,
		"additional limit for the later period, as for chaos run: max-p99=150% (or 50ms), max-errors=0.1%,\n"+
			"min-rate=80%, max-replication-delay=5s and others; append ,for=30s to judge every 30 seconds\n"+
			"instead of the whole period; can be repeated")
	flags.BoolVarP(&f.watch, "watch", "w", false, "wait until there is enough evidence; with --since or --after, until the period ends")
	flags.DurationVar(&f.timeout, "timeout", 0, "with --watch, how long to wait (default: until the later period ends)")
	reports.AddFlags(cmd, &f.format, &f.file)
	return cmd
}

func (f *compareFlags) apply(r *request, args []string) error {
	switch {
	case r.AllNamespaces:
		return plugin.Invalidf("compare does not support --all-namespaces: select one with -n")
	case len(args) > 0 && f.spec.Policy != "":
		return plugin.Invalidf("name the database either as an argument or with --policy")
	case !slices.Contains([]string{"text", "json", "html", reports.FormatJUnit}, f.format):
		return plugin.Invalidf("invalid --output %q: use text, html, json or junit", f.format)
	case f.timeout != 0 && !f.watch, f.timeout < 0:
		return plugin.Invalidf("--timeout must be positive, and requires --watch")
	case len(f.guards) > maxGuards:
		return plugin.Invalidf("compare takes at most %d guards", maxGuards)
	}

	if len(args) > 0 {
		name, isPod := strings.CutPrefix(strings.TrimSpace(args[0]), "pod/")
		if name == "" || strings.Contains(name, "/") {
			return plugin.Invalidf("%q is not the name of a database, a policy or a pod: use -n for a namespace", args[0])
		}

		if isPod {
			f.spec.Pod = name
		} else {
			f.spec.Database = name
		}
	}

	for _, text := range f.guards {
		if _, err := comparison.ParseGuard(text); err != nil {
			return plugin.Invalidf("%w", err)
		}
	}

	f.spec.Compare = &v1alpha1.ComparisonRequest{Guards: f.guards}
	return f.periods.apply(&f.spec, r.Now())
}

func (f *compareFlags) run(ctx context.Context, r *request) error {
	result, timedOut, err := f.await(ctx, r)
	if err != nil {
		return err
	}

	if err := f.print(r, result); err != nil {
		return err
	}

	switch {
	case timedOut:
		return plugin.Timeoutf("the comparison has not finished after %v: %s", f.timeout, screen.OneLine(result.Reason))
	case result.Verdict == query.Worse:
		return plugin.Failf("%s is worse than before", result.Database)
	case result.Verdict != query.AsGood && result.Pending && !f.watch:
		return plugin.Failf("it is unknown whether %s is as good as before: add --watch to wait for more evidence", result.Database)
	case result.Verdict != query.AsGood:
		return plugin.Failf("it is unknown whether %s is as good as before", result.Database)
	}
	return nil
}

// await returns the first result or, with --watch, the first that is final.
func (f *compareFlags) await(ctx context.Context, r *request) (_ *query.Comparison, timedOut bool, _ error) {
	var deadline <-chan time.Time
	if f.timeout > 0 {
		deadline = time.After(f.timeout)
	}

	if f.watch && f.spec.Compare.Kind != "" {
		err := f.awaitRecord(ctx, r, deadline)
		if err != nil {
			return nil, false, err
		}
	}

	var latest *query.Comparison
	var progress string
	for failures := 0; ; {
		result, err := ask(ctx, r, query.KindCompare, f.spec)
		if err == nil {
			latest = result
			failures = 0
		} else {
			failures++
		}
		if err != nil && (latest == nil || failures > maxWatchFailures || ctx.Err() != nil) {
			return nil, false, err
		}

		wantsAll := f.hasLength() && !latest.Complete && latest.Verdict == query.AsGood
		if !f.watch || !latest.Pending && !wantsAll {
			return latest, false, nil
		}

		// A later change must not take the place of the one that was found.
		if f.spec.Compare.Change == nil && f.spec.Compare.Kind != "" && !latest.Change.IsZero() {
			f.spec.Compare.Change = &metav1.Time{Time: latest.Change}
			f.spec.Compare.Kind = comparison.AnyKind
		}

		// A line that differs only in its figures is not repeated.
		line := fmt.Sprintf("waiting: %s so far: %s", latest.Verdict.Text(), screen.OneLine(latest.Reason))
		if shape := figures.ReplaceAllString(line, ""); shape != progress {
			progress = shape
			fmt.Fprintln(r.ErrOut, line)
		}

		select {
		case <-ctx.Done():
			return nil, false, ctx.Err()
		case <-deadline:
			return latest, true, nil
		case <-time.After(retriesPerStep * r.RetryInterval):
		}
	}
}

// awaitRecord lets the agents record a change that has just been made. Until then, the last recorded change is an earlier
// one, whose verdict must not open a gate.
func (f *compareFlags) awaitRecord(ctx context.Context, r *request, deadline <-chan time.Time) error {
	recent := r.Now().Add(-comparison.MaxRecordLag)
	for waited := time.Duration(0); waited < comparison.MaxRecordLag; waited += trend.Step {
		result, err := ask(ctx, r, query.KindCompare, f.spec)
		if err != nil && !strings.Contains(err.Error(), comparison.ErrNotRecorded.Error()) {
			return err
		}
		if err == nil && result.Change.After(recent) {
			return nil
		}

		if waited == 0 {
			fmt.Fprintln(r.ErrOut, "waiting: the latest change may not be recorded yet")
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-deadline:
			return plugin.Timeoutf("no new change was recorded within %v: specify its time with --change", f.timeout)
		case <-time.After(retriesPerStep * r.RetryInterval):
		}
	}
	return nil
}

// print writes the report. If that goes to a file, the terminal gets the text.
func (f *compareFlags) print(r *request, result *query.Comparison) error {
	view := screen.Comparison{Columns: screen.Columns(r.Out, 120), Zone: r.Now().Location()}
	text := screen.Sections(view.Sections(result)...)

	var document bytes.Buffer
	var err error
	switch f.format {
	case "json":
		err = screen.JSON(&document, result)
	case "html":
		err = page.ExportComparison(&document, result, r.Now())
	case reports.FormatJUnit:
		err = reports.WriteComparison(&document, result, text)
	default:
		document.WriteString(text)
	}
	if err != nil {
		return err
	}

	if f.file == "" {
		_, err := document.WriteTo(r.Out)
		return err
	}

	fmt.Fprint(r.Out, text)
	if err := os.WriteFile(f.file, document.Bytes(), 0o644); err != nil {
		return plugin.Failf("write report: %w", err)
	}
	fmt.Fprintf(r.Out, "\nsaved the report to %s\n", f.file)
	return nil
}
