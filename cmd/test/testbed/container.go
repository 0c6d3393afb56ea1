package testbed

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// backoff delays every restart but the first. A real kubelet doubles it each time.
const backoff = 10 * time.Second

// container runs under runc. Every image is the Debian tree, with Mooring's programs in /usr/local/bin.
type container struct {
	// spec has the allocated resources, and status the applied ones.
	spec      corev1.Container
	status    corev1.ContainerStatus
	cgroup    cgroup
	process   *rig.Process // nil unless it runs
	starts    int32
	nextStart time.Time
	oomKills  int64 // before the last restart
}

func (c *container) id() string { return path.Base(string(c.cgroup)) }

func runc(args ...string) *exec.Cmd {
	return exec.Command(rig.Cached("control/usr/sbin/runc"), args...)
}

func (k *kubelet) startContainer(p *runningPod, c *container) error {
	c.cgroup = cgroup(fmt.Sprintf("%s/%x", p.cgroup, sha256.Sum256(fmt.Append(nil, p.UID, c.spec.Name, c.starts))))
	spec, err := k.runtimeSpec(p, c)
	if err != nil {
		return err
	}
	config, err := json.Marshal(spec)
	bundle := "/run/bundles/" + c.id()
	for _, dir := range []string{"/rootfs", "/upper", "/work"} {
		err = errors.Join(err, os.MkdirAll(bundle+dir, 0o755))
	}
	layers := fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%[2]s/work", rig.Cached("rootfs"), bundle)
	if err := cmp.Or(err, os.WriteFile(bundle+"/config.json", config, 0o600),
		unix.Mount("overlay", bundle+"/rootfs", "overlay", 0, layers),
		c.cgroup.create(), c.cgroup.setResources(c.spec.Resources)); err != nil {
		return err
	}
	// With --keep, the cgroup and its count of OOM kills outlive the process.
	run := runc("run", "--keep", "--no-new-keyring", "--bundle", bundle, c.id())

	c.process, err = rig.Start(p.Name, k.bed.logFile(p.Name), run, nil)
	if err != nil {
		return err
	}

	c.status.ContainerID = "containerd://" + c.id()
	c.status.RestartCount = c.starts
	c.status.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now()}}
	c.starts++
	return nil
}

// reap records the exit of a container, if it has exited.
func (c *container) reap() error {
	if c.process == nil || c.process.Exited() == nil {
		return nil
	}

	end := &corev1.ContainerStateTerminated{
		Reason: "Error", ExitCode: int32(c.process.Exited().ExitCode()), ContainerID: c.status.ContainerID,
		StartedAt: c.status.State.Running.StartedAt, FinishedAt: now(),
	}
	if kills := c.cgroup.oomKills(); kills > 0 {
		end.Reason = "OOMKilled"
		c.oomKills = c.oomKills + kills
	} else if end.ExitCode == 0 {
		end.Reason = "Completed"
	}

	if c.starts > 1 {
		c.nextStart = time.Now().Add(backoff)
	}

	c.process = nil
	c.status.Ready = false
	c.status.LastTerminationState = corev1.ContainerState{Terminated: end}
	c.status.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	_, err := rig.Run(runc("delete", "--force", c.id()))
	return cmp.Or(err, c.cgroup.remove())
}

// signal signals the container's first process.
func (c *container) signal(s unix.Signal) {
	if c.process != nil {
		_ = runc("kill", c.id(), unix.SignalName(s)).Run() // fails during the start; SIGKILL is repeated
	}
}

func now() metav1.Time { return metav1.Now().Rfc3339Copy() }

func (k *kubelet) runtimeSpec(p *runningPod, c *container) (*specs.Spec, error) {
	program, tag, _ := strings.Cut(path.Base(c.spec.Image), ":")
	spec := &specs.Spec{
		Version: "1.0.2", Hostname: p.Name, Root: &specs.Root{Path: "rootfs"}, Process: process(p, c.spec, program),
		Mounts: []specs.Mount{
			{Destination: "/proc", Type: "proc", Source: "proc"},
			{Destination: "/sys", Type: "sysfs", Source: "sysfs", Options: []string{"ro"}},
			{Destination: "/dev", Type: "tmpfs", Source: "tmpfs"},
			{Destination: "/dev/shm", Type: "tmpfs", Source: "shm", Options: []string{"mode=1777"}},
			bind(cmp.Or(k.bed.options.Images[tag], k.bed.Bin), "/usr/local/bin"),
		},
		Linux: &specs.Linux{
			CgroupsPath: string(c.cgroup),
			Namespaces:  []specs.LinuxNamespace{{Type: specs.MountNamespace}, {Type: specs.UTSNamespace}, {Type: specs.IPCNamespace}},
		},
	}
	if p.Spec.HostPID {
		spec.Mounts[0] = bind(k.hostPath("/proc"), "/proc")
	} else {
		spec.Linux.Namespaces = append(spec.Linux.Namespaces, specs.LinuxNamespace{Type: specs.PIDNamespace})
	}

	spec.Linux.Namespaces = append(spec.Linux.Namespaces, specs.LinuxNamespace{Type: specs.NetworkNamespace, Path: p.network.path()})
	if k.init != nil {
		spec.Linux.Namespaces = append(spec.Linux.Namespaces,
			specs.LinuxNamespace{Type: specs.CgroupNamespace, Path: fmt.Sprintf("/proc/%d/ns/cgroup", k.init.PID())})
	}
	if program == "mooring-agent" {
		spec.Process.Args = slices.Concat(spec.Process.Args, []string{"--runtime=off"}, k.bed.options.AgentFlags)
	}

	mounts, err := k.mounts(p, c)
	spec.Mounts = append(spec.Mounts, mounts...)
	return spec, err
}

// process describes a container's first process. It runs as root, with the capabilities that the pod asks for.
func process(p *runningPod, c corev1.Container, entrypoint string) *specs.Process {
	if len(c.Command) == 0 {
		c.Command = []string{entrypoint}
	}

	args := slices.Concat(c.Command, c.Args)
	env := []string{"PATH=/usr/local/bin:/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin",
		"KUBERNETES_SERVICE_HOST=" + NodeIP, fmt.Sprint("KUBERNETES_SERVICE_PORT=", apiPort)}
	fields := map[string]string{
		"metadata.name": p.Name, "metadata.namespace": p.Namespace, "spec.nodeName": p.Spec.NodeName, "status.podIP": p.network.ip,
	}
	for _, v := range c.Env {
		if v.ValueFrom != nil && v.ValueFrom.FieldRef != nil {
			v.Value = fields[v.ValueFrom.FieldRef.FieldPath]
		}
		env = append(env, v.Name+"="+v.Value)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$("+v.Name+")", v.Value)
		}
	}

	wanted := []corev1.Capability{"CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "SETGID", "SETUID"}
	if s := c.SecurityContext; s != nil && s.Capabilities != nil {
		wanted = s.Capabilities.Add
	}

	var granted []string
	for _, name := range wanted {
		// Machines that are themselves containers often lack SYS_RESOURCE.
		if has, _ := unix.PrctlRetInt(unix.PR_CAPBSET_READ, unix.CAP_SYS_RESOURCE, 0, 0, 0); has == 1 || name != "SYS_RESOURCE" {
			granted = append(granted, "CAP_"+string(name))
		}
	}

	return &specs.Process{
		Args: args, Env: env, Cwd: "/",
		Capabilities: &specs.LinuxCapabilities{Bounding: granted, Effective: granted, Permitted: granted},
	}
}
