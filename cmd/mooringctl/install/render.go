package install

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/mooring-dev/mooring/deploy"
)

// Render returns the objects of a new installation in the order in which they must be applied. It does not contact a
// cluster, and the result contains no secret data.
func Render(r Request) ([]*unstructured.Unstructured, error) {
	if err := r.validate(); err != nil {
		return nil, err
	}
	s, err := r.resolve(settings{})
	if err != nil {
		return nil, err
	}
	return render(s)
}

func render(s settings) ([]*object, error) {
	k := types.Kustomization{Resources: []string{"base"}}
	switch {
	case s.has(optAgentOnly):
		k.Resources = []string{"overlays/agent-only"}
	case s.has(optCertManager):
		k.Resources = []string{"overlays/cert-manager"}
	}

	for _, o := range Options() {
		if o.component != "" && s.supports(o) && s.has(o.Name) != o.Default {
			k.Components = append(k.Components, o.component)
		}
	}
	if s.has(optMonitoring) && s.has(optAgentOnly) {
		k.Components = append(k.Components, "components/monitoring/agent-only")
	}
	if s.usesAdmissionWebhook() {
		k.Components = append(k.Components, "components/before-1.30/controller")
	}

	objects, err := kustomize(s, k)
	if err != nil {
		return nil, err
	}
	if !s.has(optAgentOnly) {
		crds, err := renderCRDs()
		if err != nil {
			return nil, err
		}
		for _, crd := range crds {
			crd = crd.DeepCopy()
			if s.usesAdmissionWebhook() {
				removeRules(crd.Object)
			}
			objects = append(objects, crd)
		}
	}

	if s.has(optPodKill) {
		grant, err := kustomize(s, types.Kustomization{Resources: []string{"podkill/role.yaml"}})
		if err != nil {
			return nil, err
		}
		for _, namespace := range slices.Compact(slices.Sorted(slices.Values(s.list(optPodKill)))) {
			for _, o := range grant {
				o = o.DeepCopy()
				o.SetNamespace(namespace)
				objects = append(objects, o)
			}
		}
	}

	slices.SortStableFunc(objects, func(a, b *object) int { return cmp.Compare(applyRank(a), applyRank(b)) })
	return objects, nil
}

// renderCRDs runs once, because no setting changes the CRDs and they take most of the time of a full render.
var renderCRDs = sync.OnceValues(func() ([]*object, error) {
	return kustomize(settings{namespace: defaultNamespace}, types.Kustomization{Resources: []string{crdDir}})
})

const crdDir = "crds"

// renderCleanup returns the DaemonSet that restores the nodes.
func renderCleanup(s settings) (*object, error) {
	k := types.Kustomization{Resources: []string{"uninstall"}}
	for _, option := range []string{optBefore130, optBefore119} {
		if s.has(option) {
			k.Components = append(k.Components, "components/"+option)
		}
	}
	objects, err := kustomize(s, k)
	if err != nil {
		return nil, err
	}
	return objects[0], nil
}

// applyRank puts the workloads last, so that everything they need exists when their pods start.
func applyRank(o *object) int {
	switch o.GetKind() {
	case kindNamespace:
		return 0
	case kindCRD:
		return 1
	case "Deployment":
		return 3
	case "DaemonSet":
		return 4
	}
	return 2
}

// kustomize builds k on top of the embedded manifests and fills in the values of s.
func kustomize(s settings, k types.Kustomization) ([]*object, error) {
	files, err := manifestFiles(s.namespace, k)
	if err != nil {
		return nil, fmt.Errorf("load the embedded manifests: %w", err)
	}

	resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, "/")
	if err != nil {
		return nil, fmt.Errorf("render the embedded manifests: %w", err)
	}

	var objects []*object
	for _, resource := range resources.Resources() {
		o := &object{}
		data, err := resource.MarshalJSON()
		if err == nil {
			err = o.UnmarshalJSON(data)
		}
		if err != nil {
			return nil, fmt.Errorf("render %s: %w", resource.CurId(), err)
		}

		switch o.GetKind() {
		case "DaemonSet":
			s.configurePod(o, s.agentImage)
		case "Deployment":
			s.configurePod(o, s.controllerImage)
		case "NetworkPolicy":
			s.allowEgress(o)
		}
		objects = append(objects, o)
	}
	return objects, nil
}

// manifestFiles returns the embedded files with k at the root. The base has no CRDs in it; see renderCRDs.
func manifestFiles(namespace string, k types.Kustomization) (filesys.FileSystem, error) {
	files := filesys.MakeFsInMemory()
	err := fs.WalkDir(deploy.Manifests(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(deploy.Manifests(), name)
		if err != nil {
			return err
		}
		// Kustomize's namespace transformer would miss the namespace selectors of the ServiceMonitors.
		return files.WriteFile(path.Join("/", name), bytes.ReplaceAll(data, []byte(defaultNamespace), []byte(namespace)))
	})
	if err != nil {
		return nil, err
	}

	if !slices.Contains(k.Resources, crdDir) {
		if err := files.WriteFile(path.Join("/", crdDir, "kustomization.yaml"), []byte("resources: []")); err != nil {
			return nil, err
		}
	}

	root, err := json.Marshal(k)
	if err != nil {
		return nil, err
	}
	return files, files.WriteFile("/kustomization.yaml", root)
}

// configurePod replaces the placeholder values that the manifests contain.
func (s settings) configurePod(workload *object, image string) {
	pod := child(workload.Object, "spec", "template", "spec")
	values := map[string]string{
		"--node-faults": s.options[optNodeFaults],
		"--prometheus":  s.options[optPrometheus],
		"--reports":     s.options[optBucket],
	}
	for _, container := range append(children(pod, "initContainers"), children(pod, "containers")...) {
		container["image"] = image
		args, _ := container["args"].([]any)
		for i, arg := range args {
			if flag, _, _ := strings.Cut(fmt.Sprint(arg), "="); values[flag] != "" {
				args[i] = flag + "=" + values[flag]
			}
		}
	}

	for _, volume := range children(pod, "volumes") {
		if claim := child(volume, "persistentVolumeClaim"); claim != nil {
			claim["claimName"] = s.options[optVolume]
		}
	}

	var secrets []any
	for _, name := range s.list(optPullSecrets) {
		secrets = append(secrets, map[string]any{"name": name})
	}
	if secrets != nil {
		pod["imagePullSecrets"] = secrets
	}
}

// allowEgress lets the controller reach the ports of Prometheus and of the report bucket.
func (s settings) allowEgress(policy *object) {
	rule := children(child(policy.Object, "spec"), "egress")[0]
	allow := func(u *url.URL) {
		port, err := strconv.ParseInt(u.Port(), 10, 32)
		if err != nil {
			port = map[string]int64{"http": 80, "https": 443}[u.Scheme]
		}
		allowed := func(p map[string]any) bool { return p["port"] == port }
		if ports, ok := rule["ports"].([]any); ok && port != 0 && !slices.ContainsFunc(children(rule, "ports"), allowed) {
			rule["ports"] = append(ports, map[string]any{"port": port, "protocol": "TCP"})
		}
	}
	if u, err := url.Parse(s.options[optPrometheus]); err == nil {
		allow(u)
	}

	if u, err := url.Parse(s.options[optBucket]); err == nil && u.Query().Has("endpoint") {
		endpoint := &url.URL{Scheme: "https", Host: u.Query().Get("endpoint")}
		if u.Query().Get("insecure") == "true" {
			endpoint.Scheme = "http"
		}
		allow(endpoint)
	}
}

// child returns the map at a path without copying it, or nil.
func child(m map[string]any, path ...string) map[string]any {
	for _, key := range path {
		m, _ = m[key].(map[string]any)
	}
	return m
}

// children returns the maps in the list m[key] without copying them.
func children(m map[string]any, key string) []map[string]any {
	list, _ := m[key].([]any)
	var maps []map[string]any
	for _, item := range list {
		if item, ok := item.(map[string]any); ok {
			maps = append(maps, item)
		}
	}
	return maps
}
