// Package page renders the controller's web UI: the fleet, nodes with their NUMA zones, instances,
// experiments and report comparisons. All functions are pure. The caller is responsible for
// authorization.
//
// The pages work without JavaScript. If it is enabled, live.js replaces the <main> element whenever the
// server sends an update. All text is escaped, and no external resources are loaded.
package page
