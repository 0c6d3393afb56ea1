// Package explain diagnoses an instance from its history. The result is a page of findings, most severe
// first, each with evidence and a next step. The page also lists which metrics were checked and which
// were unavailable.
//
// The diagnosis is a pure function of a trendbook.History and the current time. It has four parts, in internal:
//
//   - period finds what is usual, the time that the usual statements have lost, and the harm of a loss.
//   - symptom has the detectors. Each says what its symptom costs, and which resources it holds.
//   - ledger charges each loss to the holders, and follows them to the causes.
//   - wording writes the titles, evidence and advice.
//
// To add a symptom, write its detector and its wording, and add a row to the catalog. No other symptom needs to
// know of it. The thresholds and their reasons are in internal/threshold.
package explain
