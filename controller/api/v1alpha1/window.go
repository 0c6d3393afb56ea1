package v1alpha1

import (
	"fmt"
	"slices"
	"time"
)

// On returns the window that opens on the day of the given time, in that time's zone. It returns two
// zero times if none opens on that day. It respects daylight saving changes, and fails if From or To is
// not a time of day.
func (w *Window) On(day time.Time) (from, to time.Time, err error) {
	begin := 0
	end := 0
	for _, x := range []struct {
		text string
		into *int
	}{{w.From, &begin}, {w.To, &end}} {
		if x.text == "24:00" {
			*x.into = 24 * 60
			continue
		}
		t, err := time.Parse("15:04", x.text)
		if err != nil {
			return from, to, fmt.Errorf("%q is not a time of day such as 22:00", x.text)
		}
		*x.into = 60*t.Hour() + t.Minute()
	}

	if len(w.Days) > 0 && !slices.Contains(w.Days, Weekday(day.Weekday().String())) {
		return from, to, nil
	}
	if end <= begin {
		end += 24 * 60
	}

	at := func(minute int) time.Time {
		return time.Date(day.Year(), day.Month(), day.Day(), 0, minute, 0, 0, day.Location())
	}
	return at(begin), at(end), nil
}

// ChangeWindows are the weekly periods in which changes are allowed.
type ChangeWindows struct {
	// timeZone is the IANA time zone of the windows. Defaults to UTC.
	// +optional
	TimeZone TimeZone `json:"timeZone,omitempty"`
	// weekly lists the windows.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Weekly []Window `json:"weekly"`
}

// Next returns the occurrence of the window that is open now, or else the next one.
func (w *Window) Next(now time.Time, zone TimeZone) (from, to time.Time, err error) {
	location, err := time.LoadLocation(string(zone))
	if err != nil {
		return from, to, fmt.Errorf("unknown time zone %q: use an IANA name such as Europe/Berlin", zone)
	}

	year, month, today := now.In(location).Date()
	for day := today - 1; day <= today+7; day++ { // yesterday's window can extend into today
		from, to, err = w.On(time.Date(year, month, day, 12, 0, 0, 0, location))
		if err != nil || to.After(now) {
			return from, to, err
		}
	}
	return from, to, fmt.Errorf("%q contains no day such as Monday", w.Days)
}
