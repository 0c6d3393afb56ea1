package page

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	durationTerm = regexp.MustCompile(`^(\d*\.?\d+)[\pZ\s]*(\pL+)[\pZ\s]*`)

	durationUnits = map[string]time.Duration{
		"ns": time.Nanosecond,
		"us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond,
		"ms": time.Millisecond,
		"s":  time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
		"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
		"d": day, "day": day, "days": day,
		"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	}
)

// parseDuration reads a sum of terms such as "100 ms", "2 min 5 s", "1h30m" or "7d".
func parseDuration(text string) (time.Duration, bool) {
	if text == "0" {
		return 0, true
	}

	var sum float64
	for rest := strings.ToLower(text); rest != ""; {
		term := durationTerm.FindStringSubmatch(rest)
		if term == nil || durationUnits[term[2]] == 0 {
			return 0, false
		}

		value, err := strconv.ParseFloat(term[1], 64)
		if err != nil {
			return 0, false
		}
		sum += value * float64(durationUnits[term[2]])
		rest = rest[len(term[0]):]
	}

	if sum >= math.MaxInt64 {
		return 0, false
	}
	return time.Duration(math.Round(sum)), true
}

var (
	// dateLayouts have no commas. The last one is for a time of day alone.
	dateLayouts  = []string{"2006-01-02T", "2006-01-02 ", "Jan 2 2006 ", "Jan 2 ", ""}
	clockLayouts = []string{"15:04:05", "15:04"}
	zoneLayouts  = []string{"", "Z07:00", " Z07:00", " MST"}
)

// ParseTime reads a time with or without its date, year, seconds and zone. It takes what is missing from latest.
func ParseTime(text string, latest time.Time) (time.Time, bool) {
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, ",", " ")), " ")
	t, err := time.ParseInLocation(time.DateOnly, text, latest.Location())
	if err == nil {
		return t, true
	}

	for _, date := range dateLayouts {
		for _, clock := range clockLayouts {
			for _, zone := range zoneLayouts {
				t, ok := parseLayout(date, clock+zone, text, latest)
				if ok {
					return t, true
				}
			}
		}
	}
	return time.Time{}, false
}

func parseLayout(date, clock, text string, latest time.Time) (time.Time, bool) {
	// What is missing is added to the text, because the offset of a zone depends on the date.
	var added string
	var candidates []time.Time
	switch {
	case date == "":
		added = time.DateOnly
		candidates = []time.Time{latest.AddDate(0, 0, 1), latest, latest.AddDate(0, 0, -1), latest.AddDate(0, 0, -2)}
	case !strings.Contains(date, "2006"):
		added = "2006"
		latest = latest.AddDate(0, 1, 0)
		candidates = []time.Time{latest, latest.AddDate(-1, 0, 0)}
	default:
		candidates = []time.Time{latest}
	}

	for _, candidate := range candidates {
		t, err := time.ParseInLocation(added+"|"+date+clock, candidate.Format(added)+"|"+text, latest.Location())
		// For an abbreviation that it does not know, package time assumes no offset.
		unknownZone := strings.HasSuffix(clock, "MST") && t.Location() != time.UTC && t.Location() != latest.Location()
		if err == nil && !unknownZone && (added == "" || !t.After(latest)) {
			return t, true
		}
	}
	return time.Time{}, false
}
