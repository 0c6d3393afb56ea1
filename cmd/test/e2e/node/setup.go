package node

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"

	"golang.org/x/sys/unix"
)

//go:embed files
var files embed.FS

func (g *guest) network(ctx context.Context) error {
	name := g.member.Name()
	ip := g.member.IP()
	if err := unix.Sethostname([]byte(name)); err != nil {
		return fmt.Errorf("set hostname: %w", err)
	}
	if err := writeAll(map[string]string{
		"/proc/sys/net/ipv4/ip_forward": "1",
		// The node has two interfaces on one link. Each answers only for its own address.
		"/proc/sys/net/ipv4/conf/all/arp_ignore":   "1",
		"/proc/sys/net/ipv4/conf/all/arp_announce": "2",
		"/etc/hostname": name + "\n",
		"/etc/hosts":    "127.0.0.1 localhost\n" + ip + " " + name + "\n",
		// Without these names, nft lists protocols as numbers, and kube-proxy deletes its own rules as stale.
		"/etc/protocols": "tcp 6 TCP\nudp 17 UDP\n",
		// Empty: a look-up is to fail at once instead of waiting for nobody.
		"/etc/resolv.conf": "",
	}); err != nil {
		return err
	}

	if err := sh(ctx,
		"modprobe -a veth bridge dm-mod",
		"ip addr add "+ip+"/24 dev eth0",
		"ip link set eth0 up",
		"ip route add default via "+Gateway,
	); err != nil || g.member != 1 {
		return err
	}

	return sh(ctx,
		// A macvlan interface cannot reach its parent, so the kubelet's probes need a sibling.
		"ip link add macvlan0 link eth0 type macvlan mode bridge",
		"ip addr add "+MacvlanIP+"/24 dev macvlan0",
		"ip link set macvlan0 up",
	)
}

// mounts puts what grows on the disk, under the names every node has.
func (g *guest) mounts(context.Context) error {
	for _, m := range []struct{ from, to string }{
		// First all of it: whoever keeps something there is to have it on a disk.
		{"lib", "/var/lib"}, {"containerd", "/var/lib/containerd"}, {"kubelet", "/var/lib/kubelet"},
		{"pods", "/var/log/pods"}, {"log", logDir},
	} {
		from := filepath.Join(StateDir, m.from)
		if err := errors.Join(os.MkdirAll(from, 0o755), os.MkdirAll(m.to, 0o755)); err != nil {
			return fmt.Errorf("make mount point: %w", err)
		}
		// A peer of the disk's own mount would repeat every later mount below StateDir.
		if err := errors.Join(
			unix.Mount(from, m.to, "", unix.MS_BIND, ""),
			unix.Mount("", m.to, "", unix.MS_PRIVATE, ""),
			unix.Mount("", m.to, "", unix.MS_SHARED, ""),
		); err != nil {
			return fmt.Errorf("mount %s on %s: %w", from, m.to, err)
		}
	}
	return nil
}

// volumes turns the scratch disk of vmtest into a volume group, with one XFS volume for each pod that needs one.
func (g *guest) volumes(ctx context.Context) error {
	if len(g.profile.Volumes) == 0 {
		return nil
	}
	if err := sh(ctx, "umount /scratch", "vgcreate --yes --force data /dev/vda"); err != nil {
		return err
	}

	for _, pod := range g.profile.Volumes {
		device := "/dev/data/" + pod
		dir := VolumeDir(pod)
		if err := sh(ctx,
			"lvcreate --yes --size 512M --name "+pod+" data",
			"mkfs.xfs -q -K -m bigtime=0,inobtcount=0 "+device, // Linux 4.19 cannot mount these features
			"mount --mkdir "+device+" "+dir, "chmod 777 "+dir,
		); err != nil {
			return err
		}
	}
	return nil
}

// configuration renders the node's configuration files and returns them by their path.
func configuration(p Profile, m Member) (map[string]string, error) {
	templates, err := template.ParseFS(files, "files/*")
	if err != nil {
		return nil, fmt.Errorf("parse configuration: %w", err)
	}

	containerd := "containerd-1.toml"
	if p.Containerd == "2" {
		containerd = "containerd-2.toml"
	}

	values := struct {
		Profile
		Member Member
	}{p, m}
	rendered := map[string]string{}
	for to, from := range map[string]string{
		"/etc/containerd/config.toml":              containerd,
		"/etc/containerd/containerd-shim-runc-v2":  "shim.sh",
		"/etc/kubernetes/kubelet.yaml":             "kubelet.yaml",
		"/etc/cni/net.d/10-bridge.conflist":        "bridge.conflist",
		"/etc/cni/macvlan/10-macvlan.conflist":     "macvlan.conflist",
		"/etc/cni/multi-homed/10-bridge.conflist":  "bridge.conflist",
		"/etc/cni/multi-homed/20-macvlan.conflist": "macvlan-second.conflist",
		"/etc/systemd/system/containerd.service":   "containerd.service",
		"/etc/systemd/system/docker.service":       "docker.service",
		"/etc/systemd/system/kubelet.service":      "kubelet.service",
		"/etc/systemd/system/kube-proxy.service":   "kube-proxy.service",
		"/etc/systemd/system/warm.slice":           "warm.slice",
	} {
		var text strings.Builder
		if err := templates.ExecuteTemplate(&text, from, values); err != nil {
			return nil, fmt.Errorf("render %s: %w", to, err)
		}
		rendered[to] = text.String()
	}
	return rendered, nil
}

// systemWeight is about the CPU weight of kubepods.slice, by cgroup version.
var systemWeight = map[int]int{1: 200, 2: 100}

func (g *guest) configure(ctx context.Context) error {
	content, err := configuration(g.profile, g.member)
	if err != nil {
		return err
	}

	for _, name := range []string{"ca.crt", "kubelet.conf", "kube-proxy.conf"} {
		b, err := os.ReadFile(filepath.Join(g.credentials, name))
		if err != nil {
			return fmt.Errorf("read credentials: %w", err)
		}
		content["/etc/kubernetes/"+name] = string(b)
	}
	if err := writeAll(content); err != nil {
		return err
	}

	// On a saturated node, containerd needs as much CPU as all pods together, or it misses its own timeouts.
	return sh(ctx, "systemctl daemon-reload", "systemctl start warm.slice",
		"systemctl set-property --runtime system.slice CPUWeight="+strconv.Itoa(systemWeight[g.profile.Cgroup]))
}

// sh runs command lines of plain words, and stops at the first failure.
func sh(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		f := strings.Fields(line)
		if out, err := exec.CommandContext(ctx, f[0], f[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, strings.TrimSpace(string(out)))
		}
	}
	return nil
}

func writeAll(content map[string]string) error {
	for name, text := range content {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return fmt.Errorf("make folder: %w", err)
		}
		mode := os.FileMode(0o644)
		if strings.HasPrefix(text, "#!") {
			mode = 0o755
		}
		if err := os.WriteFile(name, []byte(text), mode); err != nil {
			return fmt.Errorf("configure: %w", err)
		}
	}
	return nil
}
