package cluster

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// applyForProfile applies a YAML stream, with each pod on the network and volume that the profile gives it.
func (c *Cluster) applyForProfile(ctx context.Context, stream []byte) error {
	objects, err := Objects(stream)
	if err != nil {
		return err
	}

	var classes []*unstructured.Unstructured
	for _, o := range objects {
		spec, ok := o.Object["spec"].(map[string]any)
		if !ok || o.GetKind() != "Pod" {
			continue
		}

		switch network := c.Profile.Networks[o.GetName()]; network {
		case node.HostNetwork:
			spec["hostNetwork"] = true
		case node.Macvlan, node.MultiHomed:
			spec["runtimeClassName"] = string(network)
			classes = append(classes, runtimeClass(string(network)))
		}
		if slices.Contains(c.Profile.Volumes, o.GetName()) {
			spec["volumes"] = []any{map[string]any{
				"name": "data", "hostPath": map[string]any{"path": node.VolumeDir(o.GetName()), "type": "Directory"},
			}}
		}
	}
	return c.apply(ctx, append(classes, objects...))
}

func runtimeClass(handler string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": map[string]any{"name": handler}, "handler": handler,
	}}
}
