package activeprobe

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// selectFor returns a reading with only the entries that concern a normalized statement.
func (s statistics) selectFor(text string) statistics {
	ours := sqltext.Skeleton(text)
	tables := sqltext.Tables(text)
	matches := map[string]bool{}
	s.entries = maps.Clone(s.entries)
	maps.DeleteFunc(s.entries, func(_ string, e counted) bool {
		if e.scope != ofStatement {
			return e.scope == ofTable && !slices.Contains(tables, e.name)
		}
		folded, _ := sqltext.FoldTables([]byte(e.name))
		for _, name := range slices.Compact([]string{e.name, folded}) {
			if theirs := sqltext.Skeleton(name); theirs != "" && sqltext.FitsSkeleton(ours, theirs) {
				matches[theirs] = true
				return false
			}
		}
		return true
	})
	if len(matches) > 1 {
		s.unavailable = "its text is shortened, and fits several of the server's statements"
		maps.DeleteFunc(s.entries, func(_ string, e counted) bool { return e.scope == ofStatement })
	}
	return s
}
