package importer

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// meshSchedule reads a Schedule.
func (d *draft) meshSchedule(spec fields) {
	d.cron(spec.at("schedule"), spec.text("schedule"))
	if n, given := spec.integer("startingDeadlineSeconds", 10, 24*60*60); given {
		d.schedule.StartingDeadline = new(crdtypes.DurationOf(time.Duration(n) * time.Second))
	}
	if n, given := spec.integer("historyLimit", 0, 100); given {
		d.schedule.History = new(int32(n))
	}

	switch policy := spec.text("concurrencyPolicy"); policy {
	case "", "Forbid":
	case "Allow":
		d.note(spec.at("concurrencyPolicy"), "runs never overlap: each waits for the previous run to finish")
	default:
		d.reject(spec.at("concurrencyPolicy"), "%q must be Forbid or Allow", policy)
	}
	if kind := spec.text("type"); kind == "Workflow" {
		d.meshWorkflow(spec.object("workflow"))
	} else {
		d.meshEmbedded(spec, "type", kind)
	}
}

// meshScheduler reads the schedule that Chaos Mesh 1.x puts inside an experiment.
func (d *draft) meshScheduler(scheduler fields) {
	if len(scheduler.unread) > 0 {
		d.cron(scheduler.at("cron"), scheduler.text("cron"))
	}
}

// cron converts a cron expression. The result never runs more often than the original.
func (d *draft) cron(path, text string) {
	d.schedule = &v1alpha1.ChaosScheduleSpec{Suspend: d.paused}
	parts := strings.Fields(text)
	if len(parts) > 0 {
		if name, zone, _ := strings.Cut(parts[0], "="); name == "CRON_TZ" || name == "TZ" {
			d.schedule.TimeZone = zone
			parts = parts[1:]
		}
	}
	if len(parts) == 6 {
		if second, err := strconv.Atoi(parts[0]); err != nil || second != 0 {
			d.note(path, "the seconds field %q is ignored: runs start on the minute", parts[0])
		}
		parts = parts[1:]
	}

	text = strings.Join(parts, " ")
	if interval, found := strings.CutPrefix(text, "@every "); found {
		text = d.every(path, interval)
	}

	d.schedule.Schedule = cmp.Or(map[string]string{"@midnight": "@daily", "@annually": "@yearly"}[text], text)
	if d.schedule.TimeZone == "" {
		d.note(path, "times are in UTC; set spec.timeZone to use another time zone")
	}
}

// every returns the cron expression with the shortest constant interval that is not below the given one.
func (d *draft) every(path, text string) string {
	const (
		day  = 24 * time.Hour
		week = 7 * 24 * time.Hour
	)
	interval, err := time.ParseDuration(text)
	if err != nil || interval <= 0 || interval > week {
		d.reject(path, "@every %s must have a duration of at most 168h, such as @every 1h; otherwise use a cron expression", text)
		return ""
	}

	unit := time.Minute
	cycle := time.Hour
	format := "*/%d * * * *"
	if interval > 30*time.Minute {
		unit = time.Hour
		cycle = day
		format = "0 */%d * * *"
	}

	rounded := unit
	for rounded < cycle && (rounded < interval || cycle%rounded != 0) {
		rounded += unit
	}

	expression := strings.Replace(fmt.Sprintf(format, rounded/unit), "*/1 ", "* ", 1)
	if interval > day {
		rounded = week
		expression = "0 0 * * 0"
	} else if rounded == day {
		expression = "0 0 * * *"
	}

	d.note(path, "@every %s becomes %q: runs start at fixed times of day, not relative to the creation time", text, expression)
	if rounded != interval {
		d.note(path, "the interval is rounded up to %v, because cron cannot express %s", rounded, text)
	}
	return expression
}
