package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// agentTuning adapts the agent to one emulated node. Its CPUs are about 15 times slower than a server's,
// and a rollout has no second node to wait for.
const agentTuning = `[
{"op": "replace", "path": "/spec/template/spec/containers/0/resources/requests/cpu", "value": "400m"},
{"op": "replace", "path": "/spec/minReadySeconds", "value": 1},
{"op": "replace", "path": "/spec/template/spec/containers/0/startupProbe/periodSeconds", "value": 2},
{"op": "replace", "path": "/spec/template/spec/containers/0/startupProbe/failureThreshold", "value": 150},
{"op": "add", "path": "/spec/template/spec/containers/0/livenessProbe/failureThreshold", "value": 30},
{"op": "replace", "path": "/spec/template/spec/containers/0/readinessProbe/periodSeconds", "value": 2}]`

// controllerTuning leaves the small node's resources to the databases.
const controllerTuning = `[
{"op": "replace", "path": "/spec/template/spec/containers/0/resources/requests", "value": {"cpu": "50m", "memory": "64Mi"}}]`

// recordBaseline records the state of the node without Mooring, for comparison after the uninstallation.
func (s *stage) recordBaseline(ctx context.Context) (err error) {
	s.before, err = s.traces(ctx)
	return err
}

// install installs Mooring with the optional components that the test needs, or adds them to the installation
// of the getting-started page. It then edits the workloads, as an administrator would.
func (s *stage) install(ctx context.Context) error {
	start := time.Now()
	// Otherwise the emulated node starts controllers that are deleted a moment later.
	if _, err := s.Kubectl(ctx, "cordon", node.Name); err != nil {
		return err
	}
	if _, err := s.plugin(ctx, "install", "--registry", cluster.Registry, "--wait=false",
		"--webhook", "--page", "--node-faults", "node-isolate,node-restart"); err != nil {
		return err
	}

	for _, args := range [][]string{
		{"patch", "daemonset", "mooring-agent", "-n", system, "--type=json", "-p", agentTuning},
		{"patch", "deployment", "mooring-controller", "-n", system, "--type=json", "-p", controllerTuning},
		{"scale", "deployment", "mooring-controller", "-n", system, "--replicas=1"},
	} {
		if _, err := s.Kubectl(ctx, args...); err != nil {
			return err
		}
	}

	if err := s.uncordonForOneController(ctx); err != nil {
		return err
	}

	out, err := s.plugin(ctx, "install")
	if err != nil {
		return err
	}

	s.figures.Noted("installed and Ready", "s", time.Since(start).Seconds())
	s.figures.Equal("install prints a line for the node", truth(strings.Contains(out, node.Name)), "", 1)
	if err := errors.Join(s.checkInstallation(ctx, 1), s.fetchCertificates(ctx)); err != nil {
		return err
	}
	if s.plays("metrics") {
		s.scraped = s.prometheusRuns(ctx)
	}
	return nil
}

func (s *stage) uncordonForOneController(ctx context.Context) error {
	return s.Eventually(ctx, "the controller to be scaled down", func(ctx context.Context) error {
		_, deploy, err := s.workloads(ctx)
		if err != nil || deploy.Status.Replicas != 1 {
			return errors.Join(err, fmt.Errorf("it has %d replicas", deploy.Status.Replicas))
		}
		_, err = s.Kubectl(ctx, "uncordon", node.Name)
		return err
	})
}

// checkInstallation checks that the packaged images run, that install kept the administrator's edits and wrote
// no key, and that another install changes nothing.
func (s *stage) checkInstallation(ctx context.Context, controllers int32) error {
	ds, deploy, err := s.workloads(ctx)
	if err != nil {
		return err
	}
	for name, pod := range map[string]corev1.PodSpec{ds.Name: ds.Spec.Template.Spec, deploy.Name: deploy.Spec.Template.Spec} {
		want := cluster.Registry + "/" + name + ":" + s.Build.Version.Tag()
		s.figures.Equal(name+" has the packaged image", truth(pod.Containers[0].Image == want), "", 1)
	}
	cpu := ds.Spec.Template.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()
	s.figures.Equal("install keeps the agent's CPU request", float64(cpu), "m", 400)
	s.figures.Equal("install keeps the number of controllers", float64(*deploy.Spec.Replicas), "", float64(controllers))
	keys, err := privateKeys(workDir(s.Dir))
	if err != nil {
		return err
	}
	s.figures.Equal("private keys in the working directory", float64(keys), "", 0)

	if err := s.Eventually(ctx, "the controller to register its webhooks", s.webhooksRegistered); err != nil {
		return err
	}
	before, err := s.revisions(ctx)
	if err != nil {
		return err
	}
	if _, err := s.plugin(ctx, "install", "--registry", cluster.Registry); err != nil {
		return err
	}
	after, err := s.revisions(ctx)
	if err != nil {
		return err
	}
	changed := difference(before, after)
	for _, line := range changed {
		s.say("  %s", line)
	}
	s.figures.AtLeast("installed objects", float64(len(before)), "", 20)
	s.figures.Equal("objects changed by a second install", float64(len(changed)), "", 0)
	return nil
}

// revisions lists the installed objects, each with a number that every change increases.
func (s *stage) revisions(ctx context.Context) ([]string, error) {
	var lines []string
	// Status updates change the resourceVersion of the first group, but not its generation.
	byGeneration := "daemonsets,deployments,poddisruptionbudgets,customresourcedefinitions," +
		"validatingwebhookconfigurations,mutatingwebhookconfigurations"
	byVersion := "namespaces,secrets,services,serviceaccounts,roles,rolebindings,clusterroles," +
		"clusterrolebindings,priorityclasses,networkpolicies"
	if s.Profile.AdmissionPolicies() {
		byGeneration += ",validatingadmissionpolicies"
		byVersion += ",validatingadmissionpolicybindings"
	}

	for field, kinds := range map[string]string{"generation": byGeneration, "resourceVersion": byVersion} {
		out, err := s.Kubectl(ctx, "get", kinds, "-n", system, "-o",
			`jsonpath={range .items[*]}{.kind}/{.metadata.name} {.metadata.uid} {.metadata.`+field+`}{"\n"}{end}`)
		if err != nil {
			return nil, err
		}
		lines = append(lines, strings.Split(out, "\n")...)
	}
	return slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, "mooring") }), nil
}

// privateKeys counts the files below dir that contain a private key.
func privateKeys(dir string) (int, error) {
	keys := 0
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		if bytes.Contains(content, []byte("PRIVATE KEY")) {
			keys++
		}
		return err
	})
	return keys, err
}

// certs is the directory with the installed certificates of "agent" or "controller".
func (s *stage) certs(program string) string { return filepath.Join(s.Dir, "certs", program) }

// fetchCertificates copies the Secrets that install created, for the tests that connect to the agent directly.
func (s *stage) fetchCertificates(ctx context.Context) error {
	for _, program := range []string{"agent", "controller"} {
		var secret corev1.Secret
		key := types.NamespacedName{Namespace: system, Name: "mooring-" + program + "-tls"}
		if err := errors.Join(s.Client.Get(ctx, key, &secret), os.MkdirAll(s.certs(program), 0o700)); err != nil {
			return err
		}
		for name, content := range secret.Data {
			if err := os.WriteFile(filepath.Join(s.certs(program), name), content, 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *stage) workloads(ctx context.Context) (ds appsv1.DaemonSet, deploy appsv1.Deployment, err error) {
	err = errors.Join(
		s.Client.Get(ctx, types.NamespacedName{Namespace: system, Name: "mooring-agent"}, &ds),
		s.Client.Get(ctx, types.NamespacedName{Namespace: system, Name: "mooring-controller"}, &deploy),
	)
	return ds, deploy, err
}

// installed waits until agent and controller are Ready.
func (s *stage) installed(ctx context.Context) error {
	return s.Eventually(ctx, "agent and controller to be Ready", func(ctx context.Context) error {
		ds, deploy, err := s.workloads(ctx)
		if err != nil {
			return err
		}
		agents := ds.Status.NumberReady
		controllers := deploy.Status.ReadyReplicas
		if ds.Status.ObservedGeneration < ds.Generation || ds.Status.UpdatedNumberScheduled != 1 || agents != 1 || controllers < 1 {
			return fmt.Errorf("%d agents and %d controllers are Ready", agents, controllers)
		}
		return nil
	})
}

// systemLogs is what Mooring's own pods say.
func (s *stage) systemLogs(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	var all []string
	for _, args := range [][]string{
		{"get", "pods", "-n", system, "-o", "wide"},
		{"get", "events", "-n", system, "--field-selector", "type=Warning"},
		{"logs", "-n", system, "-l", "app.kubernetes.io/part-of=mooring", "--prefix", "--tail", "40", "--all-containers"},
	} {
		out, err := s.Kubectl(ctx, args...)
		if err != nil {
			out = err.Error()
		}
		all = append(all, out)
	}
	return strings.Join(all, "\n")
}

func databasePods() []string {
	return []string{"orders-0", "orders-1", "orders-2", "ledger-0", "cache-0"}
}
