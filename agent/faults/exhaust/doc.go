// Package exhaust is the fault back end that exhausts a resource of one instance: CPU, memory, disk space,
// connections or its port. It can also block reads, deny opens, lock a table and send statements. Each load is a
// separate process started from the agent's binary, so the kernel releases everything when that process
// exits.
//
// # Termination
//
// The load process exits when the agent's pipe closes (the agent died), when its Lease expires (the
// agent is stuck), at its CLOCK_BOOTTIME deadline, or when the watched instance process exits. The last
// case prevents it from keeping the instance's cgroup or volume busy. It sends no signals and writes no
// file except its own oom_score_adj. A restarted agent only waits for the process, which it finds by its
// command line, and removes the empty cgroup of a memory load.
//
// The agent moves the process out of the agent's cgroups, so that it can exit even if those are frozen,
// and into the target cgroups. Only then does the load start, so its startup cost is charged to the
// agent.
//
// # CPU
//
// The process joins the instance's CPU cgroups and competes for the same limit and CPUs. On cgroup v1
// these are cpu, cpuacct and cpuset. During the load, resizing or pinning the instance is rejected on
// v1, because those cgroups contain a foreign process.
//
// On cgroup v2, the process's memory and threads are also charged to the instance, and count toward
// pids.max. It allocates all its memory before it joins, and has the highest OOM score. If the kubelet
// has set memory.oom.group (the default on v2), any OOM kill ends the whole container. The load neither
// causes nor prevents such a kill.
//
// # Memory
//
// The process runs in its own cgroup inside the pod's. It allocates memory until the pod's unreclaimable
// usage reaches the target, which evicts the database's page cache like a real shortage. It checks ten
// times a second and releases memory as the database grows. A quarter of the pod's limit (256 MiB to 1
// GiB, or everything in a small pod) is marked MADV_FREE, so that the kernel can give it to the database
// immediately. Those pages count as used, but not as part of the working set.
//
// If the database grows even faster, the OOM killer chooses the load first: it has the maximum
// oom_score_adj, no swap, and a cgroup without memory.oom.group. That kill counts among the pod's OOM
// kills. A pod whose own cgroup has memory.oom.group set or the OOM killer disabled is rejected. The
// load leaves a tenth of the node's memory free for other pods.
//
// # Disk space
//
// The process allocates blocks to an unnamed file in the data directory, without writing them, until the
// space available to non-root users such as the database reaches the target. Blocks reserved for root
// (5% on ext4 by default) stay free, and always at least 1 MiB. Space that is freed later stays free, as
// on a real full disk. The load lasts as long as the pod, so a restarted server still finds the disk
// full.
//
// Only ext4 and XFS are supported, because they are known to release the space immediately. The agent
// rejects file systems that the node or other instances need. Directories with a project quota are
// rejected too, because the load would fill the quota instead of the disk. Non-database pods that share
// the volume are not detected: a mount proves nothing, because storage drivers and exporters mount every
// volume.
//
// # Reads
//
// The process receives fanotify permission events (FAN_OPEN_PERM and FAN_ACCESS_PERM) for the instance's
// data mount. It never answers events from the instance's cgroup or its descendants, so those processes
// block, but can still be killed. Other processes, such as the agent, are allowed immediately. When the
// load exits, all blocked processes resume. Other mounts of the volume, writes to open files and mapped
// pages are not affected. A data directory on the same mount as the instance's programs is rejected.
//
// # Opens
//
// The process answers FAN_OPEN_PERM for one file, or for the instance's mounts that contain a directory. It denies
// the instance's cgroup the selected regular files, and allows everything else immediately. Reads and writes never
// wait for it. A second mount of the selected directory at another path is not affected.
//
// # Connections
//
// The process enters the instance's network namespace, because servers do not block local clients. It
// keeps the requested number of idle connections open, and replaces those that the server closes.
// Connections end with a reset, so no sockets linger.
//
// # Port
//
// The process listens on the server's port as soon as it is free. It uses the pod's network namespace,
// which outlives the container, so a restarted server cannot bind the port. Incoming connections are
// reset.
//
// # Lock and statements
//
// The process logs in with the active probe's credentials. It receives them through a pipe, never in a
// command line, environment or file, and erases them after login. A rejected login is reported to the
// probe and not retried. The statements are fixed, except for the quoted table name. The session and its
// lock end with the process. The server also closes the locking session after ten idle seconds.
//
// The process waits at most one second for a lock, because later requests queue behind it. PostgreSQL
// replicates ACCESS EXCLUSIVE locks through the WAL. That mode is therefore rejected if the server has a
// replica or replication slot, and the load ends if one appears. A replica that only reads archived WAL
// cannot be detected. Locks that would extend to other tables are also rejected: on views, and on MySQL
// and MariaDB tables with triggers.
//
// # Adding a resource
//
// Add a change.Resource, a file here with the handler's preparation and the process's work, and a case
// in each switch in handler.go and main.go.
package exhaust
