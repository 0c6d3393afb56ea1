#!/bin/bash
# Runs the tests with the build tag "kernel". See CONTRIBUTING.md.
#
#   kernel-tests.sh split   all but the slowest tests, each on the host if possible, else in the VM
#   kernel-tests.sh vm      every test and every probe mode in the VM
#
# ARCH and KERNEL describe the guest, and VMS is the number of virtual machines that run in parallel.
set -euo pipefail
cd "$(dirname "$0")/../../.."
export VMTEST_ARCH=${ARCH:-amd64} VMTEST_KERNEL=${KERNEL:-6.1} VMTEST_TIMEOUT=60m
readonly vmtest=$PWD/bin/vmtest on_host=$PWD/cmd/test/vmtest/on-host.sh

# These packages need real database servers, but no particular kernel.
readonly host_packages=(./agent/active ./agent/servercache ./controller/canary)

# These tests of other packages also need no particular kernel.
readonly host_tests=(TestSessionsInMariaDB TestSessionsInPostgres TestSessionsInRedis)

# In "split", the statement tests run on the host with the tracepoint probe. The VM repeats these with the fentry
# probe: each protocol, TLS, and the tests that expect different results from the two probes.
readonly fentry_tests=(
	TestAChangeWhoseClientIsGoneIsAudited TestCallsOfServers TestMongoAnswers TestOnePortInTwoPods
	TestStatementsOfPostgres TestStatementsOfRedis TestTextInsideTLSOfMariaDB TestTheNextTimerKnowsWhatWasPrepared
	TestTheVerifierIsFarFromGivingUp TestWireConversations
)

# Stress tests, and others that are slow in emulation. They run in "vm", which "make test-release" includes.
readonly slow_tests=(
	TestADatabaseWithAFullCacheShrinksAndServes TestAFullCacheTakesWhatWasForetold TestCPUIsTakenAwayInStepsAndGivenBack
	TestHostileClientsOfARunningAgent TestTLSTextIsSampledOverItsBudget
	TestAFloodOfDistinctTexts TestHangReproducer TestRandomFaultsLeaveNothingBehind
	TestAPinOutlivesItsAgent TestPagesThatCannotMoveLeaveAnInstanceOnBothNodes
)

pattern() { (IFS='|' && printf '^(%s)$' "$*"); }

kernel_files() { grep -rlE '^//go:build kernel( \|\| kernelv1)?$' --include='*_test.go' "$@" | sort; }

# tests_in reads file names and prints the names of their tests. The other tests of the same
# packages need only Go, and "make unit" runs them.
tests_in() { xargs grep -hoE '^func (Test|Fuzz)[A-Za-z0-9_]+' | cut -c6-; }

# except copies the lines that are not among its arguments.
except() { grep -vxF -f <(printf '%s\n' "$@"); }

host_is_usable() {
	[[ -e /sys/kernel/btf/vmlinux ]] && grep -q ' - cgroup2 ' /proc/self/mountinfo && "$on_host" /bin/true 2>/dev/null
}

# The longest packages start first, so that none runs alone at the end.
mapfile -t packages < <({
	printf '%s\n' ./bpf ./agent ./cmd/mooring-agent
	kernel_files . | xargs -n1 dirname
} | awk '!seen[$0]++')

if [[ $VMTEST_ARCH == arm64 && $VMTEST_KERNEL != 6.12 ]]; then
	echo "On arm64, the kernel tests need the BPF hooks of Linux 6.12. For 6.1, run: make demo ARCH=arm64 KERNEL=6.1" >&2
	exit 2
fi

elsewhere=()
case ${1:-} in
vm) ;;
split)
	elsewhere=("${slow_tests[@]}")
	if host_is_usable; then
		echo "== kernel tests on the host: statement probes by tracepoints and system calls, database logins"
		export MOORING_TEST_MODES=tracepoint
		mapfile -t portable < <(kernel_files bpf/*_test.go "${host_packages[@]}" | grep -vE 'fault|disciplines|io_' | tests_in)
		go test -tags kernel -count 1 -p 1 -timeout 20m -exec "$on_host" \
			-run "$(pattern "${portable[@]}" "${host_tests[@]}")" ./bpf ./agent/load "${host_packages[@]}"
		elsewhere+=("${host_tests[@]}")
		# Without this tracepoint, the host has tested only the probe's fallback to system calls.
		if grep -q sock_recv_length /sys/kernel/btf/vmlinux; then
			mapfile -t host_only < <(printf '%s\n' "${portable[@]}" | except "${fentry_tests[@]}")
			elsewhere+=("${host_only[@]}")
		fi
		export MOORING_TEST_MODES=fentry
		mapfile -t packages < <(printf '%s\n' "${packages[@]}" | except "${host_packages[@]}")
	else
		echo "== this host lacks BTF, cgroup v2 or namespaces, so all kernel tests run in the virtual machine"
	fi
	;;
*)
	echo "usage: kernel-tests.sh split | vm" >&2
	exit 2
	;;
esac

echo "== kernel tests in the virtual machine, Linux $VMTEST_KERNEL on $VMTEST_ARCH"
mapfile -t tests < <(kernel_files . | tests_in)
# An emulated CPU can stall for longer than a fault's lease. Up to three failed tests are therefore
# rerun once, and the summary names them. No other step of "make test" or CI reruns anything.
go run -exec "env GOARCH=$VMTEST_ARCH" gotest.tools/gotestsum@v1.13.0 \
	--format pkgname --rerun-fails=1 --rerun-fails-max-failures=3 \
	--rerun-fails-run-root-test --jsonfile bin/kernel-tests.json --packages "${packages[*]}" -- \
	-tags kernel -p "${VMS:-2}" -count 1 -timeout 60m -run "$(pattern "${tests[@]}")" \
	-skip "$(pattern "${elsewhere[@]}")" -exec "$vmtest"

# variant runs the tests that need a machine of another shape.
variant() {
	local title=$1 setting=$2 tags=$3 pattern=$4 package=$5
	echo "== $title"
	env "$setting" GOARCH="$VMTEST_ARCH" go test -tags "$tags" -count 1 -timeout 20m -exec "$vmtest" -run "^$pattern\$" "$package"
}
variant "no BPF LSM" VMTEST_CMDLINE=lsm=lockdown,landlock,yama,apparmor kernel TestIOFaults ./bpf
if [[ $1 == vm ]]; then
	variant "a node that restarts and powers off" VMTEST_BOOTS=4 kernel,boots TestTheNodeGoesDown ./cmd/mooring-agent
	variant "two cores on each NUMA node" VMTEST_CPUS=4 kernel,cores TestCoresOfOnesOwn ./agent
	variant "one NUMA node" VMTEST_CMDLINE=numa=off kernel,cores TestCoresOfOnesOwnOnOneNode ./agent
fi
