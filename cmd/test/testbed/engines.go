package testbed

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"sync"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// software is a directory of the cache, and the step of setup.sh that fills it.
type software struct{ cached, step string }

// dir is its path for pods and clients.
func (w software) dir() string { return "/opt/" + path.Base(w.cached) }

// resolveOwnName starts the script of a server that looks up its host name, because there is no DNS.
const resolveOwnName = `POD_IP=$(hostname -I | cut -d' ' -f1); echo $POD_IP $HOSTNAME >>/etc/hosts; : >/etc/resolv.conf; `

// sharing guards the directories that concurrent cases share.
var sharing sync.Mutex

// withSoftware makes programs that the Debian tree lacks available to a pod and to clients.
func (b *Bed) withSoftware(s Spec, all ...software) Spec {
	b.T.Helper()
	for _, w := range all {
		require.DirExists(b.T, rig.Cached(w.cached), "run cmd/test/setup.sh %s", w.step)
		s = b.withDirectory(s, w.dir(), func(target string) error {
			return unix.Mount(rig.Cached(w.cached), target, "", unix.MS_BIND, "")
		})
	}
	return s
}

// MountWorkloads gives clients Python and Node.js in /opt/drivers, and libraries for applications in /opt/workloads.
func (b *Bed) MountWorkloads() {
	b.T.Helper()
	b.withSoftware(Spec{}, software{"drivers", "workloads"}, software{"workloads", "workloads"})
}

// withDirectory gives a pod and the clients a directory. On first use, it calls fill for each of the two.
func (b *Bed) withDirectory(s Spec, dir string, fill func(target string) error) Spec {
	b.T.Helper()
	sharing.Lock()
	defer sharing.Unlock()
	source := "/run" + dir
	for _, target := range []string{source, b.Tree + dir} {
		if _, err := os.Stat(target); err != nil {
			b.check(os.MkdirAll(target, 0o755))
			b.check(fill(target))
		}
	}
	return s.withHostPath(source, dir)
}

func (s Spec) withHostPath(source, dir string) Spec {
	return s.withEdit(func(p *corev1.Pod) {
		volume := corev1.Volume{Name: fmt.Sprint("shared-", len(p.Spec.Volumes))}
		volume.HostPath = &corev1.HostPathVolumeSource{Path: source}
		p.Spec.Volumes = append(p.Spec.Volumes, volume)
		c := &p.Spec.Containers[0]
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: volume.Name, MountPath: dir})
	})
}

// withEdit adds a change that runs before the existing ones, so that the scenario's own Edit runs last.
func (s Spec) withEdit(edit func(*corev1.Pod)) Spec {
	next := s.Edit
	s.Edit = func(p *corev1.Pod) {
		edit(p)
		if next != nil {
			next(p)
		}
	}
	return s
}

// managed sets the container name and the labels of an operator. The scenario's own labels take precedence.
func (s Spec) managed(container string, operator labels.Set) Spec {
	s.Labels = labels.Merge(operator, s.Labels)
	return s.withEdit(func(p *corev1.Pod) { p.Spec.Containers[0].Name = container })
}

// seed unpacks a data directory that Debian's package has initialized, unless the volume has one.
func (b *Bed) seed(claim, archive string) string {
	dir := b.Volume(claim) + "/db"
	if _, err := os.Stat(dir); err != nil {
		b.check(os.MkdirAll(dir, 0o755))
		_, err := rig.Run(exec.Command("tar", "--numeric-owner", "-C", dir, "-xf", rig.Cached("rootfs/var/lib", archive+".tar")))
		b.check(err)
	}
	return dir
}
