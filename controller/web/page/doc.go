// Package page renders the web UI for the controller and for kubectl mooring ui: the fleet, instances and their
// statements, nodes with their NUMA zones, experiments and report comparisons. It reads data only through a Source,
// which is responsible for authorization.
//
// The pages can be read without JavaScript. Scripts add live updates, tabs, sorting and the selection in charts. All
// text is escaped, and no external resources are loaded. Links between the pages of a Source are relative to Frame.Base.
package page
