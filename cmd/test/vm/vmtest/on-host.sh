#!/bin/bash
# Runs a program in the guest's Debian tree, but on this machine's kernel, which is about 15 times
# faster than an emulated one. Made for the -exec flag of go test, like vmtest. Needs root.
#
# The program gets its own mount, network and IPC namespaces, and everything it writes is discarded.
# It shares the host's processes and cgroups, so use it only for tests that inject no fault.
# ON_HOST_TREE selects another tree in the cache directory.
set -euo pipefail
tree=${ON_HOST_TREE:-rootfs}

if [[ ${1:-} != --inside ]]; then
	cache="${MOORING_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/mooring}"
	if [[ ${1:-} == -inputs ]]; then # for command testcache
		printf '%s\n' "$cache/$tree" /proc/version /proc/cmdline /sys/kernel/btf/vmlinux
		exit
	fi
	# The lock keeps setup.sh from replacing the tree.
	exec flock --shared --no-fork "$cache/use.lock" unshare --mount --net --ipc "$0" --inside "$cache" "$@"
fi
cache=$2 program=$(realpath "$3")
shift 3

# The new mounts hide this directory only within the namespace.
stage=$cache/qemu root=$cache/qemu/root
mount -t tmpfs stage "$stage"
mkdir "$root" "$stage"/{upper,work}
mount -t overlay -o "lowerdir=$cache/$tree,upperdir=$stage/upper,workdir=$stage/work" overlay "$root"
for dir in proc sys dev; do
	mount --rbind "/$dir" "$root/$dir"
done
mount -t tmpfs shm "$root/dev/shm"
mount -t tmpfs tmp "$root/tmp"
mountpoint -q "$root/sys/kernel/tracing" || mount -t tracefs tracefs "$root/sys/kernel/tracing"
printf '127.0.0.1 localhost\n::1 localhost\n' >"$root/etc/hosts"

mkdir -p "$root$PWD"
mount --bind -o ro "$PWD" "$root$PWD"
cp "$program" "$root/usr/local/bin/"

mapfile -t settings < <(env | grep -E '^(MOORING_TEST_|GODEBUG=|GOTRACEBACK=)')
exec env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 "${settings[@]}" \
	chroot "$root" sh -c 'ip link set lo up && cd "$0" && exec "$@"' "$PWD" "${program##*/}" "$@"
