package chaos

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// maxHang is below PostgreSQL's two-minute spinlock timeout. If the suspended process held a
	// spinlock for that long, the server would restart (s_lock.c).
	maxHang = time.Minute
	// maxTitle is the maximum length of the process parameter. maxTitles is the maximum number of
	// processes that an error message lists.
	maxTitle  = 128
	maxTitles = 16
)

// titleText matches printable text without leading or trailing spaces.
var titleText = regexp.MustCompile(`^[!-~]([ -~]*[!-~])?$`)

// TitledProcess is one process of an instance.
type TitledProcess struct {
	PID     int
	Started uint64 // in clock ticks after boot
	// Title is the process title, such as "postgres: checkpointer", or the name of the executable.
	Title string
}

func processHang() Kind {
	return Kind{
		Name:        "process-hang",
		Help:        "Suspends one process of the instance. The other processes continue to run.",
		Family:      Process,
		Symptom:     UnreadRequests,
		Needs:       "process-kill",
		Ending:      Guarded,
		MaxDuration: maxHang,
		Params: []Param{
			{Name: "process", Help: "process title as shown by ps, or a unique part of it", Required: true, Example: "checkpointer"},
		},
		plan: planProcessHang,
	}
}

func planProcessHang(p *params) build {
	text, given := p.values["process"]
	if given && (len(text) > maxTitle || !titleText.MatchString(text)) {
		p.malformed("process", fmt.Sprintf("up to %d printable characters", maxTitle))
	}

	return func(t Target, _ time.Duration) ([]change.Change, error) {
		one, err := t.process(text)
		if err != nil {
			return nil, err
		}
		return []change.Change{
			{Class: change.Process, Process: &change.ProcessStop{PID: one.PID, Started: one.Started, Title: one.Title}},
		}, nil
	}
}

// process returns the only process whose title equals or contains text.
func (t Target) process(text string) (TitledProcess, error) {
	var all []TitledProcess
	if t.Processes != nil {
		all = t.Processes()
	}
	if len(all) < 2 {
		return TitledProcess{}, fmt.Errorf("instance %q has only its main process: use freeze to suspend the whole instance", t.Instance.ID)
	}

	named := func(is func(title string) bool) []TitledProcess {
		return slices.DeleteFunc(slices.Clone(all), func(p TitledProcess) bool { return !is(p.Title) })
	}
	found := named(func(title string) bool { return title == text })
	if len(found) == 0 {
		found = named(func(title string) bool { return strings.Contains(title, text) })
	}

	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return TitledProcess{}, fmt.Errorf("no process of instance %q matches %q: its processes are %s", t.Instance.ID, text, titles(all))
	}

	return TitledProcess{}, fmt.Errorf("%d processes of instance %q match %q: specify one of %s", len(found), t.Instance.ID, text,
		titles(found))
}

// titles lists processes for an error.
func titles(all []TitledProcess) string {
	var out []string
	for _, p := range all {
		out = append(out, fmt.Sprintf("%q", p.Title))
	}
	slices.Sort(out)
	out = slices.Compact(out)
	if more := len(out) - maxTitles; more > 0 {
		out = append(out[:maxTitles], fmt.Sprintf("%d more", more))
	}
	return strings.Join(out, ", ")
}
