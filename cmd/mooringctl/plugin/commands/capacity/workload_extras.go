package capacity

import (
	"context"
	"fmt"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// addAutoscaler reads the fields that all versions of a HorizontalPodAutoscaler have.
func (f *workloadFile) addAutoscaler(d *manifest.Document) error {
	var autoscaler autoscalingv2.HorizontalPodAutoscaler

	err := runtime.DefaultUnstructuredConverter.FromUnstructured(d.Object, &autoscaler)
	if err != nil {
		return fmt.Errorf("%s: %w", d.Position("spec"), err)
	}

	target := autoscaler.Spec.ScaleTargetRef
	f.minReplicas[target.Kind+"/"+target.Name] = int(ptr.Deref(autoscaler.Spec.MinReplicas, 1))

	return nil
}

func (f *workloadFile) addPriorityClass(d *manifest.Document) error {
	name, _, _ := unstructured.NestedString(d.Object, "metadata", "name")
	f.priorityClasses = append(f.priorityClasses, name)

	return nil
}

// checkPriorityClasses adds a doubt for each class that is known to be missing. Most users may not read them.
func (f *workloadFile) checkPriorityClasses(ctx context.Context, c *plugin.Client, s *plugin.Session) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()

	seen := slices.Clone(f.priorityClasses)
	for _, set := range f.Sets {
		name := set.Template.Spec.PriorityClassName
		if name == "" || slices.Contains(seen, name) {
			continue
		}
		seen = append(seen, name)

		class := &unstructured.Unstructured{}
		class.SetAPIVersion("scheduling.k8s.io/v1")
		class.SetKind("PriorityClass")

		err := s.Get(ctx, client.ObjectKey{Name: name}, class)
		if apierrors.IsNotFound(err) {
			f.skipped = append(f.skipped,
				"PriorityClass "+screen.OneLine(name)+" does not exist, and the API server rejects its pods until it does")
		}
	}
}
