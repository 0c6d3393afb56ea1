// Package fakenode builds a fake node for the tests of the agent and its components: directory trees that stand in for
// procfs, sysfs and the cgroup hierarchy, a container runtime, and fakes of the components' dependencies.
// For kernel tests, it also counts the memory of real processes.
package fakenode
