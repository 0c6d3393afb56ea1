package monitoring

import "fmt"

// withinObjective returns the share of statements within the latency of the policy's objective, or else within SLOBound.
func withinObjective(window string) string {
	// A changed objective has new series. Those of the previous one are still in the window, but no longer current.
	current := func(selector string) string {
		return fmt.Sprintf("sum by (%s) (rate(%s%s[%s]) and %[2]s)",
			bySystem, "db_server_objective_operations_total", braces(selector), window)
	}
	return either(current(`result="met"`)+" / "+current(""), withinShare(SLOBound, operations, interactiveOnly, bySystem, window))
}

// objectiveOr returns a setting of the policy's objective, or a default, for each instance in series.
func objectiveOr(setting string, otherwise float64, series string) string {
	return fmt.Sprintf("(max by (%s) (%s) or 0 * %s + %g)", bySystem, setting, series, otherwise)
}
