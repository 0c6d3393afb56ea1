package main

// A suite covers the code whose behavior it checks and the rig that checks it, but not everything that they link.
var (
	everything = tests(".")
	// dependencies is added to every suite of the release check.
	dependencies = code("go.mod", "go.sum")

	// The scenarios check every decision, so only they and the unit tests cover the whole product.
	product = code("agent", "bpf", "chaos", "numa", "exporter", "controller", "deploy",
		"cmd/mooring-agent", "cmd/mooring-controller", "cmd/mooringctl", "cmd/internal")

	probe      = code("bpf/internal/probe", "bpf/internal/kernel")
	statements = probe.and(code("agent/digest", "agent/sqltext", "agent/internal/statement", "agent/internal/session"))
	records    = code("agent/record", "agent/internal/recordstore", "agent/sqltext")
	plans      = code("agent/internal/plans", "agent/internal/planner", "agent/internal/indexadvice", "agent/internal/sample",
		"agent/internal/sqlshape", "agent/internal/catalog", "deploy/probes/plans")
	inspection = tests("agent/internal/inspection").and(code("agent/internal/rules", "agent/internal/catalog", "deploy/probes"))

	limits    = code("agent/cgroup", "agent/internal/writer", "agent/internal/resize")
	placement = code("agent/internal/placement", "agent/pages", "numa")
	// rollback is the code on which the end of a fault depends.
	rollback = code("agent/internal/fault", "agent/change", "agent/journal", "agent/keeper")
	faults   = rollback.and(code("chaos", "bpf", "agent/load", "agent/mapper", "agent/machine", "agent/command"))
	// kernelFacing is the code whose behavior depends on the kernel.
	kernelFacing = statements.and(limits, placement, faults, code("agent/pods", "agent/proc", "agent/resource", "agent/peek",
		"agent/internal/isolation", "agent/internal/runqueue", "agent/internal/safeopen", "agent/internal/pidfd", "cmd/mooring-agent"))
	// nodeFacing is the code whose behavior depends on the kubelet and the container runtime.
	nodeFacing = limits.and(code("agent/cri", "agent/pods", "agent/podresources", "agent/internal/kubelet", "agent/internal/placement"))

	installer = code("deploy", "cmd/mooringctl/install", "cmd/mooringctl/certs", "controller/v1alpha1", "controller/crd",
		"controller/internal/admission", "controller/internal/webhook", "controller/internal/crdcheck")
	// stored is the code that reads what an earlier release has written or sent.
	stored = code("agent/agentpb", "agent/journal", "agent/change", "agent/trend", "agent/internal/history",
		"agent/internal/recordstore", "agent/internal/policy", "controller/v1alpha1", "controller/fleet")
	drills = code("controller/internal/experiment", "controller/internal/disruption", "controller/internal/inventory",
		"controller/internal/policy", "controller/canary", "controller/report", "agent/operators", "deploy/scenarios")

	vm          = code("cmd/test/vmtest", "cmd/test/testcache", "bpf/kerneltest")
	vmBed       = vm.and(code("cmd/test/internal/bed", "cmd/test/internal/figure"))
	testBed     = code("cmd/test/internal/testbed", "cmd/test/expect", "cmd/internal/rig")
	e2eRig      = code("cmd/test/e2e")
	driverTests = tests("cmd/test/drivertest", "cmd/test/dbservers")
)

// scenarioFiles covers files of the scenarios, and the test bed on which they run.
func scenarioFiles(patterns ...string) coverage {
	covered := testBed
	for _, pattern := range patterns {
		covered = covered.and(tests("cmd/test/scenarios/" + pattern))
	}

	return covered
}
