package plans

import (
	"fmt"
	"slices"
	"strings"
)

// maxNamed limits the tenants or schemas that a message lists.
const maxNamed = 8

// label names the tenant.
func (use *tenantUse) label() string {
	text := fmt.Sprintf("database %q", use.database)
	switch {
	case use.result != nil && use.result.Schema != "":
		return fmt.Sprintf("schema %q of %s", use.result.Schema, text)
	case use.result == nil && use.user != "":
		return fmt.Sprintf("%s as user %q", text, use.user)
	}
	return text
}

func listOf(names []string) string {
	if len(names) <= maxNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
}

// differences describes the tenants that have another plan than the shown one, or lack an index. needsIndex is true for
// the latter.
func differences(uses []tenantUse, shown *tenantUse) (notes []string, needsIndex bool) {
	described := []string{shown.label()}
	for _, use := range uses {
		if use.result == nil || slices.Contains(described, use.label()) {
			continue
		}
		described = append(described, use.label())

		if use.result.Plan.GetFingerprint() != shown.result.Plan.GetFingerprint() {
			notes = append(notes, fmt.Sprintf("in %s, it has another plan: %s", use.label(), use.result.Plan.Summary(shown.result.Plan)))
		}
		for _, a := range use.result.Advice {
			needsIndex = true
			notes = append(notes, fmt.Sprintf("in %s, an index on %s (%s) would help: index-plan has its DDL",
				use.label(), a.Table.Table, strings.Join(keyNames(a.Keys), ", ")))
		}
	}
	return notes, needsIndex
}

// gapsElsewhere says why the tenants other than the shown one can lack an index that is not advised.
func (e *entry) gapsElsewhere(shown *tenantUse) (gaps []string) {
	examined, rest := e.examinedTenants()
	examined[0].gap = strings.Join(e.result.Gaps, "; ")
	shownGap := strings.Join(shown.result.Gaps, "; ")
	for _, use := range examined {
		switch {
		case use.result == nil && use.planned.IsZero():
			gaps = append(gaps, fmt.Sprintf("it has not been planned in %s yet", use.label()))
		case use.gap != "" && use.gap != shownGap:
			gaps = append(gaps, fmt.Sprintf("in %s, %s", use.label(), use.gap))
		}
	}

	var names []string
	for _, use := range rest {
		names = append(names, use.label())
	}
	if e.crowded {
		names = append(names, "others")
	}
	if len(names) > 0 {
		gaps = append(gaps, fmt.Sprintf("it can run in more databases or schemas than the %d that are examined, "+
			"which can need the same indexes: %s", len(examined), listOf(names)))
	}

	schemas := unexaminedSchemas(examined)
	if len(schemas) > 0 {
		gaps = append(gaps, "it is not planned for the tables of the same names in other schemas: "+listOf(schemas))
	}
	return gaps
}

// unexaminedSchemas returns those that a session could select with its search path, and that no plan is for.
func unexaminedSchemas(examined []tenantUse) (names []string) {
	planned := slices.DeleteFunc(slices.Clone(examined), func(use tenantUse) bool { return use.result == nil })
	for _, use := range planned {
		for _, schema := range use.result.OtherSchemas {
			isPlanned := func(other tenantUse) bool { return other.database == use.database && other.result.Schema == schema }
			if !slices.ContainsFunc(planned, isPlanned) {
				names = append(names, use.database+"."+schema)
			}
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// leadingTenant returns the position of the tenant whose plan comes first: the one that spends the most time, unless its
// plan is like that of the first.
func leadingTenant(examined []tenantUse) (leader int) {
	shares := sharesOf(examined)
	for i, use := range examined {
		if use.result != nil && shares[i] > shares[leader] {
			leader = i
		}
	}

	result := examined[leader].result
	isSummary := len(result.Tables) == 0 && len(result.Advice) == 0
	if isSummary || result.Plan.GetFingerprint() == examined[0].result.Plan.GetFingerprint() {
		return 0
	}
	return leader
}
