// Package document renders the reports of experiments, workflows and inspections as self-contained HTML pages without
// scripts. The web UI shares its style sheet and its charts.
//
// It draws its own SVG, so that all text is escaped in the same way and colors follow the light or dark scheme.
// go-analyze/charts supports neither uneven time steps nor color schemes, and wcharczuk/go-chart does not escape text.
// Each also needs 6 MB for fonts.
package document
