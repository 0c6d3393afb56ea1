// Package page renders the web UI for the controller and for kubectl mooring ui. Both serve the table in routes.go.
// A page reads data only through a Source, which is responsible for authorization.
//
// Pages share these parts: form reads and redraws their inputs, dataTable and pageOf list rows, sqlBlock and
// commandBlock show what users copy, and folded hides what needs no action. Only a problem has a color.
//
// The pages can be read without JavaScript. Scripts add live updates, tabs, sorting, copying and the selection in
// charts. All text is escaped, and no external resources are loaded. Links between pages are relative to Frame.Base.
package page
