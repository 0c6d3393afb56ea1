// Package importer converts Chaos Mesh and ChaosBlade experiments to Mooring resources. It does not contact a
// cluster.
//
// # Rules
//
// An experiment is rejected if it has an unknown field, or if the result would affect pods, connections, files
// or operations that the original does not. Options.AllowWider turns the second case into a warning, but never
// drops a selector of instances. Every other difference is a warning. Fields that have no effect, such as a
// correlation of 0, are ignored. Every result passes the validation of package manifest.
//
// # Structure
//
// A draft is one experiment during conversion. It reads its input through fields, which tracks the fields that
// were never read. Faults are named by kind and parameters, as in package chaos, which validates the values.
//
// # Adding a fault
//
// For Chaos Mesh, add a case to the function for its kind. For ChaosBlade, add an entry to bladeFaults. Then add
// a file to testdata and run the tests with -update.
package importer
