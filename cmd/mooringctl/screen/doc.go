// Package screen renders the output of `mooringctl top`, `explain`, `profile` and `advise`: rates
// between two samples of an agent's counters, findings, weekly usage and sizing recommendations. It also
// writes the JSON output of all commands.
//
// Text from databases and their clients, such as statements, names and error codes, passes through Clean
// before it reaches a terminal, so it cannot move the cursor. Wide characters count as two columns.
package screen
