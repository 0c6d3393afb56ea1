package operated

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
)

const (
	backupsPerPage = 500
	// pickupTime is how long an object without a phase counts as running. An older one was abandoned, or was restored
	// without its status.
	pickupTime = 15 * time.Minute
)

// Backup is one object of an operator.
type Backup struct {
	// Name includes the kind.
	Name, Phase                     string
	HasResult, Succeeded, Repeating bool
	// Ended is the creation of the object if it shows no end.
	Ended time.Time
	// Filter is the field that leaves a part of the database out, or "".
	Filter string
	// HidesLatestRun is true if it shows a failure, although it has run again since.
	HidesLatestRun bool

	// namespace is that of the cluster.
	namespace, cluster string
	labels             map[string]string
	// idle is true if it copies no data, although it may have no result.
	idle bool
}

// Backups lists each kind at most once, so it serves one request. It is safe for concurrent use.
type Backups struct {
	Live     client.Reader
	Versions Versions
	// Namespace is empty for all.
	Namespace string

	// lists has a function for each schema.GroupKind, which returns its backups by namespace.
	lists sync.Map
}

type backupList func() (map[string][]Backup, error)

func (b *Backups) ofKind(ctx context.Context, k operators.BackupKind) (map[string][]Backup, error) {
	kind := schema.GroupKind{Group: k.Group, Kind: k.Kind}
	list, _ := b.lists.LoadOrStore(kind, backupList(sync.OnceValues(func() (map[string][]Backup, error) { return b.list(ctx, kind, k) })))
	return list.(backupList)()
}

func (b *Backups) list(ctx context.Context, kind schema.GroupKind, k operators.BackupKind) (map[string][]Backup, error) {
	namespace := b.Namespace
	if k.Namespace != "" {
		namespace = metav1.NamespaceAll
	}

	profiles, err := b.profilesOf(ctx, k)
	if err != nil {
		return nil, err
	}

	all := map[string][]Backup{}
	err = b.each(ctx, kind, namespace, func(o *unstructured.Unstructured) {
		x, counts := backupOf(o, k)
		if counts {
			x.Filter = filterOf(o, k, profiles[profileKey{x.namespace, x.cluster, valueAt(o, profileName)}])
			all[x.namespace] = append(all[x.namespace], x)
		}
	})
	return all, err
}

func (b *Backups) each(ctx context.Context, kind schema.GroupKind, namespace string, visit func(*unstructured.Unstructured)) error {
	mapping, err := b.Versions(kind)
	if err != nil {
		return err
	}

	for next := ""; ; {
		page := &unstructured.UnstructuredList{}
		page.SetGroupVersionKind(mapping.GroupVersionKind.GroupVersion().WithKind(kind.Kind + "List"))
		err := b.Live.List(ctx, page, client.InNamespace(namespace), client.Limit(backupsPerPage), client.Continue(next))
		if err != nil {
			return err
		}
		for i := range page.Items {
			visit(&page.Items[i])
		}

		next = page.GetContinue()
		if next == "" {
			return nil
		}
	}
}

func backupOf(o *unstructured.Unstructured, k operators.BackupKind) (x Backup, counts bool) {
	x = Backup{namespace: o.GetNamespace(), Name: k.Kind + " " + o.GetName(), labels: o.GetLabels(), Phase: valueAt(o, k.Phase)}
	if namespace := valueAt(o, k.Namespace); namespace != "" && namespace != x.namespace {
		x.Name += " in namespace " + x.namespace
		x.namespace = namespace
	}
	for _, path := range k.Cluster {
		x.cluster = cmp.Or(x.cluster, valueAt(o, path))
	}
	x.Ended, _ = time.Parse(time.RFC3339, valueAt(o, k.Ended))
	x.Ended = cmp.Or(x.Ended, o.GetCreationTimestamp().Time)
	x.Succeeded = slices.Contains(k.Succeeded, x.Phase)
	x.Repeating = slices.Contains(k.Repeating, x.Phase)
	failed := slices.Contains(k.Failed, x.Phase) || slices.Contains(k.Failed, valueAt(o, k.Reason))
	started, _ := time.Parse(time.RFC3339, valueAt(o, k.Started))
	x.HidesLatestRun = failed && started.After(x.Ended)
	x.HasResult = x.Succeeded || failed
	x.idle = slices.Contains(k.Idle, x.Phase) || k.Repeating != nil && !x.Repeating || valueAt(o, k.Mode) == "log"

	isOwn := cmp.Or(valueAt(o, k.ClusterKind), k.OwnKind) == k.OwnKind
	return x, isOwn && !k.Logs.Match(x.labels)
}

// Running reports whether the operator is taking the backup, or is about to.
func (x Backup) Running(now time.Time) bool {
	switch {
	case x.Repeating:
		return true
	case x.HasResult, x.idle:
		return false
	}
	return x.Phase != "" || now.Sub(x.Ended) < pickupTime
}

// Of returns the backups of a pod's cluster, the latest first. The error is that of a kind unless another one was read.
func (b *Backups) Of(ctx context.Context, pod *corev1.Pod) (own []Backup, err error) {
	admin := operators.Of(pod).Administration
	served := false
	for _, k := range admin.Backups {
		all, failure := b.ofKind(ctx, k)
		if err = cmp.Or(failure, err); failure != nil && !meta.IsNoMatchError(failure) {
			return nil, failure
		}
		served = served || failure == nil
		for _, x := range all[pod.Namespace] {
			differs := func(label string) bool { return x.labels[label] != pod.Labels[label] }
			if (k.Cluster == nil || x.cluster == admin.BackupName(pod)) && !slices.ContainsFunc(k.Labels, differs) {
				own = append(own, x)
			}
		}
	}

	if !served {
		return nil, err
	}

	slices.SortStableFunc(own, func(a, b Backup) int { return b.Ended.Compare(a.Ended) })
	return own, nil
}
