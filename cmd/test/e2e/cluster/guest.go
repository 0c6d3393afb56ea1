package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// guest is the virtual machine of one node.
type guest struct {
	member  node.Member
	client  *node.Client
	machine *rig.Process
	reached bool // it has answered
}

// startNodes makes the disk, boots the guests and waits until their kubelets run.
func (c *Cluster) startNodes(ctx context.Context, note func(string)) error {
	disk, err := c.builder().make(ctx, note)
	if err != nil {
		return err
	}

	for _, m := range c.Profile.Members() {
		machine, err := c.boot(m, disk)
		if err != nil {
			return err
		}
		c.guests = append(c.guests, &guest{member: m, client: node.NewClient(m.Address()), machine: machine})
		c.Machine = c.guests[0].machine
	}

	for _, g := range c.guests {
		if err := rig.Poll(ctx, Timeout, "the network of "+g.member.Name(), func(ctx context.Context) error {
			_, err := g.client.Status(ctx)
			return err
		}); err != nil {
			return err
		}
		g.reached = true
	}

	note("guest boot")
	// Only the first node is watched: a test may disconnect the others.
	c.watching.Go(func() { c.watch(ctx) })
	for _, g := range c.guests {
		if err := rig.Poll(ctx, Timeout, "containerd and the kubelet", func(ctx context.Context) error {
			s, err := g.client.Status(ctx)
			if err == nil && !s.Up() {
				err = fmt.Errorf("%s came as far as %v", g.member.Name(), s.Steps)
			}
			return err
		}); err != nil {
			return err
		}
	}

	note("containerd and kubelet")
	return nil
}

// boot starts the virtual machine of a node. The guests share the disk image, which their writes do not reach.
func (c *Cluster) boot(m node.Member, disk string) (*rig.Process, error) {
	dir := filepath.Join(c.Dir, m.Name())
	kubelet, err := c.Control.Login("system:node:"+m.Name(), "system:nodes")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(
		os.Mkdir(dir, 0o755),
		os.Rename(kubelet, filepath.Join(dir, "kubelet.conf")),
		// A copy, because the guest caches what it reads here and a build could replace the original.
		c.copyProgram("/proc/self/exe", filepath.Join(dir, "e2e")),
		c.copyProgram(c.proxyConfig, filepath.Join(dir, "kube-proxy.conf")),
		os.WriteFile(filepath.Join(dir, "ca.crt"), c.Control.Authority.PEM, 0o644),
	); err != nil {
		return nil, fmt.Errorf("prepare the directory of %s: %w", m.Name(), err)
	}

	cmd := exec.Command(filepath.Join(c.Build.Bin, "vmtest"),
		"-kernel", c.Profile.Kernel, "-systemd", c.Profile.Debian, "-cgroup", strconv.Itoa(c.Profile.Cgroup),
		"-cpus", strconv.Itoa(c.CPUs), "-memory", c.Memory, "-disk", "2G", "-image", disk, "-tap", m.Tap(),
		"-cmdline", c.Profile.KernelParameters, "-timeout", c.Limit.String(), "-hang", hang.String(),
		"--", "./e2e", "-profile", c.Profile.Name, "node", strconv.Itoa(int(m)), dir)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "TMPDIR="+c.Dir)
	return rig.Start("the virtual machine "+m.Name(), filepath.Join(c.Dir, m.Name()+".log"), cmd, c.cancel)
}

// halt lets the guest shut down, so that vmtest checks its kernel log, and kills it if it does not. A guest that has
// already ended was reported before.
func (g *guest) halt() error {
	g.machine.Expect()
	select {
	case <-g.machine.Done():
		return nil
	default:
	}
	if !g.reached {
		return g.machine.Stop(10 * time.Second)
	}

	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	if err := g.client.Halt(ctx); err != nil {
		return errors.Join(err, g.machine.Stop(10*time.Second))
	}

	err := g.machine.Wait(ctx)
	if ctx.Err() != nil {
		return errors.Join(fmt.Errorf("the guest did not end within %v", Timeout), g.machine.Stop(10*time.Second))
	}
	if err != nil {
		return fmt.Errorf("the virtual machine: %w\n%s", err, rig.Tail(g.machine.Log, 8192))
	}
	return nil
}
