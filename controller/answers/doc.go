// Package queries is the group that answers users' questions from the data of many agents.
//
// It may import the groups policy, safety, cluster, report and api. Start with package responder, which receives each
// DiagnosticQuery.
package queries
