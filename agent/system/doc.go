// Package system is the group that wraps Linux and the node's services: cgroups, /proc, memory pages, the container
// runtime, systemd, the device mapper and network listeners. It knows nothing about databases' statements.
//
// It may import the groups sql and api. Start with package cgroup or proc.
package system
