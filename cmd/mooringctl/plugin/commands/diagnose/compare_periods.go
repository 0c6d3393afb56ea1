package diagnose

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var (
	rangeSeparator = regexp.MustCompile(`\s*(?:/|\.\.|–|\sto\s|\s-\s)\s*`)
	clockRange     = regexp.MustCompile(`^((?:\S+ )?\d?\d:\d\d(?::\d\d)?)-(\d?\d:\d\d(?::\d\d)?)$`)
	zoneSuffix     = regexp.MustCompile(` ?(?:[A-Z]{1,5}|[+-]\d\d:\d\d)$`)
	onlyClock      = regexp.MustCompile(`^\d?\d:\d\d`)
)

// periods has the flags that select what is compared.
type periods struct {
	change string
	since  specflags.Duration
	settle specflags.Duration
	before string
	after  string
}

func (p *periods) addFlags(cmd *cobra.Command) {
	p.since.Duration = time.Hour

	flags := cmd.Flags()
	flags.StringVar(&p.change, "change", "",
		"when the change started: a local time such as 02:00, an RFC 3339 time, or an age such as 20m; or a\n"+
			"recorded change: "+strings.Join(comparison.RecordedKinds(), ", ")+" (default: last)")
	flags.Var(&p.since, "since", "length of the periods before and after the change, from 1m to 7d")
	flags.Var(&p.settle, "settle",
		"time from the change to the later period (default: until 15s after its last restart, role change or resize)")
	flags.StringVar(&p.before, "before", "", "earlier period as START/END, such as 01:00/02:00, instead of a change")
	flags.StringVar(&p.after, "after", "", "later period as START/END")
}

// hasLength reports whether the user has chosen when the later period ends.
func (p *periods) hasLength() bool { return p.since.Given || p.after != "" }

func (p *periods) apply(spec *query.CompareRequest, now time.Time) error {
	if p.before != "" || p.after != "" {
		return p.applyRanges(spec.Compare, now)
	}

	switch {
	case p.since.Duration < time.Minute || p.since.Duration > 7*day:
		return plugin.Invalidf("--since %v must be from 1m to 7d", p.since)
	case p.settle.Duration < 0 || p.settle.Duration > 14*day:
		return plugin.Invalidf("--settle %v must be from 0s to 14d", p.settle)
	case p.settle.Given:
		spec.Compare.SettleSeconds = new(int32(p.settle.Seconds()))
	}
	spec.WindowSeconds = int32(p.since.Seconds())

	kind := strings.ToLower(strings.TrimSpace(p.change))
	if kind == "" || slices.Contains(comparison.RecordedKinds(), kind) {
		spec.Compare.Kind = cmp.Or(kind, comparison.AnyKind)
		return nil
	}

	at, err := parseTime(p.change, now)
	if err != nil {
		return plugin.Invalidf("invalid --change %q: %v, or one of %s", p.change, err, strings.Join(comparison.RecordedKinds(), ", "))
	}
	if at.After(now) {
		return plugin.Invalidf("--change %q is in the future: it is now %s", p.change, now.Format(time.RFC3339))
	}

	spec.Compare.Change = &metav1.Time{Time: at}
	return nil
}

func (p *periods) applyRanges(r *v1alpha1.ComparisonRequest, now time.Time) error {
	if p.before == "" || p.after == "" || p.change != "" || p.since.Given || p.settle.Given {
		return plugin.Invalidf("--before and --after need each other, and replace --change, --since and --settle")
	}

	var err error
	r.After, err = parseRange("--after", p.after, now, now)
	if err != nil {
		return err
	}

	r.Before, err = parseRange("--before", p.before, r.After.From.Add(-time.Second), now)
	if err != nil {
		return err
	}

	if r.After.From.Before(&r.Before.To) {
		return plugin.Invalidf("--before %q must end before --after %q starts", p.before, p.after)
	}
	return nil
}

// parseRange reads a start without a date as its last occurrence up to latest, and such an end as its next one.
func parseRange(flag, text string, latest, now time.Time) (*v1alpha1.TimeRange, error) {
	parts := rangeSeparator.Split(clockRange.ReplaceAllString(strings.TrimSpace(text), "$1/$2"), -1)
	if len(parts) != 2 {
		return nil, plugin.Invalidf("invalid %s %q: use START/END, such as 01:00/02:00, 2h/1h or 30m/now", flag, text)
	}

	// A zone at the end applies to both times, as in a report.
	zone := zoneSuffix.FindString(parts[1])
	if !zoneSuffix.MatchString(parts[0]) && strings.Contains(parts[0], ":") && !strings.Contains(parts[0], "T") {
		parts[0] += zone
	}

	parse := func(part string, reference time.Time) (time.Time, error) {
		if !onlyClock.MatchString(part) {
			reference = now
		}

		t, err := parseTime(part, reference.In(now.Location()))
		if err != nil {
			return t, plugin.Invalidf("invalid %s %q: for %q, %v", flag, text, part, err)
		}
		return t, nil
	}

	from, err := parse(parts[0], latest)
	if err != nil {
		return nil, err
	}

	to, err := parse(parts[1], from.In(now.Location()).AddDate(0, 0, 1))
	if err != nil {
		return nil, err
	}

	if to.Sub(from) < time.Minute || from.After(now) {
		return nil, plugin.Invalidf("%s %q must start in the past, and end at least a minute later", flag, text)
	}
	return &v1alpha1.TimeRange{From: metav1.Time{Time: from}, To: metav1.Time{Time: to}}, nil
}
