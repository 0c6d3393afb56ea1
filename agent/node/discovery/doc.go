// Package discovery finds the database instances on this node: which servers run,
// in which cgroup, with which processes, ports, data directory and network.
//
// The package is read-only. It reads /proc, the cgroup file systems, the node's network links and, with
// Kubernetes, the node's pods. It does not decide which operations an instance allows, but it reports
// whether the instance shares its cgroup (state.Cgroup.Shared).
//
// # Sources
//
// Standalone lists every listening process that runs the executable of a known engine. Kubernetes lists
// the database pods whose server is found in exactly one container, and reports the other database pods
// in Result.Unresolved. Merge combines the results of both sources.
//
// # Identifying database pods
//
// A declaration from Kubernetes.Declare has the highest priority. It must match the pod's UID, namespace
// and name. Next come the pod's annotations, and then the labels of known charts and operators. A
// recreated pod has a new UID, so only its annotations and labels apply until it is declared again.
//
// A declared pod can be found without its Pod object. Its cgroup path contains its UID, with either
// cgroup driver and any cgroup root. The kubelet's mounts contain the container name (see
// containerInMounts). An instance therefore keeps its ID before the API server responds or reports a
// container restart. If the mounts do not contain the name, the name in Seen applies, provided that the
// container is the same or is the only one with a matching server. Otherwise the pod is not listed.
//
// # Shared cgroups
//
// In a pod's database container, all processes belong to the instance, including probes, exec sessions
// and supervisors. Only a second server makes the cgroup shared. Outside Kubernetes, the instance
// consists of the server, its descendants, its ancestors in the same cgroup (an entrypoint, su,
// mysqld_safe) and exec sessions in its container. Any other process makes the cgroup shared.
//
// A server keeps its ID when another one starts or stops in its cgroup (see Identity). In a pod, the server
// that was there first remains the instance.
//
// A gateway never changes the ID, name, processes or cgroup status of a database. In a database's cgroup, it is an
// additional instance with a shared cgroup.
//
// # Cost
//
// A scan lists the processes, and reads only those that are new or whose CPU clock has advanced. It skips the known
// workers of servers. It lists the listeners of a network namespace only if a process there has run or exited, and
// reads a server's file descriptors only if those listeners have changed. A server's cgroup and its members can be
// changed from outside, so each scan reads them. It reads a server's network interfaces only if those of the host have
// changed. Once a minute, a scan reads everything.
//
// Each scan has a fixed budget of file descriptors. Declared pods go first. A known server stays listed
// until it is inspected again. Result.Unresolved reports how many processes are still waiting. The
// search for unknown listeners has its own budget, caches its results and resumes in the next scan. On a
// very large node, Result.UnknownListeners may therefore lag by several scans.
//
// # Concurrency and failure
//
// Both sources are safe for concurrent use, because a scan holds a lock. Processes that exit during a
// scan are omitted without an error. While the API server is unavailable, Kubernetes uses its cache.
// Before the first sync it lists only declared pods, or returns ErrNotSynced if there are none.
// APIServer polls in the background, and scans never wait for it.
//
// # Engines
//
// The engine table in package state lists the executables of each engine. Some engines share an
// executable, such as mysqld. A policy, an annotation or an operator's labels distinguish them.
package discovery
