package main

// A suite covers the code whose behavior it checks and the rig that checks it, but not everything that they link.
var (
	everything = tests(".")
	// dependencies is added to every suite of the release check.
	dependencies = code("go.mod", "go.sum")

	// The scenarios check every decision, so only they and the unit tests cover the whole product.
	product = code("agent", "bpf", "chaos", "numa", "exporter", "controller", "deploy",
		"cmd/mooring-agent", "cmd/mooring-controller", "cmd/mooringctl", "cmd/internal")

	probe      = code("bpf/probe", "bpf/kernel")
	statements = probe.and(code("agent/statements/digest", "agent/sql/sqltext", "agent/statements/monitor", "agent/statements/session"))
	records    = code("agent/statements/record", "agent/storage/recordstore", "agent/sql/sqltext")
	plans      = code("agent/advisor/plans", "agent/advisor/planner", "agent/advisor/indexadvice", "agent/statements/sample",
		"agent/sql/sqlshape", "agent/sql/indexplan", "agent/database/catalog", "deploy/probes/plans")
	inspection = tests("agent/advisor/inspection", "agent/database/grants").
			and(code("agent/advisor/rules", "agent/database/catalog", "deploy/probes", "deploy/canary", "cmd/mooringctl/login"))

	limits    = code("agent/system/cgroup", "agent/resources/writer", "agent/resources/resize")
	placement = code("agent/resources/placement", "agent/system/pages", "numa")
	// rollback is the code on which the end of a fault depends.
	rollback = code("agent/faults/injector", "agent/api/change", "agent/node/executor", "agent/node/journal", "agent/node/keeper")
	faults   = rollback.and(code("chaos", "bpf", "agent/faults/exhaust", "agent/system/devmapper", "agent/faults/reboot",
		"agent/system/command"))
	// kernelFacing is the code whose behavior depends on the kernel.
	kernelFacing = statements.and(limits, placement, faults,
		code("agent/node/discovery", "agent/system/proc", "agent/system/usage", "agent/system/safefile",
			"agent/resources/isolation", "cmd/mooring-agent"))
	// nodeFacing is the code whose behavior depends on the kubelet and the container runtime.
	nodeFacing = limits.and(code("agent/system/cri", "agent/node/discovery", "agent/node/kubelet", "agent/resources/placement"))

	installer = code("deploy", "cmd/mooringctl/install", "controller/api/v1alpha1", "agent/api/crdtypes", "controller/api/crds",
		"controller/admission/celrules", "controller/admission/webhook")
	// stored is the code that reads what an earlier release has written or sent.
	stored = code("agent/api/agentpb", "agent/rpc",
		"agent/node/journal", "agent/api/change", "agent/api/trend", "agent/storage/history",
		"agent/diagnosis/trendbook", "agent/storage/recordstore", "agent/node/policy", "agent/node/statedisk",
		"controller/api/v1alpha1", "agent/api/crdtypes", "controller/cluster/fleet")
	drills = code("controller/drills/experiment", "controller/safety/disruption", "controller/cluster/inventory",
		"controller/policy", "controller/drills/canary", "controller/report", "agent/api/operators", "deploy/scenarios")

	vm = code("cmd/test/vm/vmtest", "cmd/test/vm/testcache", "cmd/test/kit/dbserver", "cmd/test/kit/kerneltest",
		"cmd/test/setup.sh")
	vmBed       = vm.and(code("cmd/test/vm/bed", "cmd/test/kit/lab"))
	testBed     = code("cmd/test/testbed", "cmd/test/kit/rig", "cmd/test/kit/apiserver")
	e2eRig      = code("cmd/test/e2e")
	driverTests = tests("cmd/test/drivers", "cmd/test/dbservers")
)

// scenarioFiles covers files of the scenarios, and the test bed on which they run.
func scenarioFiles(patterns ...string) coverage {
	covered := testBed
	for _, pattern := range patterns {
		covered = covered.and(tests("cmd/test/scenarios/" + pattern))
	}

	return covered
}
