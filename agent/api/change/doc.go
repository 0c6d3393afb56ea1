// Package change defines reversible changes to a node, which package executor applies.
// Placement, resizing and fault injection are all expressed as lists of changes.
//
// A Change is plain data that includes the original state (its pre-image). A plan can therefore be
// printed, compared, journaled and reverted by a process that has only the journal. Each Class has a
// Handler, in the package that implements the mechanism.
//
// # Adding a class of change
//
// Add a Class, a field of Change for its data, and cases in String, Target and check. Write a Handler in
// the package that implements the mechanism, and add it to the executor's table. Update SurvivesReboot
// if the change persists across a reboot.
package change
