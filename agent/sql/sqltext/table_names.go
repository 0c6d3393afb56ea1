package sqltext

import "slices"

// Tables returns the names that UsesOf finds in a normalized SQL text of any engine, without their schemas.
func Tables(normalized string) []string {
	var names []string
	for use := range UsesOf(PostgreSQL, normalized).All() {
		if use.Name != everyTable && !slices.Contains(names, use.Name) {
			names = append(names, use.Name)
		}
	}

	return names
}
