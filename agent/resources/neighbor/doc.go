// Package neighbor decides which pods slow down a database, and how far to cap them. It reads no clock and no file, so
// tests replay it. Package isolation supplies the measurements and applies the caps.
//
// At each step, a database's wait for the CPU and the disk is divided among the pods and the host. For the CPU, the
// kernel samples who runs ahead of the database, so those pods are named. A disk must first be congested. The wait is
// then divided by current usage, which makes a pod only a suspect. Neither needs to have seen the database alone.
//
// Every cap starts as a trial. It stays, and confirms a suspicion, only if the database's requests become faster.
//
// Pods that may displace the page cache or fill the network are suspected, but never capped.
package neighbor
