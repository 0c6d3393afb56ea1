package main

import "slices"

// A variant repeats a check in another environment, or at greater length. It is due only when one of its few paths
// has changed, so it lists the code that differs there, and no shared rig.

func hostVariants() []suite {
	tidb := code("bpf/probe/headers/mysql", "bpf/probe/headers/held", "cmd/test/dbservers/tidb")
	servers := code("bpf/probe/headers/tls", "bpf/probe/tls_library.go").and(tests("bpf/probe/servers_kernel_test.go"))
	olderAPI := code("cmd/mooringctl/install", "controller/admission/celrules", "deploy/helm/mooring/templates")

	return []suite{
		{"tidb", variant, "make tidb-test", 15, withConda, tidb},
		{"plans-tidb", variant, "make plans-test RUN=OnTiDB", 5, withConda, code("agent/advisor/planner/*tidb*")},
		{"servers", variant, "make servers-test", 20, asRoot, servers},
		{"install-matrix", variant, "make install-matrix", 25, withConda, olderAPI},
		{"newest-api", variant, "make newest-api-test", 25, asRoot, code("go.mod", "cmd/test/vm/vmtest/newest-apiserver.sh")},
		{"go-install", variant, "make go-install-test", 10, nil, code("go.mod", "cmd/internal/buildinfo")},
	}
}

func vmVariants() []suite {
	withOldKernel := []need{root, oldKernel}
	watchdog := code("agent/node/keeper", "agent/node/journal")
	networkFaults := code("bpf/network")
	oldHooks := code("bpf/network/*legacy*", "agent/system/safefile", "agent/system/proc")

	return slices.Concat([]suite{
		{"vm-runner", variant, "make vmtest-test", 5, asRoot, tests("cmd/test/vm/vmtest/*.go")},
		{
			"vm-slow", variant, "make test-vm-slow", 40, asRoot,
			code("agent/system/pages", "agent/faults/reboot", "agent/database/servercache"),
		},
		{"vm-v1", variant, "make test-vm-v1 KERNEL=5.10", 15, asRoot, code("agent/system/cgroup")},
		{"vm-arm64", variant, "make test-vm ARCH=arm64 KERNEL=6.12", 30, asRoot, code("bpf/*/*arm64*")},
		{"hosts", variant, "make hosts-test", 20, asRoot, oldHooks.and(code("cmd/test/vm/hosts", "deploy/standalone"))},
		{"systemd", variant, "make systemd-test", 30, asRoot, code("agent/system/systemd", "agent/resources/writer")},
		{
			"soak-resizes", variant, "make soak SOAKFLAGS='--cycles 0'", 40, asRoot,
			code("cmd/test/vm/soak", "agent/node/journal", "agent/system/cgroup"),
		},
		{"soak-faults", variant, "make soak SOAKFLAGS='--resizes 0 --kills 0'", 40, asRoot, watchdog.and(code("cmd/test/vm/soak"))},
		{"crash-host-network", variant, "make test-crash CRASHFLAGS=--host-network", 20, asRoot, networkFaults},
		{"4.19-crash-queues", variant, oldKernelCheck + "crash-queues", 30, withOldKernel, networkFaults},
		{"4.19-crash-drops", variant, oldKernelCheck + "crash-drops", 25, withOldKernel, networkFaults},
		{"4.19-crash-others", variant, oldKernelCheck + "'crash-host crash-others'", 25, withOldKernel, oldHooks},
		{"4.19-e2e", variant, oldKernelCheck + "e2e", 20, []need{root, micromamba, oldKernel}, oldHooks},
	},
		inParts(3, suite{"crash-whole", variant, "make test-crash CRASHFLAGS='--part %s'", 90, asRoot, watchdog}),
		inParts(2, suite{"crash-v1-whole", variant, "make test-crash-v1 CRASHFLAGS='--part %s'", 65, asRoot, code("agent/node/keeper")}),
	)
}

func clusterVariants() []suite {
	runtime := code("agent/system/cri", "cmd/test/e2e/node")
	// acts runs cases that "make e2e" omits.
	acts := func(list string) string { return "make e2e E2EFLAGS='-acts " + list + "'" }

	return []suite{
		{"e2e-middle", variant, "make e2e PROFILE=middle", 40, withConda, runtime},
		{"e2e-legacy", variant, "make e2e PROFILE=legacy", 40, withConda, runtime.and(code("agent/node/kubelet"))},
		{"e2e-docker", variant, "make e2e PROFILE=docker", 40, withConda, runtime},
		{
			"e2e-runtime", variant, acts("less-memory,cri,quiet-hours,clock,stays-down"), 25, asRoot,
			code("agent/system/cri", "agent/resources/resize"),
		},
		{
			"e2e-first-plan", variant, acts("first-plan"), 15, asRoot,
			code("docs/first-plan.md", "cmd/mooringctl/login", "agent/database/grants"),
		},
		{"e2e-isolation", variant, acts("isolation"), 15, asRoot, code("agent/resources/isolation")},
		{"e2e-own-cpus", variant, acts("own-cpus -cpus 6"), 15, asRoot, code("agent/node/kubelet")},
		{"e2e-many-pins", variant, acts("many-pins"), 15, asRoot, code("agent/node/kubelet")},
		{
			"e2e-growth", variant, acts("autoscale,full-node"), 25, asRoot,
			code("controller/resources/autoscale", "controller/resources/resize"),
		},
		{"e2e-agent-writer", variant, acts("readmission,agent-writer"), 18, asRoot, code("agent/resources/writer")},
		{
			"failover-whole", variant, "make failover-test", 50, withConda,
			code("cmd/test/e2e/failover", "controller/drills/canary", "deploy/scenarios"),
		},
	}
}
