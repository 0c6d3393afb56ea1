package progress

import (
	"fmt"
	"io"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// Reporter prints one line for each change in the status of a resource.
type Reporter struct {
	out io.Writer
	// now provides the timestamp of each line. If it is nil, lines have no timestamp.
	now      func() time.Time
	lastLine map[string]string
	// elsewhere is text that the command prints in its error or table, and reference points the reader to it.
	elsewhere, reference string
	// printed are the messages printed so far.
	printed []string
}

// NewReporter returns a Reporter that writes to out. If now is nil, lines have no timestamp.
func NewReporter(out io.Writer, now func() time.Time) *Reporter {
	return &Reporter{out: out, now: now, lastLine: map[string]string{}}
}

// print prints text, unless it repeats the last line with the same key.
func (r *Reporter) print(about, text string) {
	text = screen.OneLine(text)
	if text == "" || r.lastLine[about] == text {
		return
	}
	r.lastLine[about] = text
	if r.now != nil {
		text = r.now().Local().Format("15:04:05.000") + "  " + text
	}
	fmt.Fprintln(r.out, text)
}

// Conditions prints the conditions that have changed.
func (r *Reporter) Conditions(all []metav1.Condition) {
	for _, c := range all {
		if c.Status == metav1.ConditionUnknown && c.Message == "" {
			continue
		}
		r.printMessage("condition "+c.Type, fmt.Sprintf("%s %s %s", c.Type, strings.ToLower(string(c.Status)), c.Reason), c.Message)
	}
}

// WithBar returns a progress bar, with a client and a reporter that print above it on a terminal.
func WithBar(c *plugin.Client) (*plugin.Client, *Reporter, *screen.Bar) {
	r := NewReporter(c.Out, c.Now)
	bar := screen.NewBar(c.Out)
	r.out = bar
	if bar.Terminal() {
		above := *c
		above.ErrOut = bar
		c = &above
	}
	return c, r, bar
}

// ShowProgress updates the bar. Without a terminal, it prints a line every 10 percent.
func (r *Reporter) ShowProgress(bar *screen.Bar, p screen.Progress) {
	bar.Show(p)
	if tenth := fmt.Sprint(p.Percent / 10); !bar.Terminal() && p.Percent > 0 && r.lastLine["tenth"] != tenth {
		r.lastLine["tenth"] = tenth
		r.print("progress", p.String())
	}
}
