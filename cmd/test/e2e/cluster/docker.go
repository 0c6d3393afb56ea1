package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// dockerStoreScript runs the script $3 against the Docker of the node tree $1, with the directory $2 at /mnt.
// That daemon only stores images: it sees no socket of this machine, and cannot change its sysctls.
const dockerStoreScript = `
mount --bind -o ro "$1" "$1"
mount --bind "$2" "$1/mnt"
for dir in run tmp opt etc/docker sys; do mount -t tmpfs none "$1/$dir"; done
mkdir -p "$1/sys/fs/cgroup"
mount --rbind /sys/fs/cgroup "$1/sys/fs/cgroup"
mount -t proc proc "$1/proc"
mount --bind -o ro "$1/proc/sys" "$1/proc/sys"
cd "$1"
pivot_root . media
umount --lazy /media
dockerd --data-root=/mnt/disk/lib/docker --storage-driver=overlay2 --bridge=none --iptables=false --ip-forward=false &
until docker version >/dev/null 2>&1; do kill -0 $!; sleep 0.2; done
eval "$3"
kill $!
wait
rm -r /mnt/disk/lib/docker/containerd`

// loadIntoDocker fills Docker's image store on the node's disk. In the guest, that would take minutes.
func (b *builder) loadIntoDocker(ctx context.Context, archives ...imageArchive) error {
	databases, err := b.databaseLayout(ctx)
	if err != nil {
		return err
	}

	var script string
	for _, a := range append(archives, imageArchive{databases, Registry}) {
		script += a.dockerLoad("/mnt"+strings.TrimPrefix(a.file, b.dir), b.build) + "\n"
	}

	cmd := exec.CommandContext(ctx, "sh", "-ec", dockerStoreScript, "sh", b.cache.nodeFile(b.profile, ""), b.dir, script)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS}
	_, err = rig.Run(cmd)
	return errors.Join(err, os.Remove(databases))
}

// dockerLoad returns the commands that load the archive from file. The names in a release have no registry.
func (a imageArchive) dockerLoad(file string, b Build) string {
	load := "docker load --quiet --input " + file
	if a.name == Registry {
		return load
	}
	return fmt.Sprintf("%s\ndocker tag %s:%s %s:%[3]s", load, filepath.Base(a.name), b.Version.Tag(), a.name)
}
