package install

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// versionAnnotation on a workload is the version of the CLI that last applied it.
const versionAnnotation = "mooring.dev/installer-version"

const seccompAnnotation = "seccomp.security.alpha.kubernetes.io/pod"

// installation is what a cluster contains. Either workload can be nil.
type installation struct {
	settings
	agent      *appsv1.DaemonSet
	controller *appsv1.Deployment
	// cleanup is the cleanup pod of an earlier uninstall that has already deleted both workloads.
	cleanup *corev1.PodSpec
}

func (in installation) exists() bool { return in.agent != nil || in.controller != nil }

// detect reads the settings from the live objects, so that it also works for an installation made with Kustomize.
// helmCommand is the Helm command to suggest if Helm manages the installation.
func (c *Cluster) detect(ctx context.Context, namespace, helmCommand string) (installation, error) {
	in := installation{settings: settings{namespace: namespace, options: map[string]string{}}}
	err := c.checkOtherInstallations(ctx, namespace, helmCommand)
	if err != nil {
		return in, err
	}

	in.agent, err = getTyped[appsv1.DaemonSet](ctx, c, namespace, agentName)
	if err != nil {
		return in, err
	}

	in.controller, err = getTyped[appsv1.Deployment](ctx, c, namespace, controllerName)
	if err != nil {
		return in, err
	}

	if in.controller != nil {
		in.readController(in.controller)
	}
	if in.agent != nil {
		in.readAgent(in.agent)
	}
	if in.exists() {
		in.agentImage = cmp.Or(in.agentImage, siblingImage(in.controllerImage, agentName))
		in.controllerImage = cmp.Or(in.controllerImage, siblingImage(in.agentImage, controllerName))
	}
	// These components do not change the workloads. Each marker is applied first and deleted last.
	for option, marker := range map[string]*object{
		optMonitoring:         reference("monitoring.coreos.com/v1", "ServiceMonitor", namespace, agentName),
		optCanary:             reference("v1", "ServiceAccount", namespace, canaryName),
		optCertManager:        reference("cert-manager.io/v1", "Issuer", namespace, "mooring-self-signed"),
		"dashboards":          reference("v1", "ConfigMap", namespace, "mooring-dashboard-fleet"),
		"openshift":           reference(rbacV1, "RoleBinding", namespace, "mooring-agent-scc"),
		"volume-expansion":    reference(rbacV1, "ClusterRole", "", "mooring-volume-expansion"),
		"pod-security-policy": reference("policy/v1beta1", "PodSecurityPolicy", "", agentName),
	} {
		live, err := c.get(ctx, marker)
		if err != nil {
			return in, err
		}
		in.set(option, live != nil)
	}
	roles, err := c.list(ctx, rbacV1, "Role",
		client.MatchingLabels{partOfLabel: partOf}, client.MatchingFields{"metadata.name": podKillName})
	var namespaces []string
	for _, role := range roles {
		namespaces = append(namespaces, role.GetNamespace())
	}
	in.options[optPodKill] = strings.Join(namespaces, ",")
	return in, err
}

// checkOtherInstallations rejects installations that this package must not change or duplicate.
func (c *Cluster) checkOtherInstallations(ctx context.Context, namespace, helmCommand string) error {
	for _, workload := range [][2]string{{"DaemonSet", agentName}, {"Deployment", controllerName}} {
		kind := workload[0]
		name := workload[1]
		found, err := c.list(ctx, "apps/v1", kind, client.MatchingLabels{nameLabel: name})
		if err != nil {
			return err
		}

		for _, o := range found {
			switch err := checkNotHelm(o, helmCommand); {
			case err != nil:
				return err
			case o.GetNamespace() != namespace:
				return fmt.Errorf("the cluster already runs Mooring in namespace %s; run the command again with "+
					"--system-namespace %[1]s", o.GetNamespace())
			case o.GetName() != name:
				return fmt.Errorf("%s is a renamed copy of %s, which this command cannot manage; "+
					"use the Kustomize overlay that created it", describe(o), name)
			}
		}
	}
	return nil
}

func checkNotHelm(o metav1.Object, helmCommand string) error {
	release := o.GetAnnotations()["meta.helm.sh/release-name"]
	if release == "" && o.GetLabels()["app.kubernetes.io/managed-by"] != "Helm" {
		return nil
	}
	release = cmp.Or(release, "RELEASE")
	namespace := cmp.Or(o.GetAnnotations()["meta.helm.sh/release-namespace"], o.GetNamespace())
	return fmt.Errorf("this installation is managed by Helm (release %s in namespace %s), so nothing was changed; "+
		"use %s", release, namespace, fmt.Sprintf(helmCommand, release, namespace))
}

func (in *installation) set(option string, enabled bool) {
	if enabled {
		in.options[option] = Enabled
	}
}

// turnOff records that an option is off although it is on by default.
func (in *installation) turnOff(option string, off bool) {
	if off {
		in.options[option] = ""
	}
}

func (in *installation) readPod(workload metav1.Object, pod corev1.PodSpec) {
	in.version = workload.GetAnnotations()[versionAnnotation]
	var names []string
	for _, secret := range pod.ImagePullSecrets {
		names = append(names, secret.Name)
	}
	in.options[optPullSecrets] = strings.Join(names, ",")
}

func (in *installation) readAgent(agent *appsv1.DaemonSet) {
	template := agent.Spec.Template
	container := mainContainer(template.Spec, "agent")
	in.readPod(agent, template.Spec)
	in.agentImage = container.Image
	in.options[optNodeFaults] = flagValue(container, "--node-faults")
	in.set("records", flagValue(container, "--records") != "")
	in.turnOff(optTLSText, flagValue(container, "--tls-text") == "false")
	// An upgrade must not reveal texts that TLS has hidden.
	in.set(optTLSByPolicy, flagValue(container, "--tls-text-by-default") != Enabled)
	in.turnOff(optVerified, flagValue(container, "--require-verified") == "false")
	in.set(optAgentOnly, flagValue(container, "--listen") == "")
	in.set(optMetricsAuth, !in.has(optAgentOnly) && flagValue(container, "--metrics-tls-dir") != "")
	if security := container.SecurityContext; security != nil {
		in.set("socket-logins", security.Capabilities != nil && slices.Contains(security.Capabilities.Add, "SETUID"))
		appArmor := template.Annotations["container.apparmor.security.beta.kubernetes.io/agent"]
		in.set(optBefore130, in.has(optAgentOnly) && appArmor != "")
		in.set(optDiskDelay, security.Privileged != nil && *security.Privileged)
		in.set(optBefore119, in.has(optBefore130) && template.Annotations[seccompAnnotation] != "")
	}
}

func (in *installation) readController(controller *appsv1.Deployment) {
	pod := controller.Spec.Template.Spec
	container := mainContainer(pod, "controller")
	in.readPod(controller, pod)
	in.controllerImage = container.Image
	for _, option := range []string{"page", "webhook", optExtender, "node-topologies"} {
		value := flagValue(container, "--"+option)
		in.set(option, value != "" && value != "false")
	}

	in.turnOff(optVerified, flagValue(container, "--require-verified") == "false")
	in.turnOff(optUsers, flagValue(container, "--record-users") == "")
	in.predatesUsers = !in.has(optUsers) && !slices.Contains(container.Args, "--record-users=")
	in.set(optMetricsAuth, flagValue(container, "--metrics-tls-dir") != "")
	in.set(optBefore130, flagValue(container, "--admission") != "")
	in.set(optBefore119, in.has(optBefore130) && controller.Spec.Template.Annotations[seccompAnnotation] != "")
	in.options[optPrometheus] = flagValue(container, "--prometheus")
	reports := flagValue(container, "--reports")
	if strings.HasPrefix(reports, "s3://") {
		in.options[optBucket] = reports
		return
	}

	for _, volume := range pod.Volumes {
		if volume.Name == "reports" && volume.PersistentVolumeClaim != nil && reports != "" {
			in.options[optVolume] = volume.PersistentVolumeClaim.ClaimName
		}
	}
}

// mainContainer returns the named container. A user can have added sidecars before it.
func mainContainer(pod corev1.PodSpec, name string) corev1.Container {
	i := slices.IndexFunc(pod.Containers, func(c corev1.Container) bool { return c.Name == name })
	return pod.Containers[max(i, 0)]
}

// flagValue returns the last value of a flag, "true" if the flag has no value, and "" if it is absent.
func flagValue(container corev1.Container, flag string) string {
	value := ""
	for i, arg := range container.Args {
		switch rest, found := strings.CutPrefix(arg, flag+"="); {
		case found:
			value = rest
		case arg == flag && i+1 < len(container.Args) && !strings.HasPrefix(container.Args[i+1], "-"):
			value = container.Args[i+1]
		case arg == flag:
			value = Enabled
		}
	}
	return value
}
