// Package cgroup reads and writes the cgroup control files of database instances. It reads limits and
// usage, plans changes to limits, cpusets and the freezer as lists of file writes, and verifies each
// write.
//
// It supports cgroup v1 and v2. New detects which version has the cpu and memory controllers, and Group
// hides the difference.
//
// # What it never does
//
// The package never creates or removes an instance's cgroup, and never moves a process. It never writes
// cgroup.subtree_control, which would affect all sibling cgroups. Files writes only the files listed in
// control.go. The caller decides whether to lower a limit, with the help of CheckMemory. The only cgroup
// that the package creates is the temporary "mooring.probe", for capability probes.
//
// # Reading, planning, writing
//
// Group.Stat reads limits and usage. The methods in throttle.go return the files whose limits a
// fault lowers. Group.PlanResize, PlanPin and PlanFreeze return ordered changes without writing
// anything. Files applies one change at a time. It opens the directory, checks the inode recorded in the
// change and then opens the file, so it never writes to a recreated cgroup with the same name.
//
// Control files are opened write-only, without O_CREAT or O_TRUNC, using raw system calls. The os
// package would set O_NONBLOCK because the files are pollable. With that flag, recent kernels set a
// memory limit without reclaiming memory (memory_max_write in mm/memcontrol.c).
//
// # Concurrency
//
// FS and Group are immutable and may be shared. Limits keeps files open until it is closed. Files is
// stateless, but two changes to one file must not run concurrently. The executor ensures this.
//
// # Failure
//
// A kernel error is reported with the file, the value and the meaning of the errno. A removed cgroup
// results in ErrGone, except that Revert treats it as success.
//
// # Adding a control file
//
// Add the file to controlOf in control.go, with functions that validate and compare its values. Put the
// planning code in a file named after the feature.
package cgroup
