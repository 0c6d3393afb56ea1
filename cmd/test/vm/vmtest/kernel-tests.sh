#!/bin/bash
# Runs the tests that need a real kernel. See CONTRIBUTING.md.
#
#   kernel-tests.sh core     one boot per cgroup version, with every class of change
#   kernel-tests.sh quick    the tests that run on the host
#   kernel-tests.sh rest     the tests that core and quick omit, except the slowest, in the VM
#   kernel-tests.sh slow     the slowest tests in the VM
#   kernel-tests.sh vm       every test and every probe mode in the VM; on arm64, a selection
#   kernel-tests.sh v1       the tests for cgroup v1 in the VM
#   kernel-tests.sh engines  the tests with MySQL, MongoDB and Patroni on the host
#   kernel-tests.sh loss     the canary's count of lost commits in 20 failovers, on the host
#
# ARCH and KERNEL describe the guest, and VMS is the number of test binaries that run in parallel.
# PART=I/N runs one of N parts.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export VMTEST_ARCH=${ARCH:-amd64} VMTEST_KERNEL=${KERNEL:-6.1} VMTEST_TIMEOUT=60m
readonly mode=${1:-}
. cmd/test/vm/vmtest/jobs.sh

readonly probe=./bpf/probe

# These packages need real database servers or BPF maps, but no particular kernel.
readonly host_packages=(./controller/drills/canary ./agent/database/activeprobe ./agent/database/servercache ./bpf/kernel)

# These tests of agent/faults/exhaust also need no particular kernel.
readonly host_tests=(TestSessionsInMariaDB TestSessionsInPostgres TestSessionsInRedis)

# These tests of agent/statements/monitor need the tracepoint probe, but no particular kernel.
readonly session_tests=(Test{Audit,Blockers,IdleBlockers}OfRealSessions)

# CI runs only these tests in the VM. The real agent pins, resizes, applies each class of change, and counts
# statements with fentry. Each name must be unique in the repository.
readonly core_tests=(
	TestAgentOnARealKernel TestEveryChangeClass TestLanes TestOneProcessOfPostgresHangs TestVerifierHeadroom
	TestWireConversations TestFaultBuildsForLinux419 TestClockFaultForLinux419
)
readonly core_v1_tests=(
	TestEveryChangeClass TestV1LimitsApplyAndRevert TestV1ParentsAreRaisedFirstAndLoweredLast
	TestV1PinDoesNotStallAndIsReverted TestV1SocketOwnersForLinux419 TestOpensOfTheInstanceAreDenied
)

# In "quick", the statement tests run on the host with the tracepoint probe. "rest" repeats these with the fentry
# probe: each protocol, TLS, and the tests that expect different results from the two probes.
readonly fentry_tests=(
	TestAChangeWhoseClientIsGoneIsAudited TestCallsOfServers TestMongoAnswers TestOnePortInTwoPods
	TestStatementsOfPostgres TestStatementsOfRedis TestTextInsideTLSOfMariaDB TestPreparedStatementsSurviveHandover
	TestVerifierHeadroom TestWaitClasses TestWireConversations TestDistributedDatabases
	TestEveryErrorOfARedisPipeline TestMessagesOfOpenGauss TestNoRequestVanishes TestNeighborsCannotBlindAServer
	TestTLSInPlace TestOutcomesOfRedis TestARecordIsParsedWhenTheServerCloses TestKernelTLS
)

# This statement test loads a kernel module, so it never runs on the host.
readonly module_test=TestKernelTLS

# Stress tests, and others that are slow in emulation. They run in "slow" and "vm".
readonly slow_tests=(
	TestADatabaseWithAFullCacheShrinksAndServes TestFullCacheUsesThePredictedMemory TestCPUIsTakenAwayInStepsAndGivenBack
	TestHostileClientsOfARunningAgent TestTLSTextIsSampledOverItsBudget
	TestAFloodOfDistinctTexts TestHangReproducer TestRandomFaultsLeaveNothingBehind
	TestAPinOutlivesItsAgent TestPagesThatCannotMoveLeaveAnInstanceOnBothNodes TestPostgresOnHugePagesIsPinnedUnderLoad
)

# These tests depend on the architecture: registers, system call numbers, uprobes and the JIT compiler.
readonly arm64_probe_tests=(TestCallsOfServers TestStatementsOfRedis TestTextInsideTLSOfRedis)

readonly kernel_tag='^//go:build kernel( \|\| kernelv1)?$'

packages_with() { grep -rlE "$1" --include='*_test.go' . | xargs -n1 dirname | sort -u; }

# tests_in reads file names and prints the names of their tests.
tests_in() { xargs grep -hoE '^func (Test|Fuzz)[A-Za-z0-9_]+' | cut -c6- | except TestMain | sort; }

# kernel_tests omits the tests of a package that need only Go, because "make unit" runs them.
kernel_tests() { grep -lE "$kernel_tag" "$1"/*_test.go | tests_in; }

# except copies the lines that are not among its arguments.
except() { grep -vxF -f <(printf '%s\n' "$@") || true; }

host_is_usable() {
	[[ -e /sys/kernel/btf/vmlinux ]] && grep -q ' - cgroup2 ' /proc/self/mountinfo && "$on_host" /bin/true 2>/dev/null
}

# The packages and tests that remaining_in_vm leaves out.
excluded=()

core() {
	MOORING_TEST_MODES=fentry start vm-core several "${core_tests[@]}"
	# Debian's 6.12 has no memory controller for cgroup v1.
	[[ $VMTEST_KERNEL == 6.12 ]] || VMTEST_CGROUP=1 tags=kernelv1 start vm-core-v1 several "${core_v1_tests[@]}"
}

# Without this tracepoint, the host tests only the probe's fallback to system calls.
host_has_tracepoint() { grep -q sock_recv_length /sys/kernel/btf/vmlinux; }

quick() {
	local package
	if ! host_is_usable; then
		echo 'This host lacks BTF, cgroup v2 or namespaces. "make test-kernel" runs its share of the tests in the virtual machine.'
		return
	fi
	MOORING_TEST_MODES=tracepoint start host "$probe" $(kernel_tests "$probe" | except "$module_test")
	for package in "${host_packages[@]}"; do
		start host "$package" $(kernel_tests "$package")
	done
	start host ./agent/faults/exhaust "${host_tests[@]}"
	if host_has_tracepoint; then
		MOORING_TEST_MODES=tracepoint start host ./agent/statements/monitor "${session_tests[@]}"
	fi
}

# exclude_quick leaves out what core and quick run on this host.
exclude_quick() {
	host_is_usable || return 0
	export MOORING_TEST_MODES=fentry
	excluded+=("${core_tests[@]}" "${host_packages[@]}" "${host_tests[@]}")
	if host_has_tracepoint; then
		excluded+=($(kernel_tests "$probe" | except "${fentry_tests[@]}") "${session_tests[@]}")
	fi
}

# other_machines runs the tests that need reboots or another topology.
other_machines() {
	VMTEST_BOOTS=4 tags=kernel,boots start vm-reboots ./cmd/mooring-agent TestTheNodeGoesDown
	VMTEST_CPUS=4 tags=kernel,cores start vm-four-cpus ./agent/daemon TestExclusiveCores
	VMTEST_CMDLINE=numa=off tags=kernel,cores start vm-no-numa ./agent/daemon TestExclusiveCoresOnOneNode
}

remaining_in_vm() {
	# The longest packages start first, so that none runs alone at the end.
	local package names longest=("$probe" ./bpf/network ./bpf/iofault ./agent/daemon ./cmd/mooring-agent)
	for package in "${longest[@]}" $(packages_with "$kernel_tag" | except "${longest[@]}" "${excluded[@]}"); do
		names=$(kernel_tests "$package" | except "${excluded[@]}")
		[[ -z $names ]] || start vm "$package" $names
	done
	VMTEST_CMDLINE=lsm=lockdown,landlock,yama,apparmor start vm-no-bpf-lsm ./bpf/iofault TestIOFaults
}

case $mode/$VMTEST_ARCH in
core/amd64) core ;;
quick/amd64) quick ;;
rest/amd64)
	exclude_quick
	excluded+=("${slow_tests[@]}")
	remaining_in_vm
	;;
slow/amd64)
	for package in $(packages_with "^func ($(IFS='|' && echo "${slow_tests[*]}"))\\("); do
		# One of the slow tests starts the CLI.
		inputs=$PWD/bin/mooringctl start vm "$package" $(kernel_tests "$package" | grep -xF -f <(printf '%s\n' "${slow_tests[@]}"))
	done
	other_machines
	;;
vm/amd64)
	inputs=$PWD/bin/mooringctl remaining_in_vm
	other_machines
	;;
vm/arm64)
	if [[ $VMTEST_KERNEL != 6.12 ]]; then
		echo "On arm64, the kernel tests need the BPF hooks of Linux 6.12. For 6.1, run: make demo ARCH=arm64 KERNEL=6.1" >&2
		exit 2
	fi
	inputs=$PWD/bin/arm64/vmtest
	start vm "$probe" "${arm64_probe_tests[@]}"
	start vm ./bpf/clockfault TestClockFaultOnRedis
	start vm ./bpf/iofault TestIOFaults
	start vm ./bpf/iolatency TestFsyncBySystemCalls
	start vm ./bpf/network TestNamespaceFaultEffects
	for package in ./agent/system/pages ./agent/system/cgroup ./numa; do
		start vm "$package" $(kernel_tests "$package")
	done
	;;
v1/amd64)
	for package in $(packages_with '^//go:build kernelv1'); do
		VMTEST_CGROUP=1 tags=kernelv1 start vm-cgroup-v1 "$package" $(ls "$package"/*_test.go | tests_in | grep ^TestV1)
	done
	;;
engines/amd64)
	tags=kernel,engines
	inputs=$(printf '%s\n' "${CACHE:?run make engines-test}"/servers/{mysql,mongodb}-*)
	for package in $(packages_with '^//go:build .*engines'); do
		MOORING_TEST_MODES=tracepoint start engines "$package" $(grep -l '^//go:build .*engines' "$package"/*_test.go | tests_in)
	done
	ON_HOST_TREE=servers/patroni tags=kernel,patroni inputs= start host ./controller/drills/canary $(ls controller/drills/canary/patroni_* | tests_in)
	;;
loss/amd64) tags=kernel,release start host ./controller/drills/canary TestLossInTwentyFailovers ;;
*)
	echo "usage: kernel-tests.sh core | quick | rest | slow | vm | v1 | engines | loss" >&2
	exit 2
	;;
esac
finish
