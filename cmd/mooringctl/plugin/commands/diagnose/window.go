package diagnose

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
)

const (
	day           = 24 * time.Hour
	defaultWindow = 5 * time.Minute
)

// minWindow is the shortest window of a query.
const minWindow = 30 * time.Second

// window has the flags that select a period of the history.
type window struct {
	at    string
	since specflags.Duration
}

func (w *window) addFlags(cmd *cobra.Command, since time.Duration) {
	w.since.Duration = since
	cmd.Flags().StringVar(&w.at, "at", "",
		"end of the window: a local time such as 03:15, an RFC 3339 time, or an age such as 2h (default: now)")
	cmd.Flags().Var(&w.since, "since", "length of the window, from 30s to 14d")
}

func (w *window) apply(r *request) (err error) {
	if w.since.Duration < minWindow || w.since.Duration > 14*day {
		return plugin.Invalidf("--since %v must be from 30s to 14d", w.since)
	}
	r.spec.WindowSeconds = int32(w.since.Seconds())
	r.spec.At, err = parseAt(w.at, r.Now())
	return err
}

// parseAt returns nil for an empty text.
func parseAt(text string, now time.Time) (*metav1.Time, error) {
	if text == "" {
		return nil, nil
	}

	t, err := parseTime(text, now)
	if err != nil {
		return nil, plugin.Invalidf("invalid --at %q: %v", text, err)
	}
	if t.After(now) {
		return nil, plugin.Invalidf("--at %q is in the future: it is now %s", text, now.Format(time.RFC3339))
	}
	return &metav1.Time{Time: t}, nil
}

// parseTime reads a time or an age. A time of day means its latest occurrence.
func parseTime(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if text == "now" {
		return now, nil
	}

	var age specflags.Duration
	if age.Set(strings.TrimSuffix(text, " ago")) == nil {
		return now.Add(-age.Abs()), nil
	}

	t, ok := page.ParseTime(text, now)
	if !ok {
		return t, fmt.Errorf("use a time such as 03:15 or %s, or an age such as 2h", now.Format(time.RFC3339))
	}
	return t, nil
}
