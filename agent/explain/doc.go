// Package explain diagnoses an instance from its history. The result is a page of findings, most severe
// first, each with evidence and a next step. The page also lists which metrics were checked and which
// were unavailable.
//
// The diagnosis is a pure function of a trend.History and the current time. A finding covers a run of
// consecutive points that meet one condition. Its start can be earlier than the requested window.
//
// The baseline of an instance is the lower quartile of its own history, so a problem is detected even if
// it covers three quarters of that history. The time split ranks the causes: the wait class that added
// the most time per call comes first (split.go). The thresholds and their reasons are in limits.go.
package explain
