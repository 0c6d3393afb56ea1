package inventory

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/podtemplate"
)

// Outgrown returns the servers of a namespace that the kubelet has grown, and that use more memory than their owner's
// template allows, by name. An agent cannot tell, because it sees only the pod's spec.
func (inv *Inventory) Outgrown(ctx context.Context, namespace string, servers []Server) (map[string]*explain.Outgrown, error) {
	// An API server that resizes pods counts each change of their spec.
	servers = slices.DeleteFunc(slices.Clone(servers), func(s Server) bool {
		return s.Pod.Generation <= 1 || s.Instance.GetResources().GetMemoryLimitBytes() == 0
	})
	if len(servers) == 0 {
		return nil, nil
	}

	records, err := inv.sizeRecords(ctx, namespace, servers)
	if err != nil {
		return nil, err
	}

	templates := podtemplate.Finder{Live: inv.kube.Live, Records: records}
	found := map[string]*explain.Outgrown{}
	for _, s := range servers {
		found[s.Name], err = inv.outgrown(ctx, &templates, s)
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

func (inv *Inventory) outgrown(ctx context.Context, templates *podtemplate.Finder, s Server) (*explain.Outgrown, error) {
	container := s.Instance.GetContainer()
	limit := s.Instance.GetResources().GetMemoryLimitBytes()
	inUse := s.Instance.GetResources().GetMemoryInUseBytes()

	// The cache omits containers. The cgroup has the limit of the spec, which saves a request for most pods.
	limits := corev1.ResourceList{corev1.ResourceMemory: *resource.NewQuantity(limit, resource.BinarySI)}
	measured := corev1.Pod{ObjectMeta: s.Pod.ObjectMeta}
	measured.Spec.Containers = []corev1.Container{{Name: container, Resources: corev1.ResourceRequirements{Limits: limits}}}
	template, err := templates.Memory(ctx, &measured, container)
	if err != nil || inUse <= template {
		return nil, err
	}

	var pod corev1.Pod
	err = inv.kube.Live.Get(ctx, client.ObjectKeyFromObject(s.Pod), &pod)
	if err != nil {
		return nil, fmt.Errorf("read pod %q: %w", s.Pod.Name, err)
	}
	return &explain.Outgrown{
		InUseBytes: inUse, TemplateBytes: template, InSpec: inUse <= podtemplate.MemoryOf(pod.Spec.Containers, container),
		Remedy: operators.HowToSetMemory(&pod, container, limit),
	}, nil
}

func (inv *Inventory) sizeRecords(ctx context.Context, namespace string, servers []Server) (podtemplate.Records, error) {
	var resizes v1alpha1.InstanceResizeList
	err := inv.kube.List(ctx, &resizes, client.InNamespace(namespace), kube.NoCopy)
	if err != nil {
		return podtemplate.Records{}, fmt.Errorf("list resizes: %w", err)
	}

	records := podtemplate.Records{Resizes: resizes.Items}
	read := map[string]bool{}
	for _, s := range servers {
		if s.Policy == "" || read[s.Policy] {
			continue
		}
		read[s.Policy] = true

		var size v1alpha1.DatabaseSize
		err := inv.kube.Live.Get(ctx, types.NamespacedName{Namespace: namespace, Name: s.Policy}, &size)
		if client.IgnoreNotFound(err) != nil {
			return records, fmt.Errorf("read the stored sizes of policy %q: %w", s.Policy, err)
		}
		records.Sizes = append(records.Sizes, size)
	}
	return records, nil
}
