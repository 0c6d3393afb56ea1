package chaos

import (
	"strconv"
	"strings"
)

// size reads a number of bytes, plain or with one of Ki, Mi, Gi and Ti.
func (p *params) size(name string) int64 {
	value, ok := p.values[name]
	if !ok {
		return 0
	}

	const maxSize = 1 << 50
	digits := value
	shift := 0
	for i, unit := range []string{"Ki", "Mi", "Gi", "Ti"} {
		if number, ok := strings.CutSuffix(value, unit); ok {
			digits = number
			shift = 10 * (i + 1)
		}
	}

	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil || n > maxSize>>shift {
		p.malformed(name, "a size such as 64Mi or 1048576, from 0 to 1024Ti")
		return 0
	}
	return int64(n) << shift
}

// sizeWithin parses a size between low and high. form describes the valid values in the error message.
func (p *params) sizeWithin(name string, low, high int64, form string) int64 {
	wrong := len(p.errs)
	n := p.size(name)
	if _, given := p.values[name]; given && len(p.errs) == wrong && (n < low || n > high) {
		p.malformed(name, form)
		return 0
	}
	return n
}

// cores parses a number of CPUs and returns millicores.
func (p *params) cores(name string) int64 {
	value, ok := p.values[name]
	if !ok {
		return 0
	}
	whole, fraction, point := strings.Cut(value, ".")
	n, err := strconv.ParseUint(whole+(fraction + "000")[:3], 10, 32)
	if err != nil || whole == "" || point == (fraction == "") || len(fraction) > 3 || n < 10 || n > 1024_000 {
		p.malformed(name, "a number of cores such as 2 or 0.5, from 0.01 to 1024")
		return 0
	}
	return int64(n)
}
