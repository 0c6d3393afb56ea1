package clusters

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
)

// pageSize is that of kubectl.
const pageSize = 500

// ConvertPods returns the pods that have not terminated. They may be those of the controller's cache.
func ConvertPods(all []*corev1.Pod) ([]*fit.Pod, error) {
	pods := make([]*fit.Pod, 0, len(all))

	for _, cached := range all {
		if kube.PodTerminated(cached) {
			continue
		}

		pod, err := podspec.Unpack(cached)
		if err != nil {
			return nil, err
		}

		converted := fit.NewPod(pod)
		converted.Ready = kube.PodReady(cached)
		pods = append(pods, converted)
	}

	return pods, nil
}

// ReadObjects reads everything except pods from the API server, because the controller does not cache it.
func ReadObjects(ctx context.Context, live client.Reader) (fit.Objects, error) {
	var (
		o         fit.Objects
		claims    fit.Claims
		volumes   fit.Volumes
		forbidden atomic.Bool
		lists     errgroup.Group
	)

	lists.Go(func() error { return readPages(ctx, live, &corev1.NodeList{}, fit.NewNode, &o.Nodes) })

	for _, read := range []func() error{
		func() error { return readPages(ctx, live, &corev1.NamespaceList{}, whole, &o.Namespaces) },
		func() error {
			return readPages(ctx, live, &corev1.PersistentVolumeClaimList{}, claims.Reduce, &o.Storage.Claims)
		},
		func() error {
			return readPages(ctx, live, &corev1.PersistentVolumeList{}, volumes.Reduce, &o.Storage.Volumes)
		},
		func() error { return readPages(ctx, live, &storagev1.StorageClassList{}, whole, &o.Storage.Classes) },
		func() error { return readPages(ctx, live, &storagev1.CSIDriverList{}, whole, &o.Storage.Drivers) },
		func() error { return readPages(ctx, live, &storagev1.CSINodeList{}, whole, &o.Storage.CSINodes) },
		func() error {
			return readPages(ctx, live, &storagev1.CSIStorageCapacityList{}, whole, &o.Storage.Capacities)
		},
	} {
		lists.Go(func() error {
			err := read()
			switch {
			case apierrors.IsForbidden(err):
				forbidden.Store(true)
			case meta.IsNoMatchError(err), apierrors.IsNotFound(err): // an older Kubernetes lacks the kind
			default:
				return err
			}

			return nil
		})
	}

	err := lists.Wait()
	if err != nil {
		return fit.Objects{}, err
	}

	o.Storage.Forbidden = forbidden.Load()

	return o, nil
}

func whole[T any](object *T) T { return *object }

// readPages reduces each page of a list before it requests the next. It sets no resource version, because the API
// server would then ignore the size of a page.
func readPages[T, Reduced any](
	ctx context.Context, live client.Reader, empty client.ObjectList, reduce func(*T) Reduced, kept *[]Reduced,
) error {
	for next := ""; ; {
		page := empty.DeepCopyObject().(client.ObjectList)

		err := live.List(ctx, page, client.Limit(pageSize), client.Continue(next))
		if err != nil {
			return fmt.Errorf("read %T: %w", page, err)
		}

		*kept = slices.Grow(*kept, meta.LenList(page)+int(ptr.Deref(page.GetRemainingItemCount(), 0)))

		err = meta.EachListItem(page, func(item runtime.Object) error {
			item.(client.Object).SetManagedFields(nil)
			*kept = append(*kept, reduce(any(item).(*T)))

			return nil
		})

		next = page.GetContinue()
		if err != nil || next == "" {
			return err
		}
	}
}

// FromWatchCache makes the API server answer a list from its memory. Otherwise it may read every object from etcd.
func FromWatchCache() client.ListOption {
	return &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
}
