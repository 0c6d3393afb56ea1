package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// cache is the folder setup.sh fills. Each tree in it has a file .stamp once it
// is whole; a tree without one is treated as not there.
type cache struct {
	dir string
	// arch is set for the subfolder that holds the trees of a guest other than amd64.
	arch architecture
}

// of returns the part of the cache that holds QEMU, the Debian tree and the kernels of a guest.
func (c cache) of(a architecture) cache {
	if a == amd64 {
		return c
	}
	return cache{dir: filepath.Join(c.dir, string(a)), arch: a}
}

func (c cache) missing(what, argument string) error {
	return &missingError{what, c.dir, strings.TrimSpace(argument + " " + string(c.arch))}
}

// missingError names what setup.sh has to fetch first.
type missingError struct{ what, dir, argument string }

func (e *missingError) Error() string {
	return fmt.Sprintf("%s is not in %s: run \"cmd/test/setup.sh %s\"", e.what, e.dir, e.argument)
}

// hold takes the lock that keeps setup.sh from replacing a tree until the file
// returned is closed. It blocks while a tree is being replaced, which takes
// no longer than a rename.
func (c cache) hold() (*os.File, error) {
	f, err := os.Open(filepath.Join(c.dir, "use.lock"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, c.missing("the virtual machine", "vm")
	}
	if err != nil {
		return nil, fmt.Errorf("open cache lock: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", f.Name(), err)
	}
	return f, nil
}

func whole(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, ".stamp"))
	return err == nil
}

// rootfs returns the folder of the guest's Debian tree.
func (c cache) rootfs() (string, error) {
	dir := filepath.Join(c.dir, "rootfs")
	if !whole(dir) {
		return "", c.missing("the guest's Debian tree", "vm")
	}
	return dir, nil
}

// node returns the folder of the tree with systemd of a Debian release.
func (c cache) node(suite string) (string, error) {
	dir := filepath.Join(c.dir, "nodes", suite)
	if !whole(dir) {
		return "", &missingError{"the node tree of " + suite, c.dir, "node " + suite}
	}
	return dir, nil
}

// qemu returns the folder of the unpacked QEMU.
func (c cache) qemu() (string, error) {
	dir := filepath.Join(c.dir, "qemu")
	if !whole(dir) {
		return "", c.missing("QEMU", "vm")
	}
	return dir, nil
}

// kernel is one unpacked kernel.
type kernel struct{ release, image, modules string }

// kernel finds a kernel by version, by release, or, if name has a slash, by folder.
func (c cache) kernel(name string) (kernel, error) {
	dir := name
	if !strings.Contains(name, "/") {
		dir = filepath.Join(c.dir, "kernels", name)
		if !whole(dir) {
			return kernel{}, c.missing(fmt.Sprintf("kernel %q", name), "kernel "+name)
		}
	}
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return kernel{}, fmt.Errorf("find kernel %q: %w", name, err)
	}

	dir, err = filepath.Abs(dir)
	if err != nil {
		return kernel{}, fmt.Errorf("find kernel %q: %w", name, err)
	}

	releases, err := filepath.Glob(filepath.Join(dir, "lib/modules/*/modules.dep"))
	if err != nil || len(releases) != 1 {
		return kernel{}, fmt.Errorf("kernel folder %s: want one lib/modules/RELEASE/modules.dep, found %d", dir, len(releases))
	}
	k := kernel{modules: filepath.Dir(releases[0])}
	k.release = filepath.Base(k.modules)
	k.image = filepath.Join(dir, "boot", "vmlinuz-"+k.release)
	if _, err := os.Stat(k.image); err != nil {
		return kernel{}, fmt.Errorf("kernel folder %s: %w", dir, err)
	}
	decompressed := filepath.Join(dir, "boot", "vmlinux")
	if _, err := os.Stat(decompressed); err == nil {
		k.image = decompressed
	}
	return k, nil
}

// parts are the files and trees of the cache that make up one machine.
type parts struct {
	qemu, rootfs string
	// tools is a Debian tree whose programs run on the host.
	tools  string
	kernel kernel
}

func (c cache) parts(o options) (p parts, err error) {
	guest := c.of(o.arch)

	p.qemu, err = guest.qemu()
	if err != nil {
		return p, err
	}

	p.tools, err = c.rootfs()
	if err != nil {
		return p, err
	}

	p.kernel, err = guest.kernel(o.kernel)
	if err != nil {
		return p, err
	}

	if o.systemd != "" {
		p.rootfs, err = c.node(o.systemd)
	} else {
		p.rootfs, err = guest.rootfs()
	}
	return p, err
}

// printInputs lists the parts of the machine for command testcache.
func printInputs(w io.Writer, o options) error {
	p, err := cache{dir: o.cache}.parts(o)
	if err != nil {
		return err
	}
	paths := slices.Compact([]string{p.qemu, p.tools, p.rootfs, p.kernel.image, p.kernel.modules})
	_, err = fmt.Fprintln(w, strings.Join(paths, "\n"))
	return err
}

// foreign returns the command that runs a program of an unpacked Debian tree
// with that tree's own loader and libraries, so that nothing of this
// machine's is needed and nothing has to be installed.
func foreign(tree, program string) []string {
	const triplet = "x86_64-linux-gnu"
	libraries := filepath.Join(tree, "lib", triplet) + ":" + filepath.Join(tree, "usr/lib", triplet)
	return []string{
		// The loader in lib64 is an absolute symbolic link, which resolves to the host's.
		filepath.Join(tree, "lib", triplet, "ld-linux-x86-64.so.2"),
		"--library-path", libraries, filepath.Join(tree, program),
	}
}
