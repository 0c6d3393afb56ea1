package rules

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// series is a line of releases, with the last day on which its makers fix it. That is empty until they announce it.
type series struct {
	version []int
	end     string
}

// lifecycles has the series of each product, the oldest first. One that is missing before the last has already ended.
// The dates are those of the makers' public policies, without paid extensions.
var lifecycles = map[state.Engine][]series{
	state.PostgreSQL: {
		{[]int{11}, "2023-11-09"},
		{[]int{12}, "2024-11-21"},
		{[]int{13}, "2025-11-13"},
		{[]int{14}, "2026-11-12"},
		{[]int{15}, "2027-11-11"},
		{[]int{16}, "2028-11-09"},
		{[]int{17}, "2029-11-08"},
		{[]int{18}, "2030-11-14"},
	},
	state.MySQL: {
		{[]int{5, 7}, "2023-10-31"},
		{[]int{8, 0}, "2026-04-30"},
		{[]int{8, 4}, "2032-04-30"},
		{[]int{9, 7}, "2034-04-21"},
	},
	state.MariaDB: {
		{[]int{10, 5}, "2025-06-24"},
		{[]int{10, 6}, "2026-07-06"},
		{[]int{10, 11}, "2028-02-16"},
		{[]int{11, 4}, "2029-05-29"},
		{[]int{11, 8}, "2028-06-04"},
		{[]int{12, 3}, "2029-06-12"},
	},
	state.MongoDB: {
		{[]int{5, 0}, "2024-10-31"},
		{[]int{6, 0}, "2025-07-31"},
		{[]int{7, 0}, "2027-08-31"},
		{[]int{8, 0}, "2029-10-31"},
		{[]int{8, 3}, "2029-10-31"},
	},
	state.Redis: {
		{[]int{6, 2}, "2027-04-01"},
		{[]int{7, 0}, "2024-07-29"},
		{[]int{7, 2}, "2029-12-01"},
		{[]int{7, 4}, "2029-12-01"},
		{[]int{8, 0}, "2026-12-01"},
		{[]int{8, 2}, "2030-09-01"},
		{[]int{8, 4}, ""},
		{[]int{8, 6}, ""},
		{[]int{8, 8}, ""},
		{[]int{8, 10}, ""},
	},
	state.Valkey: {
		{[]int{7, 2}, "2029-04-16"},
		{[]int{8, 0}, "2027-09-15"},
		{[]int{8, 1}, "2030-03-31"},
		{[]int{9, 0}, "2028-10-21"},
		{[]int{9, 1}, ""},
	},
}

// isBefore reports whether a version belongs to a later series.
func (s series) isBefore(version string) bool {
	next := slices.Clone(s.version)
	next[len(next)-1]++
	return catalog.AtLeast(version, next...)
}

func supportedVersion(in *Input, r *result) {
	const upgrade = "upgrade to a supported series; if a vendor still fixes this one for you, exempt the check"
	if in.Version == "" {
		r.needs(catalog.Settings)
		r.lacks(catalog.Gap{Reason: "the server does not report its version", Remedy: "check that the policy names the right engine"})
		return
	}

	known := lifecycles[cmp.Or(in.Fork, in.Engine)]
	i := slices.IndexFunc(known, func(s series) bool { return !s.isBefore(in.Version) })
	if i < 0 {
		r.lacks(catalog.Gap{
			Reason: "version " + in.Version + " is newer than those whose end of life this release of Mooring knows",
			Remedy: "upgrade Mooring, or exempt the check",
		})
		return
	}

	r.describe(upgrade, "the server has version %s", in.Version)
	switch s := known[i]; {
	case !catalog.AtLeast(in.Version, s.version...):
		r.add("version", "", "is %s, which is past its end of life and gets no security fixes", in.Version)
	case s.end == "":
		r.describe(upgrade, "no end of life is announced for version %s", in.Version)
	case s.end < in.Now.UTC().Format(time.DateOnly):
		r.add("version", "", "is %s, which reached its end of life on %s and gets no security fixes", in.Version, s.end)
	default:
		r.describe(upgrade, "version %s is supported until %s", in.Version, s.end)
	}
}
