package diagnose

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/query"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// NewCommand returns the diagnose command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var at string
	var since time.Duration
	cmd := command(c, v1alpha1.QueryDiagnose, &cobra.Command{
		Use:   "diagnose [POD]",
		Short: "Show what slows a database down, with evidence and next steps",
		Long: "diagnose prints the findings and blockers of each instance, and compares gateways and data nodes. For\n" +
			"one instance, or with -o wide, it adds the top statements and what was and was not measured.\n" +
			"Agents keep about 5 hours of history.",
		Example: "  " + c.Name + " diagnose -n shop\n  " + c.Name + " diagnose -n shop orders-0 --at 03:15 --since 15m",
	}, func(ctx context.Context, r *request) (err error) {
		if since < 30*time.Second || since > 6*time.Hour {
			return plugin.Invalidf("--since %v must be from 30s to 6h", since)
		}
		r.spec.WindowSeconds = int32(since / time.Second)
		if r.spec.At, err = parseAt(at, c.Now()); err != nil {
			return err
		}
		return r.show(ctx, r.diagnosis)
	})
	cmd.Flags().StringVar(&at, "at", "",
		"end of the window: a local time such as 03:15, an RFC 3339 time, or an age such as 2h (default: now)")
	cmd.Flags().DurationVar(&since, "since", 5*time.Minute, "length of the window, from 30s to 6h")
	return cmd
}

func (r *request) diagnosis(reply *query.Reply) (sections []string) {
	view := screen.Diagnosis{
		Columns: screen.Columns(r.Out, 110), Zone: time.Local,
		Brief: len(reply.Instances) > 1 && r.Format != "wide", Past: r.spec.At != nil,
	}
	for _, l := range reply.Layers {
		sections = append(sections, view.Layers(l.Value))
	}
	for _, in := range reply.Instances {
		sections = append(sections, view.Instance(in.Name, in.Diagnosis.Value, in.Sessions.Value.GetBlocking()))
	}
	return sections
}

// parseAt returns nil for an empty text. A time of day means its latest occurrence.
func parseAt(text string, now time.Time) (*metav1.Time, error) {
	if text == "" {
		return nil, nil
	}
	if age, err := time.ParseDuration(text); err == nil {
		return &metav1.Time{Time: now.Add(-age.Abs())}, nil
	}
	for _, layout := range []string{"15:04", time.TimeOnly, "2006-01-02 15:04", time.DateTime, time.RFC3339} {
		t, err := time.ParseInLocation(layout, text, now.Location())
		switch {
		case err != nil:
			continue
		case t.Year() == 0:
			t = time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
		case t.After(now):
			return nil, plugin.Invalidf("--at %q is in the future: it is now %s", text, now.Format(time.RFC3339))
		}
		return &metav1.Time{Time: t}, nil
	}
	return nil, plugin.Invalidf("invalid --at %q: use a time such as 03:15 or %s, or an age such as 2h",
		text, now.Format(time.RFC3339))
}
