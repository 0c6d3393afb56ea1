package operators

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Template locates the database container's resources in an operator's custom resource.
type Template struct {
	// Resource is the plural name and the API group. It is empty if a merge patch cannot set the resources.
	Resource string
	// NameLabel is the pod label that holds the custom resource's name.
	NameLabel string
	// Path is the dotted path of the field.
	Path string
}

// Revision identifies the template from which a built-in workload created a pod. It is empty for other owners.
func Revision(pod metav1.Object) string {
	return cmp.Or(pod.GetLabels()["controller-revision-hash"], pod.GetLabels()["pod-template-hash"])
}

// TemplatePatch returns the kubectl command that sets a container's resources in the template of a pod's owner.
// It returns "" if no such command is known.
func TemplatePatch(pod metav1.Object, container string, resources json.RawMessage) string {
	command := func(resource, name, patchType, path string, value any) string {
		for _, field := range slices.Backward(strings.Split(path, ".")) {
			value = map[string]any{field: value}
		}
		patch, err := json.Marshal(value)
		if err != nil || name == "" {
			return ""
		}
		return fmt.Sprintf("kubectl patch -n %s %s %s --type %s -p %s",
			pod.GetNamespace(), resource, shellWord(name), patchType, shellWord(string(patch)))
	}
	op, owner := Of(pod), metav1.GetControllerOf(pod)
	switch t := op.Template; {
	case t.Resource != "":
		return command(t.Resource, pod.GetLabels()[t.NameLabel], "merge", t.Path, resources)
	case op.ResizeThrough != "":
		return "" // the operator would revert a patch to its StatefulSet
	case owner != nil && owner.Kind == "StatefulSet" && groupOf(*owner) == "apps":
		containers := []map[string]any{{"name": container, "resources": resources}}
		return command("statefulset", owner.Name, "strategic", "spec.template.spec.containers", containers)
	}
	return ""
}

// shellWord quotes a text that is not a plain name. The API server does not validate the name in an owner reference.
func shellWord(text string) string {
	if strings.Trim(text, "abcdefghijklmnopqrstuvwxyz0123456789.-") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
