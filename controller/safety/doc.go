// Package safety is the group that decides whether a disruption may start or continue, and who may request it.
//
// It may import the groups cluster, report and api. Start with disruption.Gate.
package safety
