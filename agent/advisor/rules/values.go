package rules

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

var (
	withUnit = regexp.MustCompile(`^(-?[0-9]+(?:\.[0-9]+)?) ?([a-z]*)$`)
	// The servers' units of size are binary, except for redisUnits.
	sizeUnits = map[string]float64{
		"": 1, "b": 1, "k": 1 << 10, "kb": 1 << 10, "kib": 1 << 10, "m": 1 << 20, "mb": 1 << 20, "mib": 1 << 20,
		"g": 1 << 30, "gb": 1 << 30, "gib": 1 << 30, "t": 1 << 40, "tb": 1 << 40, "tib": 1 << 40,
	}
	redisUnits = map[string]float64{"k": 1e3, "m": 1e6, "g": 1e9}
	timeUnits  = map[string]float64{"us": 1e-3, "ms": 1, "s": 1e3, "min": 60e3, "h": 3600e3, "d": 86400e3}
	switches   = map[string]string{"on": "1", "true": "1", "yes": "1", "off": "0", "false": "0", "no": "0"}
)

func parseIn(units map[string]float64, text string) (float64, bool) {
	m := withUnit.FindStringSubmatch(strings.ToLower(text))
	if m == nil || units[m[2]] == 0 {
		return 0, false
	}
	n, err := strconv.ParseFloat(m[1], 64)
	return n * units[m[2]], err == nil
}

func parseSize(text string) (int64, bool) {
	n, ok := parseIn(sizeUnits, text)
	return int64(min(n, math.MaxInt64/2)), ok
}

// canonical is equal for the spellings of one value, such as on and 1, or 1GB and 1024MB.
func canonical(text string) string {
	text = strings.ToLower(strings.TrimSpace(text))
	if n, ok := parseIn(sizeUnits, text); ok {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	if n, ok := parseIn(timeUnits, text); ok {
		return strconv.FormatFloat(n, 'f', -1, 64) + "ms"
	}
	if number, ok := switches[text]; ok {
		return number
	}

	words := strings.Split(strings.ReplaceAll(text, ", ", ","), ",")
	slices.Sort(words)
	return strings.Join(words, ",")
}

func hasValue(s catalog.Setting, want string) bool {
	return canonical(s.Value) == canonical(want) || s.Native != "" && s.Native == want
}

// inServerForm returns a value as the server shows it, where canonical would take its unit for a binary size.
func (in *Input) inServerForm(name, value string) string {
	if n, ok := parseIn(redisUnits, value); ok && in.Engine == state.Redis {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	if d, err := time.ParseDuration(value); err == nil && name == "tidb_gc_life_time" {
		return d.String()
	}
	return value
}

// is reports whether a setting was read, and has one of the values.
func (in *Input) is(name string, values ...string) bool {
	s, ok := in.Settings[name]
	s.Value = in.inServerForm(name, s.Value)
	return ok && slices.ContainsFunc(values, func(v string) bool { return hasValue(s, in.inServerForm(name, v)) })
}

// bytes returns 0 for a setting that is missing or not a size.
func (in *Input) bytes(name string) int64 {
	n, _ := parseSize(in.Settings[name].Value)
	return max(0, n)
}
