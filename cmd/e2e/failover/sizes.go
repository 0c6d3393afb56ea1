package failover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// sizes switches the primary over while a resize waits for approval.
func (s *suite) sizes(ctx context.Context) error {
	pods, err := s.pods(ctx, cloudNativePG)
	if err != nil {
		return err
	}
	size := pods[0].Spec.Containers[0].Resources.Limits.Memory()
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
	return nil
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
