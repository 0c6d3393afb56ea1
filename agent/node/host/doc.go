// Package host gives the agent's components read access to the node: the locations of its file systems, its boot ID
// and clock, and the cgroups and processes of instances. It also writes state files.
package host
