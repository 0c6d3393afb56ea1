package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
)

const (
	// These leave a daily and a weekly backup time to finish.
	maxImportantBackupAge, maxBackupAge = 26 * time.Hour, 8 * day
	backupsPerPage                      = 500
)

// Versions finds the version at which the API server serves a kind, as meta.RESTMapper does.
type Versions func(schema.GroupKind) (*meta.RESTMapping, error)

// backup is one that has ended, or is repeating.
type backup struct {
	// namespace is that of the cluster.
	namespace, name, cluster, phase string
	labels                          map[string]string
	succeeded, repeating            bool
	ended                           time.Time
	// filter is the field that leaves a part of the database out, or "".
	filter string
	// hidesLatestRun is true if it shows a failure, although it has run again since.
	hidesLatestRun bool
}

// backups lists each kind at most once for a request.
type backups struct {
	live      client.Reader
	versions  Versions
	namespace string
	// lists has a function for each schema.GroupKind, which returns its backups by namespace.
	lists sync.Map
}

type backupList func() (map[string][]backup, error)

func (b *backups) ofKind(ctx context.Context, k operators.BackupKind) (map[string][]backup, error) {
	kind := schema.GroupKind{Group: k.Group, Kind: k.Kind}
	list, _ := b.lists.LoadOrStore(kind, backupList(sync.OnceValues(func() (map[string][]backup, error) { return b.list(ctx, kind, k) })))
	return list.(backupList)()
}

func (b *backups) list(ctx context.Context, kind schema.GroupKind, k operators.BackupKind) (map[string][]backup, error) {
	namespace := b.namespace
	if k.Namespace != "" {
		namespace = metav1.NamespaceAll
	}

	profiles, err := b.profilesOf(ctx, k)
	if err != nil {
		return nil, err
	}

	all := map[string][]backup{}
	err = b.each(ctx, kind, namespace, func(o *unstructured.Unstructured) {
		x, counts := backupOf(o, k)
		if counts {
			x.filter = filterOf(o, k, profiles[profileKey{x.namespace, x.cluster, valueAt(o, profileName)}])
			all[x.namespace] = append(all[x.namespace], x)
		}
	})
	return all, err
}

func (b *backups) each(ctx context.Context, kind schema.GroupKind, namespace string, visit func(*unstructured.Unstructured)) error {
	mapping, err := b.versions(kind)
	if err != nil {
		return err
	}

	for next := ""; ; {
		page := &unstructured.UnstructuredList{}
		page.SetGroupVersionKind(mapping.GroupVersionKind.GroupVersion().WithKind(kind.Kind + "List"))
		if err := b.live.List(ctx, page, client.InNamespace(namespace), client.Limit(backupsPerPage), client.Continue(next)); err != nil {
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

// valueAt returns "" for a path that is empty, or that the object lacks.
func valueAt(o *unstructured.Unstructured, path string) string {
	var value strings.Builder
	p := jsonpath.New("").AllowMissingKeys(true)
	if path == "" || p.Parse("{"+path+"}") != nil || p.Execute(&value, o.Object) != nil {
		return ""
	}
	return value.String()
}

func backupOf(o *unstructured.Unstructured, k operators.BackupKind) (x backup, counts bool) {
	x = backup{namespace: o.GetNamespace(), name: k.Kind + " " + o.GetName(), labels: o.GetLabels(), phase: valueAt(o, k.Phase)}
	if namespace := valueAt(o, k.Namespace); namespace != "" && namespace != x.namespace {
		x.name += " in namespace " + x.namespace
		x.namespace = namespace
	}
	for _, path := range k.Cluster {
		x.cluster = cmp.Or(x.cluster, valueAt(o, path))
	}
	x.ended, _ = time.Parse(time.RFC3339, valueAt(o, k.Ended))
	x.ended, x.succeeded = cmp.Or(x.ended, o.GetCreationTimestamp().Time), slices.Contains(k.Succeeded, x.phase)
	x.repeating = slices.Contains(k.Repeating, x.phase)
	failed := slices.Contains(k.Failed, x.phase) || slices.Contains(k.Failed, valueAt(o, k.Reason))
	started, _ := time.Parse(time.RFC3339, valueAt(o, k.Started))
	x.hidesLatestRun = failed && started.After(x.ended)
	return x, (x.succeeded || x.repeating || failed) && !k.Logs.Match(x.labels)
}

// ofCluster returns a cluster's backups, the latest first. The error is that of a kind unless another one was read.
func (b *backups) ofCluster(ctx context.Context, c *cluster, admin operators.Administration) (own []backup, err error) {
	pod, served := c.members[0].Pod, false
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
	slices.SortStableFunc(own, func(a, b backup) int { return b.ended.Compare(a.ended) })
	return own, nil
}

func (b *backups) check(ctx context.Context, c *cluster) *agentpb.CheckResult {
	const elsewhere = "check the backups with the tool that takes them, and exempt this check"
	out := &agentpb.CheckResult{Name: "backup", Group: agentpb.GroupBackups, Incomplete: true, Remedy: elsewhere}
	admin := operators.Of(c.members[0].Pod).Administration
	if admin.Backups == nil {
		out.Summary = "the pods have no operator whose backups Mooring can read"
		return out
	}
	own, err := b.ofCluster(ctx, c, admin)
	switch k := admin.Backups[0]; {
	case meta.IsNoMatchError(err):
		out.Summary = fmt.Sprintf("the resource %s.%s is not installed", k.Resource, k.Group)
		return out
	case apierrors.IsForbidden(err):
		out.Summary = "the controller may not list the operator's backups"
		out.Remedy = fmt.Sprintf("apply the ClusterRole mooring-controller of this release, which grants list on %s.%s", k.Resource, k.Group)
		if k.Profiles != nil {
			out.Remedy += " and " + k.Profiles.Resource + "." + k.Group
		}
		return out
	case err != nil:
		out.Summary, out.Remedy = "the backups cannot be listed: "+err.Error(), "inspect again"
		return out
	}
	limit, _ := c.inspection().MaxBackupAge.Parse() // every API server enforces its pattern
	if limit == 0 && c.isImportant() {
		limit = maxImportantBackupAge
	}
	limit = cmp.Or(limit, maxBackupAge)
	age := func(x backup) string { return duration.HumanDuration(max(0, c.now.Sub(x.ended))) }
	fail := func(object, format string, args ...any) {
		out.Items = append(out.Items, &agentpb.CheckItem{Object: object, Evidence: fmt.Sprintf(format, args...)})
	}
	out.Incomplete, out.Summary, out.Remedy = false, "no backup has succeeded", admin.Schedule
	isRecent := func(x backup) bool { return x.succeeded && c.now.Sub(x.ended) <= limit }
	counted := slices.DeleteFunc(slices.Clone(own), func(x backup) bool { return x.filter != "" || x.repeating || x.hidesLatestRun })
	lastFailed := len(counted) > 0 && !counted[0].succeeded
	if !slices.ContainsFunc(counted, isRecent) {
		for _, x := range own {
			switch {
			case x.filter == "" && x.repeating:
				out.Summary = fmt.Sprintf("%s has been running for %s, and shows no earlier result", x.name, age(x))
				out.Remedy = "inspect again when it has ended"
			case x.filter == "" && x.hidesLatestRun && !lastFailed:
				out.Summary = fmt.Sprintf("%s failed %s ago, and does not show the result of its later runs", x.name, age(x))
				out.Remedy = "check its latest Job, and delete its failed Jobs"
			case x.filter != "" && isRecent(x) && !lastFailed:
				out.Summary = fmt.Sprintf("%s may contain only a part of the database, because of %s", x.name, x.filter)
				out.Remedy = "take a backup without that field; if it omits nothing that you need, exempt this check"
			default:
				continue
			}
			out.Incomplete = true
			return out
		}
	}

	own = counted
	if last := slices.IndexFunc(own, func(x backup) bool { return x.succeeded }); last < 0 {
		fail("age", "the operator has no record of a successful backup of the whole database")
	} else {
		out.Summary = fmt.Sprintf("%s succeeded %s ago", own[last].name, age(own[last]))
		if !isRecent(own[last]) {
			fail("age", "the last successful backup is older than %s", duration.HumanDuration(limit))
		}
	}
	if lastFailed {
		fail("result", "%s ended as %q, %s ago", own[0].name, own[0].phase, age(own[0]))
		out.Remedy = "read the status and the events of " + own[0].name + ", remove the cause and take another backup"
	}
	return out
}
