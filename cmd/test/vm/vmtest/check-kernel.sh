#!/bin/bash
# Runs the suites that apply to Linux 4.19 on the kernel in the folder $KERNEL, with cgroup v1. "make kernel-check"
# builds the programs and calls it. See docs/supported-environments.md.
#
#   check-kernel.sh [PART...]
#   check-kernel.sh -n [PART...]   only validates the folder and the parts
set -uo pipefail
cd "$(dirname "$0")/../../../.." || exit

readonly arch=${ARCH:-amd64} logs=bin/test-logs/kernel-check
all_parts=(jobs statements network demo crash-queues crash-drops crash-host crash-others)
guest_bin=bin/$arch
if [[ $arch == amd64 ]]; then
	guest_bin=bin
	all_parts+=(e2e) # the Kubernetes nodes exist only for amd64
fi

# These tests need neither cgroup v2 nor newer BPF helpers of their own.
readonly network_tests=(
	TestProbeNetFaults TestNamespaceFaultEffects TestNamespaceFaultsOfDNS TestNamespaceFaultRates
	TestNamespaceFaultsVaryTheDelay TestNamespaceFaultsCoverEveryInterface TestNamespaceFaultsSelectPeersAndPorts
	TestNamespaceFaultsSparePorts TestNamespaceFaultsEndIndependently TestNamespaceFaultsCombine TestNamespaceFaultLease
	TestNamespaceFaultRemoval TestNamespaceFaultDeadlinesAfterAKill TestNamespaceFaultsEndWithoutTheAgent
	TestNamespaceFaultsRespectOtherSoftware
)
readonly statement_tests=(
	TestWireConversations TestLongStatementsKeepTheirDigests TestOutcomesOfPostgres TestOutcomesOfMariaDB
	TestOutcomesOfRedis TestOutcomesOfAServerThatDropsClients TestSocketBytesAreAccountedFor
)

refuse() {
	echo "kernel-check: $1" >&2
	exit 2
}

guest() { bin/vmtest -arch "$arch" -kernel "$kernel" -cgroup 1 -memory 4G -disk 4G -timeout 59m "$@"; }

# guest_tests TAG PACKAGE TEST... fails unless each test passes, so a name that matches no test is an error.
guest_tests() {
	local tag=$1 package=$2 name output=$logs/$part.go-test
	shift 2
	VMTEST_ARCH=$arch VMTEST_KERNEL=$kernel VMTEST_CGROUP=1 VMTEST_TIMEOUT=59m GOARCH=$arch \
		go test -v -count 1 -timeout 59m -tags "$tag,${TAGS:-}" -exec "'$PWD/bin/vmtest'" \
		-run "^($(IFS='|' && echo "$*"))\$" "$package" | tee "$output" || return
	for name; do
		grep -qF -- "--- PASS: $name (" "$output" || { echo "$name did not run" && return 1; }
	done
}

crash() { guest -boots 16 -- "$guest_bin/crash" "$@" ${CRASHFLAGS:-}; }

run_part() {
	case $1 in
	jobs) guest -- "$guest_bin/hosts" -native ;;
	statements) MOORING_TEST_MODES=tracepoint guest_tests kernel ./bpf/probe "${statement_tests[@]}" ;;
	network)
		guest_tests kernel ./bpf/network "${network_tests[@]}" &&
			guest_tests kernelv1 ./bpf/network TestV1HostNetworkFaults TestV1SocketOwnersForLinux419
		;;
	demo) guest -- "$guest_bin/demo" ;;
	crash-queues) crash -alone -only net-delay,net-duplicate,net-reorder,net-bandwidth,net-impair,dns-delay ;;
	crash-drops) crash -alone -only net-partition,net-loss,net-refuse,net-reset,dns-error ;;
	crash-host) crash -host-network ;;
	crash-others) crash -alone -only file-denied,clock-skew ;;
	e2e)
		cmd/test/setup.sh profile legacy &&
			bin/e2e -profile legacy -kernel "$kernel" -timeout 59m -acts restart,metrics,resize,networks,files,reload,delay,uninstall
		;;
	esac
}

validate_only=
if [[ ${1:-} == -n ]]; then
	validate_only=1
	shift
fi
[[ ${KERNEL:-} == */* && -d $KERNEL ]] ||
	refuse "KERNEL=${KERNEL:-} is not the path of a folder: unpack the kernel's package, and run make kernel-check KERNEL=./FOLDER"
kernel=$(realpath "$KERNEL")
compgen -G "$kernel/lib/modules/*/" >/dev/null || refuse "$kernel has no lib/modules/RELEASE: unpack the kernel's packages into it"
for release in "$kernel"/lib/modules/*/; do
	release=$(basename "$release")
	[[ -e $kernel/lib/modules/$release/modules.dep ]] || refuse "the modules have no index: run depmod -b $kernel $release"
	[[ -e $kernel/boot/vmlinuz-$release ]] || refuse "$kernel/boot/vmlinuz-$release is missing: copy the kernel's image there"
done
(($#)) || set -- "${all_parts[@]}"
for part; do
	[[ " ${all_parts[*]} " == *" $part "* ]] || refuse "unknown part $part: PARTS can list ${all_parts[*]}"
done
[[ -z $validate_only ]] || exit 0

mkdir -p "$logs"
summary=() status=0
for part; do
	since=$SECONDS result=passed
	echo "== $part on Linux $release"
	run_part "$part" 2>&1 | tee "$logs/$part.log" || result=FAILED status=1
	summary+=("$part $result in $((SECONDS - since)) s")
done
printf '\n== Linux %s, with logs in %s\n' "$release" "$logs"
printf '   %s\n' "${summary[@]}"
exit "$status"
