// Package answers is the group that answers users' questions from the data of many agents, and renders the answers.
//
// It may import the groups that coordinate, and none of them may import it. Start with New, which gives each query its
// handler. Package responder receives DiagnosticQueries, and package web/server the requests of browsers.
package answers
