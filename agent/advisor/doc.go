// Package advisor is the group that turns what a login reads from a server into execution plans, index advice and
// audits.
//
// It may import the groups storage, statements, diagnosis, node, database, system, sql and api. Start with package
// plans or inspection, which schedule the work. The advice and the rules are pure functions of the catalog.
package advisor
