package main

// elsewhere has the kinds that the crash suite cannot try: why, and the test in which an agent
// dies with a fault of that sort, or whoever else makes it.
var elsewhere = map[string]struct{ why, dir, test string }{
	"start-denied":   {"needs a pod", "bpf/iofault", "TestIOFaults"},
	"memory-load":    {"needs a pod with a memory limit", "agent/faults/exhaust", "TestAKilledAgentLeavesNothing"},
	"port-occupied":  {"needs a pod", "agent/faults/exhaust", "TestAKilledAgentLeavesThePort"},
	"service-stop":   {"needs systemd, which starts the service again itself", "agent/system/systemd", "TestSystemdStartsTheServiceAgain"},
	"process-kill":   {"completes immediately and needs no rollback", "agent/faults/injector", "TestAnInterruptedSignalIsNotSentAgain"},
	"container-kill": {"completes immediately and needs no rollback", "agent/faults/injector", "TestAnInterruptedSignalIsNotSentAgain"},
	"pod-kill": {
		"needs a cluster, and ends immediately", "controller/daemon/integration", "TestAPodIsDeletedOnceWhateverBecomesOfTheController",
	},
	"node-isolate":   {"needs a controller, and is net-partition for each database, which is here", "chaos", "TestPlan"},
	"node-restart":   {"needs a controller, and is what befalls the others here", "cmd/mooring-agent", "TestTheNodeGoesDown"},
	"node-power-off": {"needs a controller, and a clock that switches the machine on again", "cmd/mooring-agent", "TestTheNodeGoesDown"},
}
