// Package resources is the group that decides where instances run and how large they are: NUMA placement, resizes,
// autoscaling, admission, and isolation from neighbors.
//
// It may import the groups faults, advisor, storage, statements, diagnosis, node, database, system, sql and api. Start
// with package writer, which alone writes limits and cpusets, and then read resize or placement.
package resources
