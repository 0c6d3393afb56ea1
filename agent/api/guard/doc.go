// Package guard contains the rules that decide whether a database tolerates a change. The agent and the controller
// apply them to resizes, and the controller also applies the guards to experiments. The package has no state and no
// side effects: callers pass in the measurements and the time.
//
// Agents measure in steps of ten seconds or slightly more (package measure). A guard is violated when its metric
// is out of bounds in consecutive steps for the length of the guard's window.
package guard
