// Package web is the group that serves the web UI.
//
// It may import the groups admission, drills, resources, queries, policy, safety, cluster, report and api. Start with
// package server for routes and access. Package page renders the pages, also for the CLI.
package web
