package reporting

import (
	"context"
	"fmt"
	"maps"
	"path"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/drills/archive"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	// filesTimeout bounds writing a report's files.
	filesTimeout = 10 * time.Second
	// archiveBackoff is the pause after a failed write, so that reports do not queue behind an unresponsive archive.
	archiveBackoff = time.Minute
	// maxUnstored bounds the memory for reports that wait to be stored.
	maxUnstored = 16
	// folderLabel selects a subfolder of the namespace's folder in the archive. The value is safe in a
	// path, because a label value cannot contain a slash or consist only of dots.
	folderLabel = "mooring.dev/folder"
)

// FolderLabels returns the folder label that objects created by o inherit, or nil. It ignores a folder
// name that ends in .html or .json, because the directory could collide with a report file.
func FolderLabels(o metav1.Object) map[string]string {
	folder := o.GetLabels()[folderLabel]
	if end := path.Ext(folder); folder == "" || end == ".html" || end == ".json" {
		return nil
	}
	return map[string]string{folderLabel: folder}
}

// reportFiles is the state of the archive and of the reports that are not stored everywhere yet.
type reportFiles struct {
	// archive is nil if reports are stored only in ConfigMaps.
	archive *archive.Archive
	retryAt time.Time
	// unstored keeps reports for a retry, by experiment UID. Creating a report again later would lose
	// measurements.
	unstored map[types.UID]*packedReport
}

// packedReport is the result of report.Pack.
type packedReport struct {
	made        time.Time
	whole, fits map[string][]byte
	verdict     *v1alpha1.ExperimentVerdict
}

// retain keeps a report for the next attempt to store it, if there is room.
func (f *reportFiles) retain(uid types.UID, p *packedReport) {
	if f.unstored == nil {
		f.unstored = map[types.UID]*packedReport{}
	}
	maps.DeleteFunc(f.unstored, func(_ types.UID, old *packedReport) bool { return p.made.Sub(old.made) > reportUntil })
	if len(f.unstored) < maxUnstored {
		f.unstored[uid] = p
	}
}

func (f *reportFiles) backoff(now time.Time) time.Duration { return f.retryAt.Sub(now) }

// storeFiles writes a report to the archive as HTML and JSON, and stores its URL in *where. It returns
// the retry interval, or 0.
func (r *Reporter) storeFiles(ctx context.Context, of client.Object, where *string, data map[string][]byte) time.Duration {
	if r.files.archive == nil || *where != "" {
		return 0
	}
	if rest := r.files.backoff(r.now()); rest > 0 {
		return rest
	}

	soon, cancel := context.WithTimeout(ctx, filesTimeout)
	defer cancel()
	name := path.Join(of.GetNamespace(), FolderLabels(of)[folderLabel], reportName(of))
	err := r.writeFile(soon, name+".json", data, report.JSONKey)
	if err == nil {
		err = r.writeFile(soon, name+".html", data, report.HTMLKey)
	}

	url := r.files.archive.URL(name + ".html")
	switch {
	case err == nil:
		*where = url
		return 0
	case ctx.Err() != nil: // this controller is stopping, and the next leader retries
		return reportRetry
	default:
		r.files.retryAt = r.now().Add(archiveBackoff)
		r.unwritten.Inc()
		r.log.Warn("failed to archive the report, will retry", "component", "chaos", "of", of.GetNamespace()+"/"+of.GetName(), "url", url,
			"err", err)
		r.kube.Events.Eventf(of, nil, corev1.EventTypeWarning, "ReportNotWritten", "Report", "%s",
			kube.Clip("failed to write the report to "+url+" (retrying for up to an hour): "+err.Error()))
		return reportRetry
	}
}

func (r *Reporter) writeFile(ctx context.Context, name string, data map[string][]byte, key string) error {
	text, err := report.Unpack(data, key)
	if err != nil {
		return err
	}
	return r.files.archive.Put(ctx, name, text)
}

// storeConfigMap writes a report to a ConfigMap owned by the experiment or workflow, and stores the
// ConfigMap's name in *name. It returns the retry interval, or 0.
func (r *Reporter) storeConfigMap(ctx context.Context, of client.Object, name *string, data map[string][]byte) (time.Duration, error) {
	if *name != "" {
		return 0, nil
	}

	immutable := true
	m := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: of.GetNamespace(),
			Name:      reportName(of),
			Labels:    map[string]string{"app.kubernetes.io/part-of": "mooring"},
		},
		Immutable: &immutable, BinaryData: data,
	}
	if err := controllerutil.SetControllerReference(of, m, r.kube.Scheme()); err != nil {
		return 0, fmt.Errorf("set owner of report: %w", err)
	}

	err := r.kube.Create(ctx, m)
	switch {
	case apierrors.IsAlreadyExists(err): // a previous attempt stored it but did not update the status
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err), apierrors.IsRequestEntityTooLargeError(err):
		r.log.Warn("failed to store the report, will retry", "component", "chaos", "of", of.GetNamespace()+"/"+of.GetName(), "err", err)
		return reportRetry, nil
	case err != nil:
		return 0, fmt.Errorf("store report: %w", err)
	}

	*name = m.Name
	return 0, nil
}

// reportName includes part of the UID, so that a recreated object gets its own report.
func reportName(of client.Object) string {
	name := of.GetName()
	uid := of.GetUID()
	return fmt.Sprintf("%s-report-%s", strings.TrimRight(name[:min(200, len(name))], "-."), uid[:min(8, len(uid))])
}

// incomplete reports whether a report is missing from its ConfigMap or from the archive.
func (r *Reporter) incomplete(configMap, url string) bool {
	return configMap == "" || r.files.archive != nil && url == ""
}
