package webhook

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// UsersName identifies the webhook that only records users, like Name. It also has a MutatingWebhookConfiguration.
const UsersName = "mooring-users"

// Users is the webhook that records users.
type Users struct {
	*Registrar
	names     *requester.Registry
	reachable *prometheus.GaugeVec
	probed    atomic.Bool
	// retry is the delay after the last probe if that failed, and otherwise 0.
	retry time.Duration
}

// NewUsers returns the webhook and registers its metric.
func NewUsers(registrar *Registrar, names *requester.Registry, reg prometheus.Registerer) *Users {
	return &Users{Registrar: registrar, names: names, reachable: promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{
		Name: "mooring_controller_users_recorded",
		Help: "1 if the API server calls the webhook that records users, otherwise 0. The leader checks every 30 seconds.",
	}, nil)}
}

// Review adds the user's name to the object, and always allows the request. It calls no server, so it cannot delay a
// halt.
func (u *Users) Review(_ context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
	response := &admissionv1.AdmissionResponse{Allowed: true}
	user := q.UserInfo.Username
	dryRun := q.DryRun != nil && *q.DryRun
	if dryRun && u.names.IsController(user) {
		u.probed.Store(true)
	}
	if q.Operation == admissionv1.Delete {
		var old metav1.PartialObjectMetadata
		if !dryRun && json.Unmarshal(q.OldObject.Raw, &old) == nil && old.DeletionTimestamp == nil {
			u.names.RecordDeletion(old.UID, user)
		}
	} else if annotations := u.names.Stamp(q.OldObject.Raw, q.Object.Raw, user, q.UserInfo.Groups...); annotations != nil {
		// Encoding strings cannot fail.
		response.Patch, _ = json.Marshal([]map[string]any{{"op": "add", "path": "/metadata/annotations", "value": annotations}})
		response.PatchType = new(admissionv1.PatchTypeJSONPatch)
	}
	return response
}

// Reconcile registers the webhook and checks that the API server calls it. It fails open, so nothing else would show
// that it is unreachable.
func (u *Users) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	after, err := u.Registrar.Reconcile(ctx, name)
	if err == nil && u.probe(ctx) {
		u.retry = 0
		u.reachable.WithLabelValues().Set(1)
		return after, nil
	}
	u.reachable.WithLabelValues().Set(0)
	u.retry = min(2*u.retry+time.Second/2, kube.RouteInterval) // a new route takes a moment
	return u.retry, err
}

// probe reports whether a dry run reaches the webhook. It does not matter if a later admission step rejects it.
func (u *Users) probe(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	u.probed.Store(false)
	_ = u.kube.Client.Create(ctx, &v1alpha1.ChaosWorkflow{
		ObjectMeta: metav1.ObjectMeta{Namespace: u.pod.Namespace, Name: UsersName},
		Spec: v1alpha1.ChaosWorkflowSpec{
			Experiments: []v1alpha1.WorkflowExperiment{{Name: "none", Template: "none", Policy: "none"}},
			Steps:       []v1alpha1.WorkflowStep{{Name: "none", Run: []string{"none"}}},
		},
	}, client.DryRunAll)
	return u.probed.Load()
}
