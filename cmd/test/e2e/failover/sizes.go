package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// sizes switches the primary over while a resize waits for approval.
func (s *suite) sizes(ctx context.Context) error {
	pods, err := s.pods(ctx, cloudNativePG)
	if err != nil {
		return err
	}
	size := &resource.Quantity{}
	for _, p := range pods { // an earlier run may have resized some
		if limit := p.Spec.Containers[0].Resources.Limits.Memory(); limit.Cmp(*size) > 0 {
			size = limit
		}
	}
	size.Add(resource.MustParse("64Mi"))
	old, err := s.primary(ctx)
	if err != nil {
		return err
	}
	next := pods[slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Name != old })].Name

	out, err := s.mooring(ctx, "resize -o name --policy orders --approval primary --memory "+size.String())
	if err != nil {
		return err
	}
	name := out[strings.LastIndexByte(out, '/')+1:]
	if err := s.awaitSizes(ctx, size, members-1); err != nil {
		return err
	}
	// This is how "kubectl cnpg promote" requests a switchover.
	if err := s.patch(ctx, ordersCluster, `{"status":{"targetPrimary":"`+next+`"}}`, "--subresource=status"); err != nil {
		return err
	}
	// The old primary is now a replica, which needs no approval.
	var r v1alpha1.InstanceResize
	if err := eventually(ctx, "the resize to end", func(ctx context.Context) error {
		err := s.get(ctx, name, &r)
		if err == nil && (r.Status.Phase == v1alpha1.ResizeRunning || r.Status.Phase == v1alpha1.ResizePending) {
			err = fmt.Errorf("it is %s: %v", r.Status.Phase, r.Status.Conditions)
		}
		return err
	}); err != nil {
		return err
	}
	if r.Status.Phase != v1alpha1.ResizeDone {
		return fmt.Errorf("resize %s is %s: %v", name, r.Status.Phase, r.Status.Conditions)
	}
	if err := s.awaitHealthy(ctx, cloudNativePG); err != nil {
		return err
	}
	primary, err := s.primary(ctx)
	if err != nil {
		return err
	}
	s.check("sizes: the resize completes across a switchover", primary == next)
	return s.reapply(ctx, name, old, size)
}

// reapply recreates a resized replica, first without and then with the policy's setting.
func (s *suite) reapply(ctx context.Context, resize, replica string, size *resource.Quantity) error {
	if err := s.patch(ctx, "databasepolicy/orders", `{"spec":{"resize":{"reapply":false}}}`); err != nil {
		return err
	}
	if err := s.kubectl(ctx, "delete pod -n "+cluster.Namespace+" "+replica); err != nil {
		return err
	}
	var patch string
	if err := eventually(ctx, "the lost size to be reported", func(ctx context.Context) error {
		var r v1alpha1.InstanceResize
		if err := s.get(ctx, resize, &r); err != nil {
			return err
		}
		for _, t := range r.Status.Targets {
			if t.Pod == replica && t.OwnerPatch != "" {
				patch = t.OwnerPatch
				return nil
			}
		}
		return fmt.Errorf("the conditions are %v", r.Status.Conditions)
	}); err != nil {
		return err
	}
	words := strings.Fields(strings.ReplaceAll(patch, "'", ""))[1:]
	limit, err := s.show(ctx, append(words, "--dry-run=server", "-o", "jsonpath={.spec.resources.limits.memory}")...)
	if err != nil {
		return err
	}
	s.check("sizes: the printed patch sets the size in the operator's resource", limit == size.String())

	if err := s.patch(ctx, "databasepolicy/orders", `{"spec":{"resize":{"reapply":true}}}`); err != nil {
		return err
	}
	if err := eventually(ctx, "the size to be reapplied", func(ctx context.Context) error {
		var r v1alpha1.InstanceResize
		err := s.get(ctx, resize, &r)
		if err == nil && !meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ResizeKept) {
			err = fmt.Errorf("the conditions are %v", r.Status.Conditions)
		}
		return err
	}); err != nil {
		return err
	}
	return errors.Join(s.awaitSizes(ctx, size, members),
		s.patch(ctx, "databasepolicy/orders", `{"spec":{"resize":null}}`))
}

// awaitSizes waits until the kubelet reports the memory limit for n instances.
func (s *suite) awaitSizes(ctx context.Context, size *resource.Quantity, n int) error {
	return eventually(ctx, fmt.Sprintf("%d instances to have %s", n, size), func(ctx context.Context) error {
		pods, err := s.pods(ctx, cloudNativePG)
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool {
			containers := p.Status.ContainerStatuses
			return len(containers) == 0 || containers[0].Resources == nil || !containers[0].Resources.Limits.Memory().Equal(*size)
		})
		if err == nil && len(pods) != n {
			err = fmt.Errorf("%d have it", len(pods))
		}
		return err
	})
}
