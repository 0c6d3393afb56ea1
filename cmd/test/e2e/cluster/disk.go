package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// diskSize is what the node's disk can hold, in bytes. The image is sparse.
const diskSize = 8 << 30

// builder makes the node's disk.
type builder struct {
	cache   *Cache
	profile node.Profile
	build   Build
	dir     string // on the file system of the cache folder
	cli     string // where the release tarball is unpacked
}

// nodePrograms are the files that the guest runs from the disk and not from its
// own tree, by their path there.
func (b *builder) nodePrograms() map[string]string {
	p := b.profile
	list := map[string]string{
		"bin/ctr": b.cache.Kube("ctr"), "bin/kubelet": rig.Kubernetes(p.Kubernetes, "kubelet"),
		"bin/crun": b.cache.nodeFile(p, "usr/bin/crun"), "bin/runc": b.cache.nodeFile(p, "usr/sbin/runc"),
	}
	for _, name := range []string{"containerd", "containerd-shim-runc-v2"} {
		list["bin/"+name] = b.cache.nodeFile(p, "usr/bin/"+name)
		if p.Containerd == "2" {
			list["bin/"+name] = b.cache.Kube(name)
		}
	}

	for _, name := range []string{"bridge", "host-local", "loopback", "macvlan"} {
		list["cni/"+name] = b.cache.Control("usr/lib/cni/" + name)
	}
	if p.Docker {
		list["bin/dockerd"] = b.cache.nodeFile(p, "usr/sbin/dockerd")
	}
	if p.Services {
		list["bin/kube-proxy"] = b.cache.operators("bin/kube-proxy")
	}
	return list
}

// make makes the disk: the database images from the cache, the images under
// test, and the node's programs. It returns the image file.
func (b *builder) make(ctx context.Context, note func(string)) (string, error) {
	stage := filepath.Join(b.dir, "disk")
	pause, err := b.writePauseImage()
	if err != nil {
		return "", err
	}

	archives, err := b.packageRelease(ctx)
	if err != nil {
		return "", err
	}

	note("release artifacts")
	if b.profile.Services {
		services, err := b.writeServiceImages()
		if err != nil {
			return "", err
		}
		archives = append(archives, services)
	}
	if err := b.storeImages(ctx, stage, append(archives, pause)...); err != nil {
		return "", err
	}

	note("images")
	for to, from := range b.nodePrograms() {
		to = filepath.Join(stage, to)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return "", fmt.Errorf("make folder of the disk: %w", err)
		}
		if err := os.Link(from, to); err != nil {
			return "", fmt.Errorf("put program on the disk: %w", err)
		}
	}

	disk := filepath.Join(b.dir, "state.raw")
	if err := b.format(ctx, stage, disk); err != nil {
		return "", err
	}

	note("disk")
	return disk, os.RemoveAll(stage)
}

// storeImages puts the database images and the archives into the runtime's store below stage.
func (b *builder) storeImages(ctx context.Context, stage string, archives ...imageArchive) error {
	if b.profile.Docker {
		return b.loadIntoDocker(ctx, archives...)
	}
	store := filepath.Join(stage, "containerd")
	if err := b.copyDatabaseStore(ctx, store); err != nil {
		return err
	}
	return b.importArchives(ctx, store, archives...)
}

// format makes an ext4 with what lies in stage on it, by the Debian tree's
// mke2fs and without mounting anything. No journal: the disk is thrown away, and
// a write that a test makes fail must not take the file system down with it.
func (b *builder) format(ctx context.Context, stage, disk string) error {
	f, err := os.Create(disk)
	if err != nil {
		return fmt.Errorf("make disk: %w", err)
	}
	if err := errors.Join(f.Truncate(diskSize), f.Close()); err != nil {
		return fmt.Errorf("make disk: %w", err)
	}
	args := append(b.cache.foreign("usr/sbin/mkfs.ext4"), "-q", "-F", "-L", "state", "-O", "^has_journal",
		"-E", "lazy_itable_init=1,root_owner=0:0", "-d", stage, disk)
	_, err = rig.Run(exec.CommandContext(ctx, args[0], args[1:]...))
	return err
}

// linkStore makes a second containerd root of the same content. The databases
// that containerd writes to are copied; all else it only adds to, so the files
// are shared.
func linkStore(from, to string) error {
	err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}

		target := filepath.Join(to, name)
		switch {
		case d.IsDir():
			return copyFolder(path, target)
		case strings.HasSuffix(name, ".db") && !strings.Contains(name, "/fs/"):
			return copyFile(path, target)
		default:
			return os.Link(path, target)
		}
	})
	if err != nil {
		return fmt.Errorf("copy image store: %w", err)
	}
	return nil
}

func copyFolder(from, to string) error {
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}

	e, err := owner(info)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	// The owner first: a change of it takes the special bits away.
	return errors.Join(os.Chown(to, e.uid, e.gid), os.Chmod(to, info.Mode()))
}

func copyFile(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o600)
}

// socketPathLimit is what fits into a sockaddr_un (unix(7)) with the final zero.
const socketPathLimit = 107

// importArchives runs a containerd of its own on this machine over the given root
// and has it import and unpack the archives: in the guest the same takes minutes.
func (b *builder) importArchives(ctx context.Context, root string, archives ...imageArchive) error {
	run, err := os.MkdirTemp(b.dir, "c")
	if err != nil {
		return fmt.Errorf("make folder for containerd: %w", err)
	}
	defer os.RemoveAll(run)
	socket := filepath.Join(run, "sock")
	if longest := socket + ".ttrpc"; len(longest) > socketPathLimit {
		return fmt.Errorf("the path of a socket would be %q, which is longer than %d bytes: set MOORING_CACHE to a shorter path", longest,
			socketPathLimit)
	}

	config := filepath.Join(run, "config.toml")
	if err := os.WriteFile(config, []byte(hostConfig(root, filepath.Join(run, "state"), socket)), 0o600); err != nil {
		return fmt.Errorf("configure containerd: %w", err)
	}

	cmd := exec.Command(b.cache.Kube("containerd"), "--config", config)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(b.cache.Kube("containerd"))+":"+os.Getenv("PATH"))
	p, err := rig.Start("containerd", filepath.Join(b.dir, "containerd.log"), cmd, nil)
	if err != nil {
		return err
	}

	err = rig.Poll(ctx, Timeout, "containerd", func(context.Context) error {
		select {
		case <-p.Done():
			return fmt.Errorf("it ended: %s", p.Tail())
		default:
		}
		c, err := net.DialTimeout("unix", socket, time.Second)
		if err != nil {
			return err
		}
		return c.Close()
	})
	for _, a := range archives {
		if err == nil {
			_, err = rig.Run(exec.CommandContext(ctx, b.cache.Kube("ctr"), "--address", socket, "--namespace", "k8s.io",
				"images", "import", "--snapshotter", "overlayfs", "--local", "--discard-unpacked-layers", "--base-name", a.name, a.file))
		}
	}
	return errors.Join(err, p.Stop(10*time.Second))
}

// hostConfig configures a containerd that only holds images.
func hostConfig(root, state, socket string) string {
	return fmt.Sprintf(`version = 3
root = %q
state = %q
disabled_plugins = [
  "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.images", "io.containerd.cri.v1.runtime", "io.containerd.nri.v1.nri",
  "io.containerd.snapshotter.v1.blockfile", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.erofs", "io.containerd.snapshotter.v1.zfs", "io.containerd.internal.v1.opt",
  "io.containerd.image-verifier.v1.bindir",
]
[grpc]
  address = %q
[ttrpc]
  address = %q
`, root, state, socket, socket+".ttrpc")
}

type ids struct{ uid, gid int }

func owner(info fs.FileInfo) (ids, error) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ids{}, fmt.Errorf("%s has no owner", info.Name())
	}
	return ids{int(st.Uid), int(st.Gid)}, nil
}
