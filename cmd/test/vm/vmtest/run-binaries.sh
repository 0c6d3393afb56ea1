#!/bin/bash
# Runs the tests of several packages in one guest, each in its package's directory as go test does.
#
#   run-binaries.sh DIRECTORY PATTERN PACKAGE...
#
# DIRECTORY holds the output of "go test -c".
binaries=$(realpath "$1") pattern=$2 status=0
for package in "${@:3}"; do
	# Cached files stay charged to the cgroup that read them first, which leaves a later server nothing to reclaim.
	echo 1 >/proc/sys/vm/drop_caches
	(cd "$package" && "$binaries/${package##*/}.test" -test.v -test.run="$pattern") || status=1
done
exit "$status"
