package main

import "slices"

var (
	asRoot    = []need{root}
	withConda = []need{root, micromamba}
)

// commitNumber rotates the cases of a suite that is too long to run whole for every release.
const commitNumber = "$(git rev-list --count HEAD)"

// oldKernelCheck runs parts of "make kernel-check" on Linux 4.19, which the repository does not provide.
const oldKernelCheck = `make kernel-check KERNEL="$` + kernelFolderVariable + `" PARTS=`

// table lists every suite in the order in which it runs: the quickest feedback first.
func table() []suite {
	check := slices.Concat(hostSuites(), vmSuites(), clusterSuites())
	for i := range check {
		check[i].covers = check[i].covers.and(dependencies)
	}

	return slices.Concat(check, hostVariants(), vmVariants(), clusterVariants())
}

// hostSuites need no virtual machine, or one for a few tests.
func hostSuites() []suite {
	pages := tests("controller/answers/web", "controller/report").and(code("cmd/test/kit/browser", "controller/api/query"))
	extender := code("controller/resources/nodepool", "controller/resources/fit", "controller/cluster/inventory").
		and(tests("cmd/test/bench/scale", "cmd/test/bench/fit"))
	runtime := code("agent/system/cri", "agent/resources/writer", "agent/resources/placement").and(tests("cmd/test/e2e/cluster"))
	engines := statements.and(tests("bpf/probe", "agent/database/activeprobe", "agent/faults/exhaust", "agent/node/discovery",
		"agent/database/servercache", "controller/drills/canary"))
	diskWaits := probe.and(driverTests, code("agent/diagnosis", "agent/system/usage"))
	gateways := statements.and(driverTests, code("agent/database/activeprobe", "agent/node/discovery"))
	panels := code("exporter", "deploy/monitoring", "cmd/internal/metricsauth", "cmd/test/monitoring")
	distributed := drills.and(scenarioFiles("*_test.go"),
		code("agent/database/activeprobe", "agent/diagnosis", "agent/api/state", "agent/database/tikv", "controller/answers/diagnosis"))
	parsers := tests("agent/sql/sqltext", "agent/sql/sqlmatch", "agent/sql/sqlshape", "agent/statements/session", "agent/statements/record",
		"agent/database/activeprobe", "agent/system/cgroup", "agent/node/discovery", "agent/system/proc", "agent/node/journal", "bpf/probe",
		"cmd/mooringctl/importer")
	raceable := tests("agent", "controller")

	return []suite{
		{"test", release, "make test", 8, asRoot, everything},
		{"verify", release, "make verify", 3, asRoot, everything},
		{"report", release, "make report-test", 1, asRoot, pages},
		{"scheduler", release, "make scheduler-test", 1, asRoot, extender},
		{"runtime", release, "make runtime-test", 1, asRoot, runtime},
		{"install", release, "make install-test", 3, withConda, installer.and(tests("cmd/mooringctl/install"))},
		{"engines", release, "make engines-test", 5, withConda, engines},
		{"drivers", release, "make drivers-test", 2, withConda, statements.and(driverTests)},
		{"gateways", release, "make gateways-test", 2, withConda, gateways},
		{"diagnosis", release, "make diagnosis-test", 2, asRoot, diskWaits},
		{"monitoring", release, "make monitoring", 2, asRoot, panels},
		{"inspection", release, "make inspection-test", 4, withConda, inspection},
		{"records", release, "make records-test", 2, withConda, records.and(scenarioFiles("records_test.go", "records_sight_test.go"))},
		{"plans", release, "make plans-test", 4, withConda, plans.and(driverTests, scenarioFiles("plans_test.go"))},
		{"scenarios", release, "make scenarios", 30, withConda, product.and(testBed, tests("cmd/test/scenarios"))},
		{"distributed", release, "make distributed-test", 28, withConda, distributed},
		{"race", release, "make test-race", 40, []need{compiler}, raceable},
		{"fuzz", release, "make fuzz", 10, asRoot, parsers},
	}
}

func vmSuites() []suite {
	kernelTests := kernelFacing.and(vm, tests("bpf", "agent/*/*_kernel_test.go",
		"agent/*/*/*_kernel_test.go", "cmd/mooring-agent/*_kernel_test.go"))
	coreTests := rollback.and(vm, code("bpf", "agent/system/cgroup"))
	demo := kernelFacing.and(vmBed, code("cmd/test/vm/demo"))
	crash := faults.and(vmBed, code("cmd/test/vm/crash", "agent/system/cgroup"))

	return []suite{
		{"demo", release, "make demo", 4, asRoot, demo.and(code("agent/diagnosis", "cmd/mooringctl/node", "cmd/mooringctl/screen"))},
		{"kernel", release, "make test-kernel", 35, asRoot, kernelTests},
		{"core-6.1", release, "make test-core KERNEL=6.1", 7, asRoot, coreTests},
		{"core-5.10", release, "make test-core KERNEL=5.10", 8, asRoot, coreTests},
		{"core-6.12", release, "make test-core KERNEL=6.12", 7, asRoot, coreTests},
		{"demo-arm64", release, "make demo ARCH=arm64 KERNEL=6.12", 15, asRoot, demo},
		{
			"4.19-jobs", release, oldKernelCheck + "'jobs statements network demo'", 11, []need{root, oldKernel},
			demo.and(code("cmd/test/vm/hosts")),
		},
		{"crash", release, `make test-crash CRASHFLAGS="--rotate ` + commitNumber + `"`, 13, asRoot, crash},
		{
			"crash-v1", release, `make test-crash-v1 CRASHFLAGS="--only io-error,io-hang,freeze --rotate ` + commitNumber + `"`, 7,
			asRoot, crash,
		},
	}
}

// clusterSuites run a real kubelet.
func clusterSuites() []suite {
	tutorials := code("docs/getting-started.md", "docs/first-experiment.md")
	whole := nodeFacing.and(e2eRig, installer, tutorials, code("controller/resources/resize", "controller/drills/experiment",
		"agent/faults/injector", "agent/daemon/uninstall.go", "cmd/internal/dist/release"))
	oneDrill := `make failover-test E2EFLAGS="-acts $(drills=(pod-kill galera sentinel); echo ${drills[` + commitNumber + ` % 3]})"`

	return []suite{
		{"e2e", release, "make e2e", 40, asRoot, whole},
		{"upgrade", release, "make upgrade-test PROFILE=legacy", 25, []need{root, micromamba, history}, stored.and(installer, e2eRig)},
		{"failover", release, oneDrill, 20, withConda, drills.and(e2eRig)},
	}
}
