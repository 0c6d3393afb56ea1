package chaos

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// params parses the parameters of one fault and collects the errors, so that the user sees all of them
// together. A method's result is meaningless if it has recorded an error.
type params struct {
	// explicit has the values without the defaults.
	explicit map[string]string
	kind     string
	values   map[string]string
	errs     []error
}

// newParams fills in defaults and finds unknown and missing parameters.
func newParams(k Kind, given map[string]string) *params {
	p := &params{kind: k.Name, values: map[string]string{}, explicit: given}
	var known []string
	for _, d := range k.Params {
		known = append(known, d.Name)
		value, ok := given[d.Name]
		switch {
		case !utf8.ValidString(value):
			// The journal is JSON, which would replace the invalid bytes.
			p.errs = append(p.errs, fmt.Errorf("parameter %q of %s is %q: expected UTF-8 text", d.Name, k.Name, value))
		case ok:
			p.values[d.Name] = value
		case d.Required:
			p.errs = append(p.errs,
				fmt.Errorf("%s requires the parameter %q (%s), for example %s=%s", k.Name, d.Name, d.Help, d.Name, d.Example))
		default:
			p.values[d.Name] = d.Default
		}
	}

	for _, name := range slices.Sorted(maps.Keys(given)) {
		switch {
		case slices.Contains(known, name):
		case len(known) == 0:
			p.errs = append(p.errs, fmt.Errorf("unknown parameter %q: %s has no parameters", name, k.Name))
		default:
			p.errs = append(p.errs, fmt.Errorf("unknown parameter %q: %s accepts %s", name, k.Name, strings.Join(known, ", ")))
		}
	}
	return p
}

// none is the value that disables an optional parameter.
const none = "none"

// asItIs is the value that keeps an existing setting.
const asItIs = "as-it-is"

// given reports whether a parameter has a value other than "none".
func (p *params) given(name string) bool { return p.values[name] != none }

// malformed records an error for an invalid value. form describes the valid values.
func (p *params) malformed(name, form string) {
	p.errs = append(p.errs, fmt.Errorf("parameter %q of %s is %q: expected %s", name, p.kind, p.values[name], form))
}

// duration reads a duration from low to high.
func (p *params) duration(name string, low, high time.Duration) time.Duration {
	value, ok := p.values[name]
	if !ok {
		return 0 // newParams has reported the missing value
	}
	d, err := time.ParseDuration(value)
	if err != nil || d < low || d > high {
		p.malformed(name, fmt.Sprintf("a duration such as 100ms, from %v to %v", low, high))
		return 0
	}
	return d
}

// decimals is the maximum number of decimal places in a percentage, which gives a resolution of 1 ppm.
const decimals = 4

// percent reads a percentage above 0 and up to 100 as parts per million.
func (p *params) percent(name string) uint32 {
	value, ok := p.values[name]
	if !ok {
		return 0
	}
	ppm, ok := parseFixedPoint(value, decimals)
	if !ok || ppm == 0 || ppm > 1_000_000 {
		p.malformed(name, "a percentage such as 10 or 0.5, from 0.0001 to 100")
		return 0
	}
	return uint32(ppm)
}

// parseFixedPoint parses a decimal number and returns it multiplied by 10^decimals.
func parseFixedPoint(value string, decimals int) (int64, bool) {
	whole, fraction, _ := strings.Cut(value, ".")
	digits := whole + fraction + strings.Repeat("0", max(0, decimals-len(fraction)))
	n, err := strconv.ParseUint(digits, 10, 32)
	return int64(n), err == nil && whole != "" && len(fraction) <= decimals && !strings.HasSuffix(value, ".")
}

// thousandths parses a number such as 0.5. The result and the bounds are in thousandths.
func (p *params) thousandths(name string, low, high int64) int64 {
	value, ok := p.values[name]
	if !ok {
		return 0
	}
	n, ok := parseFixedPoint(value, 3)
	if !ok || n < low || n > high {
		p.malformed(name, fmt.Sprintf("a number such as 2 or 0.5, from %g to %g", float64(low)/1000, float64(high)/1000))
		return 0
	}
	return n
}

// integer reads a whole number from low to high.
func (p *params) integer(name string, low, high int64) int64 {
	value, ok := p.values[name]
	if !ok {
		return 0
	}
	n, err := strconv.ParseUint(value, 10, 62)
	if err != nil || int64(n) < low || int64(n) > high {
		p.malformed(name, fmt.Sprintf("a whole number from %d to %d", low, high))
		return 0
	}
	return int64(n)
}

// rate parses an integer between low and high. It returns 0 for "none".
func (p *params) rate(name string, low, high int64) int64 {
	if !p.given(name) {
		return 0
	}
	return p.integer(name, low, high)
}

// choice parses a value that must be one of words.
func (p *params) choice(name string, words ...string) string {
	value, ok := p.values[name]
	if ok && !slices.Contains(words, value) {
		p.malformed(name, "one of "+strings.Join(words, ", "))
	}
	return value
}
