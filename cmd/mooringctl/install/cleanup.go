package install

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// stoppedLabel is a node selector that matches no node. It stops the agents while their DaemonSet keeps the image and
// the settings, which a rerun of uninstall or install needs.
const stoppedLabel = "mooring.dev/stopped-for-uninstall"

func cleanupReference(namespace string) *object {
	return reference("apps/v1", "DaemonSet", namespace, cleanupName)
}

// restoreNodes stops the agents and then runs the cleanup DaemonSet until it has finished on every node.
func (c *Cluster) restoreNodes(ctx context.Context, in installation, purge bool, deadline time.Time) error {
	if in.agent != nil {
		patch := fmt.Appendf(nil, `{"spec":{"template":{"spec":{"nodeSelector":{%q:"true"}}}}}`, stoppedLabel)
		if err := c.client.Patch(ctx, in.agent, client.RawPatch(types.MergePatchType, patch)); err != nil {
			return c.apiError("stop the agents", err)
		}
	}
	// A node that is down must not keep the others from being restored. If it returns with its agent still running,
	// the cleanup pod fails and is restarted until the agent is gone.
	if err := c.waitForNoPods(ctx, in.namespace, agentName, deadline, c.unreadyNodes(ctx)...); err != nil {
		return err
	}

	if err := c.startCleanup(ctx, in, purge); err != nil {
		return err
	}
	if err := c.retryImagePulls(ctx, in.namespace, cleanupName); err != nil {
		return err
	}

	watcher := c.newPodWatcher(in.namespace,
		"select another image with --registry and --tag, or specify --skip-node-cleanup if no agent ever ran")
	err := c.waitFor(ctx, deadline, func() (string, error) { return watcher.daemonSet(ctx, cleanupName) })
	return cmp.Or(err, c.printCleanupLogs(ctx, in.namespace))
}

func (c *Cluster) startCleanup(ctx context.Context, in installation, purge bool) error {
	cleanup, err := cleanupDaemonSet(in)
	if err != nil {
		return err
	}

	clean := &cleanup.Spec.Template.Spec.InitContainers[0]
	clean.Args = slices.DeleteFunc(clean.Args, func(arg string) bool { return arg == "--purge" }) // of an earlier run
	if err := c.saveCleanup(ctx, in.namespace, &cleanup.Spec.Template.Spec); err != nil {
		return err
	}
	if purge {
		clean.Args = append(clean.Args, "--purge")
	}

	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		live, err := getTyped[appsv1.DaemonSet](ctx, c, in.namespace, cleanupName)
		if err != nil {
			return err
		}
		if live == nil {
			return c.apiError("create DaemonSet/"+cleanupName, c.client.Create(ctx, cleanup))
		}
		live.Spec.Template.Spec = cleanup.Spec.Template.Spec
		return c.apiError("update DaemonSet/"+cleanupName, c.client.Update(ctx, live))
	})
}

// cleanupDaemonSet runs on the same nodes as the agents, and uses their state directory.
func cleanupDaemonSet(in installation) (*appsv1.DaemonSet, error) {
	rendered, err := renderCleanup(in.settings)
	if err != nil {
		return nil, err
	}

	cleanup := &appsv1.DaemonSet{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(rendered.Object, cleanup); err != nil {
		return nil, fmt.Errorf("render DaemonSet/%s: %w", cleanupName, err)
	}
	if in.cleanup != nil {
		pod := in.cleanup.DeepCopy()
		pod.InitContainers[0].Image = in.agentImage
		pod.Containers[0].Image = in.agentImage
		cleanup.Spec.Template.Spec = *pod
	}

	if in.agent == nil {
		return cleanup, nil
	}

	agent := in.agent.Spec.Template.Spec
	pod := &cleanup.Spec.Template.Spec
	pod.NodeSelector = maps.Clone(agent.NodeSelector)
	pod.Affinity = agent.Affinity
	pod.Tolerations = agent.Tolerations
	delete(pod.NodeSelector, stoppedLabel)
	containers := []*corev1.Container{&pod.InitContainers[0], &pod.Containers[0]}
	for _, container := range containers {
		container.ImagePullPolicy = mainContainer(agent, "agent").ImagePullPolicy
	}

	if dir := hostStateDir(agent); dir != defaultStateDir {
		// The parent is mounted, so that the directory itself can be removed.
		pod.Volumes = append(pod.Volumes, corev1.Volume{
			Name: "state", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: path.Dir(dir)}},
		})
		for _, container := range containers {
			container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: "state", MountPath: "/state"})
			container.Args = append(container.Args, "--state-dir="+path.Join("/state", path.Base(dir)))
		}
	}
	return cleanup, nil
}

const defaultStateDir = "/var/lib/mooring"

// hostStateDir returns the directory on the node that contains the agent's journal.
func hostStateDir(agent corev1.PodSpec) string {
	container := mainContainer(agent, "agent")
	dir := flagValue(container, "--state-dir")
	if dir == "" {
		dir = defaultStateDir
	}

	for _, mount := range container.VolumeMounts {
		rest, inside := strings.CutPrefix(path.Clean(dir)+"/", path.Clean(mount.MountPath)+"/")
		i := slices.IndexFunc(agent.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name && v.HostPath != nil })
		if inside && i >= 0 {
			return path.Join(agent.Volumes[i].HostPath.Path, mount.SubPath, rest)
		}
	}
	return defaultStateDir
}

// printCleanupLogs shows what each node reverted and which files remain on it.
func (c *Cluster) printCleanupLogs(ctx context.Context, namespace string) error {
	pods, err := c.pods(ctx, namespace, cleanupName)
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return strings.Compare(a.Spec.NodeName, b.Spec.NodeName) })
	for _, pod := range pods {
		node := pod.Spec.NodeName
		if node == "" || pod.DeletionTimestamp != nil {
			continue
		}
		// The pod runs when its init container has finished the cleanup.
		if pod.Status.Phase != corev1.PodRunning {
			c.printf("%s: not restored", node)
			continue
		}

		log, err := c.clientset.CoreV1().Pods(namespace).GetLogs(pod.Name, &corev1.PodLogOptions{Container: "clean"}).DoRaw(ctx)
		if err != nil {
			c.printf("%s: restored (the cleanup log is unavailable: %v)", node, err)
			continue
		}

		c.printf("%s: restored", node)
		for _, step := range cleanupSteps(string(log)) {
			c.printf("  %s", step)
		}
	}
	return err
}

// cleanupSteps omits the informational log records, which repeat the plain lines that the cleanup prints.
func cleanupSteps(log string) []string {
	var steps []string
	for line := range strings.Lines(log) {
		if !strings.HasPrefix(line, "time=") || !strings.Contains(line, " level=INFO ") {
			steps = append(steps, strings.TrimSpace(line))
		}
	}
	return steps
}
