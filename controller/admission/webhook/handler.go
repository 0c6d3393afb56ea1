package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	admissionv1 "k8s.io/api/admission/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/drills/experiment"
	"github.com/mooring-dev/mooring/controller/drills/schedule"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

const (
	// reviewTimeout bounds one review. The API server waits slightly longer, and then accepts the object.
	reviewTimeout = 7 * time.Second
	// maxReviewBytes is enough for two objects, and maxReviews limits the concurrent reviews.
	maxReviewBytes = 8 << 20
	maxReviews     = 16
)

// A Validator rejects an object that its reconciler would reject.
type Validator[T any] interface {
	Validate(ctx context.Context, o *T) (*kube.Rejection, error)
}

// Validators are the components that check each kind of resource.
type Validators struct {
	Experiments interface {
		Validator[v1alpha1.ChaosExperiment]
		ValidateDeferred(context.Context, *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
		CheckCanary(context.Context, *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
	}
	Workflows interface {
		Validator[v1alpha1.ChaosWorkflow]
		Experiment(context.Context, *v1alpha1.ChaosWorkflow, *v1alpha1.WorkflowExperiment,
			string) (*v1alpha1.ChaosExperiment, *kube.Rejection, error)
	}
	Schedules Validator[v1alpha1.ChaosSchedule]
	Resizes   Validator[v1alpha1.InstanceResize]
	// Nodes lists the instances that a node fault would affect.
	Nodes interface {
		Declarations(ctx context.Context, node string) (*agentpb.Policy, error)
	}
}

// Handler answers AdmissionReviews.
type Handler struct {
	// Valid, if set, reports whether an object follows its CRD's validation rules. Set it if the API
	// server does not enforce these rules, because an invalid object is not safe to decode.
	Valid func(object []byte) bool

	kube       *kube.Client
	inventory  *inventory.Inventory
	requesters *requester.Registry
	validators Validators
	busy       chan struct{}
	reviews    *prometheus.CounterVec
}

// NewHandler returns a Handler and registers its metric. Serve it behind Registrar.Protect.
func NewHandler(
	c *kube.Client, inv *inventory.Inventory, requesters *requester.Registry, validators Validators,
	reg prometheus.Registerer,
) *Handler {
	return &Handler{
		kube: c, inventory: inv, requesters: requesters, validators: validators,
		busy: make(chan struct{}, maxReviews),
		reviews: promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_webhook_reviews_total",
			Help: "Admission reviews, by kind and result: allowed, warned, refused or unknown.",
		}, []string{"kind", "result"}),
	}
}

// ServeHTTP answers one AdmissionReview.
func (h *Handler) ServeHTTP(out http.ResponseWriter, in *http.Request) {
	select {
	case h.busy <- struct{}{}:
		defer func() { <-h.busy }()
	default:
		http.Error(out, "too many concurrent admission reviews", http.StatusServiceUnavailable) // the API server then accepts the object without a review
		return
	}
	Reviewer(h.Review).ServeHTTP(out, in)
}

// A Reviewer decides on an admission request. It returns nil to leave the decision to the next leader.
type Reviewer func(context.Context, *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse

// ServeHTTP answers one AdmissionReview.
func (decide Reviewer) ServeHTTP(out http.ResponseWriter, in *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(http.MaxBytesReader(out, in.Body, maxReviewBytes)).Decode(&review); err != nil || review.Request == nil {
		http.Error(out, "the request is not an AdmissionReview", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(in.Context(), reviewTimeout)
	defer cancel()

	review.Response = decide(ctx, review.Request)
	if review.Response == nil {
		requestRetry(out, in)
		return
	}

	review.Response.UID = review.Request.UID
	review.Request = nil
	out.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(out).Encode(&review) // if the API server has stopped waiting, it accepts the object
}

// requestRetry makes the API server repeat a call on a new connection. Its client does that ten times (see checkWait
// in client-go), so the attempts are spread over the timeout that it sends.
func requestRetry(out http.ResponseWriter, in *http.Request) {
	timeout, _ := time.ParseDuration(in.URL.Query().Get("timeout"))
	time.Sleep(min(timeout/10, reviewTimeout))
	out.Header().Set("Connection", "close")
	out.Header().Set("Retry-After", "0")
	http.Error(out, "the leading controller is changing; try again", http.StatusServiceUnavailable)
}

// Review denies a request that the reconciler would certainly reject. It allows all other requests, and
// adds a warning if a check could not run or found a temporary problem.
func (h *Handler) Review(ctx context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
	judge := h.reviewers()[q.Kind.Kind]
	yes := &admissionv1.AdmissionResponse{Allowed: true}
	if judge == nil || q.Operation == admissionv1.Update && unchanged(q) {
		return yes
	}
	if h.Valid != nil && (!h.Valid(q.Object.Raw) || q.Operation == admissionv1.Update && !h.Valid(q.OldObject.Raw)) {
		return yes // package admission decides
	}

	no, err := judge(ctx, q)
	if no != nil && ctx.Err() != nil {
		no.Transient = true // the timeout may be the only cause of the rejection
	}

	result := "allowed"
	switch {
	case err != nil:
		result = "unknown"
		yes.Warnings = []string{"some checks could not run; see the object's status for the result: " + kube.Clip(err.Error())}
	case no != nil && no.Transient:
		result = "warned"
		yes.Warnings = []string{kube.Clip(no.Message)}
	case no != nil:
		result = "refused"
		yes = &admissionv1.AdmissionResponse{Result: &metav1.Status{
			Status:  metav1.StatusFailure,
			Code:    http.StatusForbidden,
			Reason:  metav1.StatusReasonForbidden,
			Message: no.Reason + ": " + no.Message,
		}}
	}

	h.reviews.WithLabelValues(q.Kind.Kind, result).Inc()
	return yes
}

func (h *Handler) reviewers() map[string]func(context.Context, *admissionv1.AdmissionRequest) (*kube.Rejection, error) {
	return map[string]func(context.Context, *admissionv1.AdmissionRequest) (*kube.Rejection, error){
		"ChaosExperiment": decoded(h.experiment), "ChaosSchedule": decoded(h.schedule), "ChaosTemplate": decoded(h.template),
		"ChaosWorkflow": decoded(h.workflow), "InstanceResize": decoded(h.resize), "DatabasePolicy": decoded(h.policy),
	}
}

func decoded[T any](
	by func(context.Context, *admissionv1.AdmissionRequest, *T) (*kube.Rejection, error),
) func(context.Context, *admissionv1.AdmissionRequest) (*kube.Rejection, error) {
	return func(ctx context.Context, q *admissionv1.AdmissionRequest) (*kube.Rejection, error) {
		o := new(T)
		if err := json.Unmarshal(q.Object.Raw, o); err != nil {
			return nil, fmt.Errorf("read object: %w", err)
		}
		return by(ctx, q, o)
	}
}

// unchanged reports whether an update needs no review, because the spec is the same or the object is
// being deleted.
func unchanged(q *admissionv1.AdmissionRequest) bool {
	type object struct {
		Metadata struct {
			DeletionTimestamp *metav1.Time `json:"deletionTimestamp"`
		} `json:"metadata"`
		Spec any `json:"spec"`
	}
	var is, was object
	if json.Unmarshal(q.Object.Raw, &is) != nil || json.Unmarshal(q.OldObject.Raw, &was) != nil {
		return false
	}
	return is.Metadata.DeletionTimestamp != nil || reflect.DeepEqual(is.Spec, was.Spec)
}

// fromController reports whether the Mooring controller sent the request. The webhook allows such
// requests, so that any rejection appears in the object's status.
func (h *Handler) fromController(q *admissionv1.AdmissionRequest) bool {
	return h.requesters.IsController(q.UserInfo.Username)
}

func (h *Handler) experiment(ctx context.Context, q *admissionv1.AdmissionRequest, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error) {
	if h.fromController(q) {
		return nil, nil
	}
	if no, err := h.authorize(ctx, q, &e.Spec); no != nil || err != nil {
		return no, err
	}

	validate := h.validators.Experiments.Validate
	later := !lifecycle.StartAt(e).IsZero()
	if later {
		validate = h.validators.Experiments.ValidateDeferred
	}

	no, err := validate(ctx, e)
	if no == nil && err == nil {
		no, err = h.validators.Experiments.CheckCanary(ctx, e)
	}
	if no != nil && (e.Spec.Suspend || later || no.Busy && e.Spec.StartingDeadline != nil) {
		no.Transient = true // the experiment is checked again before it starts
	}
	return no, err
}

func (h *Handler) schedule(ctx context.Context, q *admissionv1.AdmissionRequest, s *v1alpha1.ChaosSchedule) (*kube.Rejection, error) {
	if h.fromController(q) {
		return nil, nil // the controller only reverts unreviewed changes; see package admission
	}
	if s.Spec.Suspend {
		return nil, nil // suspending is always allowed
	}

	timing, err := h.validators.Schedules.Validate(ctx, s)
	if err != nil || timing != nil && !timing.Transient {
		return timing, err
	}

	// A warning about the times must not hide a missing permission.
	no, err := h.validateRuns(ctx, q, s)
	return cmp.Or(no, timing), err
}

// validateRuns checks the experiment or workflow that a schedule creates.
func (h *Handler) validateRuns(ctx context.Context, q *admissionv1.AdmissionRequest, s *v1alpha1.ChaosSchedule) (*kube.Rejection, error) {
	if s.Spec.Workflow != nil {
		return h.validateWorkflow(ctx, q, schedule.WorkflowOf(s))
	}
	if no, err := h.authorize(ctx, q, s.Spec.Experiment); no != nil || err != nil {
		return no, err
	}
	e := &v1alpha1.ChaosExperiment{ObjectMeta: s.ObjectMeta, Spec: *s.Spec.Experiment}
	if no, err := h.validators.Experiments.ValidateDeferred(ctx, e); no != nil || err != nil {
		return no, err
	}
	return h.validators.Experiments.CheckCanary(ctx, e)
}

func (h *Handler) template(ctx context.Context, q *admissionv1.AdmissionRequest, t *v1alpha1.ChaosTemplate) (*kube.Rejection, error) {
	if no, err := h.authorize(ctx, q, new(t.Experiment(""))); no != nil || err != nil {
		return no, err
	}
	return experiment.ValidateFault(t.UID, &t.Spec.Experiment.Fault, t.Spec.Experiment.Duration.Duration), nil
}

// workflow validates a new workflow.
func (h *Handler) workflow(ctx context.Context, q *admissionv1.AdmissionRequest, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error) {
	if h.fromController(q) || q.Operation == admissionv1.Update {
		return nil, nil
	}
	return h.validateWorkflow(ctx, q, w)
}

// validateWorkflow checks the user's permissions and then the workflow. Permissions come first, so that
// a problem that is only a warning cannot hide a missing permission.
func (h *Handler) validateWorkflow(
	ctx context.Context, q *admissionv1.AdmissionRequest, w *v1alpha1.ChaosWorkflow,
) (*kube.Rejection, error) {
	for i := range w.Spec.Experiments {
		e, _, err := h.validators.Workflows.Experiment(ctx, w, &w.Spec.Experiments[i], "check")
		if err != nil {
			return nil, err
		}
		if e == nil {
			continue // the validation below reports the cause
		}
		if no, err := h.authorize(ctx, q, &e.Spec); no != nil || err != nil {
			return no, err
		}
	}

	no, err := h.validators.Workflows.Validate(ctx, w)
	if no != nil && w.Spec.Suspend {
		no.Transient = true // the workflow is checked again before it starts
	}
	return no, err
}

// resize validates a new resize, and warns about an abort that comes too late.
func (h *Handler) resize(ctx context.Context, q *admissionv1.AdmissionRequest, z *v1alpha1.InstanceResize) (*kube.Rejection, error) {
	var was v1alpha1.InstanceResize
	if q.Operation == admissionv1.Update {
		if err := json.Unmarshal(q.OldObject.Raw, &was); err != nil {
			return nil, fmt.Errorf("read object: %w", err)
		}
		if z.Spec.Abort && !was.Spec.Abort && lifecycle.ResizeFinished(was.Status.Phase) {
			return kube.RejectTransient("Over",
				"the resize has already finished (%s), so abort rolls nothing back: create a new resize with the previous sizes",
				was.Status.Phase), nil
		}
		return nil, nil // nothing else can be changed
	}
	return h.validators.Resizes.Validate(ctx, z)
}

// policy rejects a new policy that is invalid or overlaps another policy. An update only gets a warning,
// so that users can fix a conflict in several steps.
func (h *Handler) policy(ctx context.Context, q *admissionv1.AdmissionRequest, p *v1alpha1.DatabasePolicy) (*kube.Rejection, error) {
	own, err := inventory.Members(ctx, h.kube, p)
	if err != nil {
		return nil, err
	}

	all, err := h.inventory.Policies(ctx, p.Namespace)
	if err != nil {
		return nil, err
	}

	no := inventory.ValidatePolicy(p, all, own)
	if no != nil && q.Operation != admissionv1.Create {
		no.Transient = true
	}
	return no, nil
}

// authorize rejects an experiment that exceeds the user's permissions. The canary sends the credentials
// in a Secret to a Service that the user chooses, so the user must be allowed to read that Secret.
func (h *Handler) authorize(
	ctx context.Context, q *admissionv1.AdmissionRequest, e *v1alpha1.ChaosExperimentSpec,
) (*kube.Rejection, error) {
	if c := e.Canary; c != nil {
		yes, err := h.kube.Allows(ctx, q.UserInfo, authorizationv1.ResourceAttributes{
			Namespace: q.Namespace, Verb: "get", Resource: "secrets", Name: c.SecretRef.Name,
		})
		if err != nil {
			return nil, err
		}
		if !yes {
			return kube.Reject("NotAllowed", "the canary logs in with Secret %q, and %s has no permission to get it",
				c.SecretRef.Name, cmp.Or(q.UserInfo.Username, "this user")), nil
		}
	}
	return h.authorizeFault(ctx, q, &e.Fault, e.Target.Policy)
}

// authorizeFault rejects a fault that the user has no permission for. It checks faults that delete pods,
// select peers in another namespace, or affect other namespaces on the same node. An empty policy means
// all policies in the namespace.
func (h *Handler) authorizeFault(
	ctx context.Context, q *admissionv1.AdmissionRequest, f *v1alpha1.Fault, policy string,
) (*kube.Rejection, error) {
	who := cmp.Or(q.UserInfo.Username, "this user")
	t := faultspec.Traffic(f)
	switch {
	case t != nil && t.PeerNamespace != "" && t.PeerNamespace != q.Namespace:
		yes, err := h.kube.Allows(ctx, q.UserInfo,
			authorizationv1.ResourceAttributes{Namespace: t.PeerNamespace, Verb: "list", Resource: "pods"})
		if !yes && err == nil {
			return kube.Reject("NotAllowed", "the fault's peers are pods in namespace %q, and %s has no permission to list pods there",
				t.PeerNamespace, who), nil
		}
		return nil, err
	case f.PodKill != nil:
		yes, err := h.kube.Allows(ctx, q.UserInfo,
			authorizationv1.ResourceAttributes{Namespace: q.Namespace, Verb: "delete", Resource: "pods"})
		if !yes && err == nil {
			return kube.Reject("NotAllowed", "podKill deletes pods, and %s has no permission to delete pods in namespace %q", who,
				q.Namespace), nil
		}
		return nil, err
	case lifecycle.NodeFault(f):
		others, err := h.colocatedNamespaces(ctx, q.Namespace, policy)
		if err != nil {
			return nil, err
		}

		for _, namespace := range others {
			yes, err := h.kube.Allows(ctx, q.UserInfo, authorizationv1.ResourceAttributes{
				Namespace: namespace,
				Verb:      "create",
				Group:     v1alpha1.GroupVersion().Group,
				Resource:  "chaosexperiments",
			})
			if err != nil {
				return nil, err
			}

			if !yes {
				return kube.Reject("NotAllowed",
					"a node fault can also affect databases in namespace %q, and %s has no permission to create experiments there",
					namespace, who), nil
			}
		}
	}
	return nil, nil
}

// colocatedNamespaces lists the other namespaces whose databases share a node with the policy's pods. An
// empty policy name selects all policies of the namespace.
func (h *Handler) colocatedNamespaces(ctx context.Context, namespace, policy string) ([]string, error) {
	own, err := h.inventory.Policies(ctx, namespace)
	if err != nil {
		return nil, err
	}

	nodes := map[string]bool{}
	found := map[string]bool{}
	for i := range own {
		if policy != "" && own[i].Name != policy {
			continue
		}
		all, err := inventory.Members(ctx, h.kube, &own[i])
		if err != nil {
			return nil, err
		}
		for _, m := range all {
			nodes[m.Pod.Spec.NodeName] = true
		}
	}

	delete(nodes, "") // unscheduled pods have no node
	for node := range nodes {
		all, err := h.validators.Nodes.Declarations(ctx, node)
		if err != nil {
			return nil, err
		}
		for _, d := range all.GetInstances() {
			found[d.GetNamespace()] = true
		}
	}

	delete(found, namespace)
	return slices.Sorted(maps.Keys(found)), nil
}
