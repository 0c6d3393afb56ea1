package celrules

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// accessReviews allows everything to the user "tester", nothing to others, and fails for the user "unknown".
type accessReviews struct{ client.Client }

func (accessReviews) Create(_ context.Context, o client.Object, _ ...client.CreateOption) error {
	review := o.(*authorizationv1.SubjectAccessReview)
	if review.Spec.User == "unknown" {
		return errors.New("connection refused")
	}
	review.Status.Allowed = review.Spec.User == "tester"
	return nil
}

func newEnforcer() *Enforcer { return New(&kube.Client{Client: accessReviews{}}) }

// experiment returns an experiment with additional spec fields and the record of another one.
func experiment(t *testing.T, generation int64, fields string, recorded *resource) *resource {
	t.Helper()
	data, err := yaml.YAMLToJSON(fmt.Appendf(nil, `{apiVersion: mooring.dev/v1alpha1, kind: ChaosExperiment,
		metadata: {name: e, namespace: shop, uid: u, generation: %d}, spec: {target: {policy: p, role: replica, count: 1},
		fault: {freeze: {}}, duration: 1m, onControlLoss: Recover, onAgentRestart: End, onContainerRestart: End, %s}}`,
		generation, fields))
	require.NoError(t, err)
	r, err := decode(data)
	require.NoError(t, err)
	if recorded != nil {
		r.Status = []byte(encode(map[string]any{"admitted": newRecord(recorded)}))
	}
	return r
}

func viewOf(t *testing.T, e *Enforcer, r *resource) *resource {
	t.Helper()
	data, err := e.rewrite([]byte(encode(r)))
	require.NoError(t, err)
	viewed, err := decode(data)
	require.NoError(t, err)
	return viewed
}

func update(user string, old, r *resource) *admissionv1.AdmissionRequest {
	q := &admissionv1.AdmissionRequest{
		Kind: metav1.GroupVersionKind(r.GroupVersionKind()), Operation: admissionv1.Update, Namespace: r.Namespace,
		Object: runtime.RawExtension{Raw: []byte(encode(r))}, OldObject: runtime.RawExtension{Raw: []byte(encode(old))},
	}
	q.Resource.Resource = "chaosexperiments"
	q.UserInfo.Username = user
	return q
}

func TestOnlyStopsTakeEffectWithoutAReview(t *testing.T) {
	suspended := experiment(t, 1, "suspend: true", nil)
	aborted := experiment(t, 2, "abort: true", nil)
	for name, test := range map[string]struct {
		stored *resource
		want   string
	}{
		"abort":               {experiment(t, 2, "suspend: true, abort: true", suspended), "suspend: true, abort: true"},
		"resume":              {experiment(t, 2, "", suspended), "suspend: true"},
		"abort and a change":  {experiment(t, 2, "abort: true, priority: 9", suspended), "suspend: true, abort: true"},
		"withdrawn abort":     {experiment(t, 3, "", aborted), "abort: true"},
		"unseen abort":        {experiment(t, 3, "suspend: true", suspended), "suspend: true, abort: true"},
		"change of no record": {experiment(t, 2, "", nil), "abort: true"},
	} {
		require.Equal(t, experiment(t, 1, test.want, nil).Spec, viewOf(t, newEnforcer(), test.stored).Spec, name)
	}
}

func TestOnlyAnAdmittedUpdateTakesEffect(t *testing.T) {
	e := newEnforcer()
	old := experiment(t, 1, "suspend: true", experiment(t, 1, "suspend: true", nil))
	resumed := experiment(t, 2, "", old)

	require.EqualValues(t, http.StatusForbidden, e.Review(t.Context(), update("operator", old, resumed)).Result.Code)
	require.EqualValues(t, http.StatusInternalServerError, e.Review(t.Context(), update("unknown", old, resumed)).Result.Code)
	dryRun := update("tester", old, resumed)
	dryRun.DryRun = new(true)
	require.True(t, e.Review(t.Context(), dryRun).Allowed)
	require.Equal(t, old.Spec, viewOf(t, e, resumed).Spec)

	require.True(t, e.Review(t.Context(), update("tester", old, resumed)).Allowed)
	require.Equal(t, resumed.Spec, viewOf(t, e, resumed).Spec)
}

func TestALaterUpdateDoesNotApproveAnUnreviewedOne(t *testing.T) {
	e := newEnforcer()
	admitted := experiment(t, 1, "suspend: true", nil)
	unreviewed := experiment(t, 2, "", admitted)

	denied := e.Review(t.Context(), update("operator", unreviewed, experiment(t, 3, "priority: 1", admitted)))
	require.Contains(t, denied.Result.Message, "removing spec.suspend starts the experiment")

	labeled := experiment(t, 2, "", admitted)
	labeled.Labels = map[string]string{"a": "b"}
	require.True(t, e.Review(t.Context(), update("operator", unreviewed, labeled)).Allowed)
	require.Equal(t, admitted.Spec, viewOf(t, e, labeled).Spec)
}

func TestOnlyRecordedOwnersAreKept(t *testing.T) {
	r := experiment(t, 1, "", nil)
	r.OwnerReferences = []metav1.OwnerReference{{Kind: "ChaosSchedule", UID: "s"}, {Kind: "ConfigMap", UID: "c"}}
	stored := experiment(t, 1, "", r)
	stored.OwnerReferences = append([]metav1.OwnerReference{{Kind: "ChaosWorkflow", UID: "w"}}, r.OwnerReferences...)
	require.Equal(t, r.OwnerReferences, viewOf(t, newEnforcer(), stored).OwnerReferences)
}

func TestAnUnreviewedOwnerDoesNotMakeAResizeAutomatic(t *testing.T) {
	e := newEnforcer()
	manual, err := decode([]byte(`{"kind": "InstanceResize", "apiVersion": "mooring.dev/v1alpha1",
		"metadata": {"name": "z", "namespace": "shop", "uid": "u", "generation": 1,
			"ownerReferences": [{"kind": "DatabasePolicy", "uid": "p"}]},
		"spec": {"target": {"policy": "p"}, "resources": {"memory": "2Gi"}}}`))
	require.NoError(t, err)
	allows := func(user string, r *resource) bool {
		q := update(user, manual, r)
		q.Resource.Resource = "instanceresizes"
		return e.Review(t.Context(), q).Allowed
	}
	require.True(t, allows("operator", manual))
	automatic := *manual
	automatic.OwnerReferences = []metav1.OwnerReference{{Kind: "DatabasePolicy", UID: "p", Controller: new(true)}}
	require.False(t, allows("operator", &automatic))
	require.Empty(t, viewOf(t, e, &automatic).OwnerReferences)
	automatic.Status = []byte(encode(map[string]any{"admitted": newRecord(manual)}))
	require.Empty(t, viewOf(t, e, &automatic).OwnerReferences)
	require.True(t, allows("tester", &automatic))
	require.Len(t, viewOf(t, e, &automatic).OwnerReferences, 1)
}

func TestUsersCannotSetThePendingWrite(t *testing.T) {
	r := experiment(t, 1, "", experiment(t, 1, "", nil))
	r.Annotations = map[string]string{pendingAnnotation: `{"restore": {"spec": {}}}`, kube.InvalidAnnotation: "x"}
	require.Empty(t, viewOf(t, newEnforcer(), r).Annotations)
}

func TestAnInvalidConfigurationHalts(t *testing.T) {
	r, err := decode([]byte(`{"kind": "MooringConfig", "apiVersion": "mooring.dev/v1alpha1",
		"metadata": {"name": "` + v1alpha1.ConfigName + `"},
		"spec": {"chaos": {"maxDuration": "25h"}, "resize": {"suspend": true}}}`))
	require.NoError(t, err)
	require.False(t, newEnforcer().Valid([]byte(encode(r))))
	require.JSONEq(t, `{"chaos": {"halt": true}, "resize": {"suspend": true}}`, encode(viewOf(t, newEnforcer(), r).Spec))
}

func TestTransportRewritesListsAndWatches(t *testing.T) {
	invalid := experiment(t, 1, "", nil)
	invalid.Spec["duration"] = "9999999h"
	const bookmark = `{"type":"BOOKMARK","object":{"kind":"ChaosExperiment","metadata":{"resourceVersion":"7"}}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"kind":"ChaosExperimentList","metadata":{"resourceVersion":"5"},"items":[%s]}
			{"type":"MODIFIED","object":%[1]s}%s`, encode(invalid), bookmark)
	}))
	defer server.Close()
	c := http.Client{Transport: newEnforcer().Transport(server.Client().Transport)}
	response, err := c.Get(server.URL + "/apis/mooring.dev/v1alpha1/chaosexperiments")
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	documents := strings.Split(strings.TrimSpace(string(body)), "\n")
	require.Len(t, documents, 3)
	require.Contains(t, documents[0], `"metadata":{"resourceVersion":"5"}`)
	require.Contains(t, documents[1], `"type":"MODIFIED"`)
	for _, document := range documents[:2] {
		require.Contains(t, document, `"spec":{}`)
		require.Contains(t, document, kube.InvalidAnnotation)
	}
	require.Equal(t, bookmark, documents[2])
}

func TestOnlyReviewedNamesAreVisible(t *testing.T) {
	const key = kube.UserPrefix + "aborted"
	e := newEnforcer()
	old := experiment(t, 1, "", experiment(t, 1, "", nil))
	named := experiment(t, 2, "abort: true", old)
	named.Annotations = map[string]string{key: "tester"}
	require.False(t, e.Review(t.Context(), update("operator", old, named)).Allowed)
	require.True(t, e.Review(t.Context(), update("tester", named, named)).Allowed, "this request does not write the name")
	viewed := viewOf(t, e, named)
	require.NotContains(t, viewed.Annotations, key)
	require.Contains(t, viewed.Annotations[pendingAnnotation], `"annotations":{}`)
	require.Equal(t, named.Spec, viewed.Spec, "the abort does not depend on the name")

	require.True(t, e.Review(t.Context(), update("tester", old, named)).Allowed)
	named.Status = experiment(t, 2, "", viewOf(t, e, named)).Status
	require.Equal(t, named.Annotations, viewOf(t, newEnforcer(), named).Annotations)
}
