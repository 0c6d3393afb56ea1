// Package reporting creates the reports of finished experiments and workflows, and stores them in
// ConfigMaps and in the optional archive. It creates one report at a time. Reports that could not be
// stored stay in memory for a retry.
package reporting
