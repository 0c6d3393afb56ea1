# Part of kernel-tests.sh: runs test binaries in parallel, through the result cache.

readonly vmtest=$PWD/bin/vmtest on_host=$PWD/cmd/test/vm/vmtest/on-host.sh logs=bin/test-logs/mode-$mode
readonly max_reruns=3
rm -rf "$logs"
mkdir -p "$logs"
touch "$logs"/{passed,reruns}

# Callers of start can override the build tags, and name further inputs of the tests, one path a line.
tags=kernel inputs=
started=0

# With PART=I/N, every Nth test runs, so that N runs of about equal length cover them all.
if [[ ! ${PART:-1/1} =~ ^([1-9][0-9]*)/([1-9][0-9]*)$ ]] || ((BASH_REMATCH[1] > BASH_REMATCH[2])); then
	echo "PART=$PART: name a part and the number of parts, such as PART=1/3" >&2
	exit 2
fi
readonly part=${BASH_REMATCH[1]} parts=${BASH_REMATCH[2]}
listed=0

# start PLACE PACKAGE TEST... runs tests in the background when a slot is free. PLACE is "host" for the
# guest's tree on the host's kernel, "engines" for the host itself, or a name that starts with "vm".
# With the PACKAGE "several", tests of any packages share one boot.
start() {
	local name chosen=()
	for name in "${@:3}"; do
		((listed++ % parts + 1 != part)) || chosen+=("$name")
	done
	((parts == 1 || ${#chosen[@]} > 0)) || return 0
	while (($(jobs -pr | wc -l) >= ${VMS:-2})); do
		wait -n || true
	done
	((++started))
	(
		trap - INT # background jobs would ignore Ctrl-C
		job "$1" "$2" "${chosen[@]}"
	) &
}

# finish waits for all jobs, and fails unless each one has reported a pass.
finish() {
	wait
	local passed
	passed=$(wc -l <"$logs/passed")
	echo "$passed of $started jobs passed, $(grep -c cached "$logs/passed") of them cached. Logs: $logs"
	((passed == started))
}

job() {
	local place=$1 package=$2 name=${2#./} since=$SECONDS result
	local log=$logs/$place-${name//\//-}.log
	shift 2
	if ! go_test "$@" && ! boot_again "$@" && ! rerun $(not_passed "$@"); then
		printf 'FAIL\t%s\t%s\t%s\n' "$place" "$package" "$(not_passed "$@" | xargs)"
		return 1
	fi
	result=$((SECONDS - since))s
	! grep -qx 'testcache: cached' "$log" || result='(cached)'
	printf 'ok  \t%s\t%s\t%s\n' "$place" "$package" "$result" | tee -a "$logs/passed"
}

# go_test fails unless every named test passes, so a name that matches no test is an error.
go_test() {
	local runner= machine run=run_package
	[[ $package != several ]] || run=run_several
	case $place in
	host) runner=$on_host ;;
	vm*) runner=$vmtest ;;
	esac
	machine=$("${runner:-$on_host}" -inputs) || exit
	if TESTCACHE_INPUTS=$machine$'\n'$inputs GOARCH=$VMTEST_ARCH "$run" "($(IFS='|' && echo "$*"))" &>"$log"; then
		[[ $# -eq 0 || -n $(not_passed "$@") ]] || return 0
	fi
	grep -vE '^(=== | *--- PASS)' "$log"
	return 1
}

# run_package and run_several run the tests whose names match an expression.
run_package() {
	go test -v -tags "$tags,${TAGS:-}" -count 1 -timeout 60m \
		-exec "'$PWD/bin/testcache' ${runner:+"'$runner'"}" -run "^$1\$" "$package"
}

run_several() {
	local binaries=bin/test-binaries/$place packages
	mapfile -t packages < <(packages_with "^func $1\\(")
	rm -rf "$binaries"
	go test -c -tags "$tags,${TAGS:-}" -ldflags '-s -w' -o "$binaries/" "${packages[@]}" || return
	TESTCACHE_INPUTS+=$'\n'$(realpath "$binaries" $(find "${packages[@]}" -maxdepth 1 -name testdata)) \
		bin/testcache "$runner" "$PWD/cmd/test/vm/vmtest/run-binaries.sh" "$binaries" "^$1\$" "${packages[@]}"
}

not_passed() {
	local name
	for name; do
		if grep -qF -- "--- FAIL: $name (" "$log" || ! grep -qF -- "--- PASS: $name (" "$log"; then
			echo "$name"
		fi
	done
}

# Rarely, the guest's kernel hangs while it boots, or never gets its serial port from QEMU. No test has started then.
boot_again() {
	grep -qE 'vmtest: (guest: no virtio port|the guest hung: it did not come up)' "$log" || return
	! grep -q '^=== RUN' "$log" || return
	echo "BOOT AGAIN $package"
	go_test "$@"
}

# begun prints those of the tests that have started.
begun() {
	local name
	for name; do
		! grep -qE "^=== RUN +$name\$" "$log" || echo "$name"
	done
}

# An emulated CPU can stall for longer than a fault's lease, so a few failed tests are rerun once.
# A panic or a kernel warning is final, and a rerun is never cached. With FLAKY=fail, the rerun only
# shows whether the failure repeats.
rerun() {
	[[ $# -gt 0 && ($place == vm || $place == vm-core*) ]] || return
	! grep -qE "^panic: |kernel reported trouble" "$log" || return
	# The tests that a stopped guest never reached have not failed.
	local failed
	failed=$(begun "$@")
	printf '%s\n' ${failed:-"$@"} >>"$logs/reruns"
	(($(wc -l <"$logs/reruns") <= max_reruns)) || return
	echo "RERUN $package: $*"
	log=$log.rerun TESTCACHE=off go_test "$@" || return
	echo "FLAKY $package: $* passed only on the rerun; the failure is in $log"
	[[ ${FLAKY:-pass} == pass ]]
}
