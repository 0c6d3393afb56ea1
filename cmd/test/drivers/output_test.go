//go:build drivers

package drivers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

// The types in this file decode the output that users see, and deliberately share nothing with the agent.

// count is a 64-bit number, which mooringctl prints as a string.
type count int

func (c *count) UnmarshalJSON(b []byte) error {
	n, err := strconv.Atoi(strings.Trim(string(b), `"`))
	*c = count(n)
	return err
}

// seconds is a duration, which mooringctl prints as "1.5s".
type seconds float64

func (s *seconds) UnmarshalText(b []byte) error {
	d, err := time.ParseDuration(string(b))
	*s = seconds(d.Seconds())
	return err
}

type timeSplit struct {
	CPU, RunQueue, Queued, Disk, Client, Asleep, Unattributed seconds
	DiskReadBytes                                             count
}

func (s timeSplit) byClass() map[string]float64 {
	return map[string]float64{
		"cpu": float64(s.CPU), "run_queue": float64(s.RunQueue), "disk": float64(s.Disk),
		"client": float64(s.Client), "asleep": float64(s.Asleep), "unattributed": float64(s.Unattributed),
		"queued": float64(s.Queued),
	}
}

type digest struct {
	ID, Operation, Text              string
	Since                            time.Time
	Errors, Rows, Abandoned, Batched count
	Duration                         struct {
		Count count
		Sum   seconds
	}
	TimeSplit timeSplit
}

func (d digest) calls() int       { return int(d.Duration.Count) }
func (d digest) seconds() float64 { return float64(d.Duration.Sum) }

func (d digest) String() string {
	text := d.Text
	if len(text) > 200 {
		text = text[:80] + " [...] " + text[len(text)-100:]
	}
	return fmt.Sprintf("%16s %5d calls (%d batched, %d abandoned) %d errors %d rows %.3f s  %s",
		d.ID, d.calls(), d.Batched, d.Abandoned, d.Errors, d.Rows, d.seconds(), text)
}

type instance struct {
	ID      string
	MainPID int
	Digests []digest
	Errors  []struct {
		Code  string
		Count count
	}
	Traffic *struct {
		Statements, Abandoned count
		TimeSplit             timeSplit
	}
	Open struct {
		Running []struct {
			Text string
			Age  seconds
		}
	}
}

// record is a line of the file that --records names.
type record struct {
	Instance, Kind, Digest, Statement, Code, Traceparent string
	Abandoned                                            bool

	DurationSeconds, CPUSeconds, RunQueueSeconds, DiskSeconds float64
	QueuedSeconds                                             float64
	ClientSeconds, AsleepSeconds, UnattributedSeconds         float64
}

func (a *agent) records(t require.TestingT, in instance) (all []record) {
	file, err := os.ReadFile(a.path("records.jsonl"))
	require.NoError(t, err)
	// The agent may be writing the last line.
	for line := range bytes.Lines(file[:bytes.LastIndexByte(file, '\n')+1]) {
		var r record
		require.NoError(t, json.Unmarshal(line, &r))
		if r.Instance == in.ID {
			all = append(all, r)
		}
	}
	return all
}

// report is what the agent shows about one scenario: the growth of its counters, and the new records.
type report struct {
	digests   []digest
	codes     map[string]int
	abandoned int
	records   []record
}

func newReport(before, after instance, records []record) report {
	r := report{codes: map[string]int{}, abandoned: int(after.Traffic.Abandoned - before.Traffic.Abandoned), records: records}
	for _, d := range after.Digests {
		if i := slices.IndexFunc(before.Digests, func(old digest) bool { return old.ID == d.ID }); i >= 0 {
			old := before.Digests[i]
			d.Duration.Count -= old.Duration.Count
			d.Duration.Sum -= old.Duration.Sum
			d.Errors = d.Errors - old.Errors
			d.Rows = d.Rows - old.Rows
			d.Abandoned = d.Abandoned - old.Abandoned
			d.Batched = d.Batched - old.Batched
		}

		if d.calls() > 0 || d.Rows > 0 || d.seconds() > 0 {
			r.digests = append(r.digests, d)
		}
	}

	for _, e := range after.Errors {
		r.codes[e.Code] += int(e.Count)
	}

	for _, e := range before.Errors {
		r.codes[e.Code] -= int(e.Count)
		if r.codes[e.Code] == 0 {
			delete(r.codes, e.Code)
		}
	}
	return r
}

// matching returns the digests whose text matches a pattern, ignoring case.
func (r report) matching(pattern string) []digest {
	re := regexp.MustCompile("(?i)" + pattern)
	return slices.DeleteFunc(slices.Clone(r.digests), func(d digest) bool { return !re.MatchString(d.Text) })
}

// only returns the one digest that matches a pattern.
func (r report) only(t require.TestingT, pattern string) digest {
	found := r.matching(pattern)
	require.Equal(t, 1, len(found), "digests that match %q", pattern)
	return found[0]
}

// calls returns the call counts of the matching digests in ascending order.
func (r report) calls(pattern string) (counts []int) {
	for _, d := range r.matching(pattern) {
		counts = append(counts, d.calls())
	}
	slices.Sort(counts)
	return counts
}

func (r report) recordsOf(d digest) []record {
	return slices.DeleteFunc(slices.Clone(r.records), func(rec record) bool { return rec.Digest != d.ID })
}

func (r report) String() string {
	var b strings.Builder
	for _, d := range r.digests[:min(len(r.digests), 25)] {
		fmt.Fprintln(&b, d)
	}
	fmt.Fprintf(&b, "%d digests, error codes %v, %d records\n", len(r.digests), r.codes, len(r.records))
	for _, rec := range r.records[:min(len(r.records), 6)] {
		fmt.Fprintf(&b, "%s %q %.3f s, abandoned %t, traceparent %q: %.80s\n",
			rec.Kind, rec.Code, rec.DurationSeconds, rec.Abandoned, rec.Traceparent, rec.Statement)
	}
	return b.String()
}
