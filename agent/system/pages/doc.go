// Package pages moves the memory of running processes between NUMA nodes.
//
// A write to cpuset.mems migrates only mapped pages, in one step that blocks all other cgroup changes on
// the node. A Mover migrates the pages beforehand, in small batches, and verifies each page.
//
// It also covers memory that the kernel misses. One case is the shared memory of a forking server, such
// as PostgreSQL's shared_buffers, which most processes have not touched (see Shared). The kernel also
// migrates nothing if it has no record of the previous cpuset. That happens on cgroup v2 before Linux
// 5.16, and for processes that clone3 started directly in their cgroup (cpuset_attach in
// kernel/cgroup/cpuset.c).
//
// hugetlbfs pages migrate too. If the target node has no free huge pages, the kernel allocates them from
// its free memory and releases as many on the source node, so the reservation moves with the process.
// This does not work for 1 GiB pages. Without userfaultfd, huge pages that no process has mapped stay where they are.
//
// An instance is one address space: each shared segment is scanned, measured and moved once, however many processes map it.
//
// Measure and Where report how memory is distributed across NUMA nodes, without moving it. MeasureSpeed times the
// kernel's work for one page.
//
// The package never stops, traces or writes to a process, and does not migrate unmapped page cache.
// Calls may come from any goroutine. They block until done. A Mover sleeps for about half of that time.
// They require CAP_SYS_NICE for pages that are mapped more than once, CAP_SYS_ADMIN or
// CAP_CHECKPOINT_RESTORE to open another process's shared memory, and CAP_SYS_PTRACE to read its
// mappings.
package pages
