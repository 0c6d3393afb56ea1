package integration

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// ask has the webhook judge an object as the API server asks it.
func (w *world) ask(o, old client.Object, change ...func(*admissionv1.AdmissionRequest)) *admissionv1.AdmissionResponse {
	w.Helper()
	kinds, _, err := wiring.NewScheme().ObjectKinds(o)
	require.NoError(w, err)
	q := &admissionv1.AdmissionRequest{
		UID: "q", Kind: metav1.GroupVersionKind{Group: kinds[0].Group, Version: kinds[0].Version, Kind: kinds[0].Kind},
		Operation: admissionv1.Create, Namespace: o.GetNamespace(), UserInfo: authenticationv1.UserInfo{Username: "alice"},
	}
	if old != nil {
		q.Operation = admissionv1.Update
		q.OldObject = runtime.RawExtension{Raw: encode(w, old)}
	}

	q.Object = runtime.RawExtension{Raw: encode(w, o)}
	for _, c := range change {
		c(q)
	}

	w.authorize = func(s authorizationv1.SubjectAccessReviewSpec) bool {
		a := s.ResourceAttributes
		require.Contains(w, []string{"delete pods", "list pods", "get secrets", "create chaosexperiments.mooring.dev"},
			strings.TrimSuffix(a.Verb+" "+a.Resource+"."+a.Group, "."))
		return s.User == "root"
	}
	out := httptest.NewRecorder()
	w.r.Admission.ServeHTTP(out,
		httptest.NewRequest(http.MethodPost, "/here", bytes.NewReader(encode(w, &admissionv1.AdmissionReview{Request: q}))))
	require.Equal(w, http.StatusOK, out.Code)
	var review admissionv1.AdmissionReview
	require.NoError(w, json.Unmarshal(out.Body.Bytes(), &review))
	require.Equal(w, types.UID("q"), review.Response.UID)
	return review.Response
}

func encode(w *world, o any) []byte {
	w.Helper()
	b, err := json.Marshal(o)
	require.NoError(w, err)
	return b
}

// unwritten makes an experiment that is not with the API server yet.
func (w *world) unwritten(change ...func(*v1alpha1.ChaosExperiment)) *v1alpha1.ChaosExperiment {
	w.Helper()
	e := w.experiment(change...)
	require.NoError(w, w.kube.Delete(w.Context(), e.DeepCopy()))
	e.ResourceVersion = ""
	return e
}

func TestWebhookRejectsInvalidResources(t *testing.T) {
	spec := func(change func(*v1alpha1.ChaosExperimentSpec)) func(*world) client.Object {
		return func(w *world) client.Object {
			return w.unwritten(func(e *v1alpha1.ChaosExperiment) { change(&e.Spec) })
		}
	}
	resize := func(change func(*v1alpha1.InstanceResizeSpec)) func(*world) client.Object {
		return func(w *world) client.Object {
			newKubelets(w)
			w.newResize(func(z *v1alpha1.InstanceResize) { change(&z.Spec) })
			z := w.resized("grow")
			require.NoError(w, w.kube.Delete(w.Context(), z.DeepCopy()))
			return z
		}
	}
	for name, row := range map[string]struct {
		object func(*world) client.Object
		says   string // what it is refused for, empty where it is taken
		warns  string
	}{
		"experiment": {object: spec(func(*v1alpha1.ChaosExperimentSpec) {})},
		"fault that cannot be": {object: spec(func(s *v1alpha1.ChaosExperimentSpec) {
			s.Fault = v1alpha1.Fault{
				NetworkDelay: &v1alpha1.NetworkDelay{Delay: metav1.Duration{Duration: time.Second}, Jitter: new(crdtypes.Duration("2s"))},
			}
		}), says: "InvalidFault"},
		"whole cluster": {object: spec(func(s *v1alpha1.ChaosExperimentSpec) {
			s.Target.Role = ""
			s.Target.Count = percentage("100%")
		}), says: "TooManyAffected"},
		"no policy yet": {
			object: spec(func(s *v1alpha1.ChaosExperimentSpec) { s.Target.Policy = "later" }),
			warns:  `DatabasePolicy "later" not found`,
		},
		"node cannot": {object: func(w *world) client.Object {
			for _, n := range w.agents.nodes {
				n.reply.Capabilities = []*agentpb.Capability{{Name: "net-delay", Detail: "no netem here"}}
			}
			return w.unwritten()
		}, says: "no netem here"},
		"agent objects": {object: func(w *world) client.Object {
			w.agents.hook = func(string, *agentpb.ApplyRequest) error {
				return status.Error(codes.FailedPrecondition, "it is frozen already")
			}
			return w.unwritten()
		}, says: "it is frozen already"},
		"resize":           {object: resize(func(*v1alpha1.InstanceResizeSpec) {})},
		"resize of nobody": {object: resize(func(z *v1alpha1.InstanceResizeSpec) { z.Target.Cluster = "x" }), says: "NoMatch"},
		"resize without end": {
			object: resize(func(z *v1alpha1.InstanceResizeSpec) { z.Resources.Memory = new(resource.MustParse("0")) }),
			says:   "must be greater than 0",
		},
		"policy of others' pods": {object: func(*world) client.Object {
			p := fixture.Policy()
			p.Name = "mine"
			return p
		}, says: "Conflict"},
		"schedule of no day": {object: func(*world) client.Object {
			return &v1alpha1.ChaosSchedule{
				ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "s"},
				Spec:       v1alpha1.ChaosScheduleSpec{Schedule: "0 0 31 2 *"},
			}
		}, says: reasonBadSchedule},
		"template that cannot be": {object: func(*world) client.Object {
			return &v1alpha1.ChaosTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "t"},
				Spec: v1alpha1.ChaosTemplateSpec{Experiment: v1alpha1.TemplateExperiment{
					Fault:    v1alpha1.Fault{NetworkPartition: &v1alpha1.NetworkPartition{}},
					Duration: metav1.Duration{Duration: -time.Second},
				}}}
		}, says: "InvalidFault"},
		"workflow without its template": {object: func(*world) client.Object {
			return &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "w"}, Spec: v1alpha1.ChaosWorkflowSpec{
				Experiments: []v1alpha1.WorkflowExperiment{{Name: "a", Template: "later", Policy: "pg"}},
				Steps:       []v1alpha1.WorkflowStep{{Name: "s", Run: []string{"a"}}},
			}}
		}, warns: `ChaosTemplate "later" not found`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			r := w.ask(row.object(w), nil)
			require.Equal(t, row.says == "", r.Allowed, "%v", r.Result)
			if row.says != "" {
				require.Contains(t, r.Result.Message, row.says)
			}
			if row.warns == "" {
				require.Empty(t, r.Warnings)
			} else {
				require.Contains(t, r.Warnings[0], row.warns)
			}
			require.Empty(t, w.agents.inForce(), "looking changes nothing")
		})
	}
}

func TestWebhookAllowsPolicyRepairs(t *testing.T) {
	w := newWorld(t)
	p := fixture.Policy()
	old := fixture.Policy()
	p.Name = "mine"
	old.Name = "mine"
	old.Spec.Engine = "mysql"
	r := w.ask(p, old)
	require.True(t, r.Allowed)
	require.Contains(t, r.Warnings[0], `"pg"`)
}

func TestPodKillRequiresDeletePermission(t *testing.T) {
	w := newWorld(t)
	kill := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{Unowned: true}}
	e := w.unwritten(func(e *v1alpha1.ChaosExperiment) { e.Spec.Fault = kill })
	root := func(q *admissionv1.AdmissionRequest) { q.UserInfo.Username = "root" }
	t3 := &v1alpha1.ChaosTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "t"}, Spec: v1alpha1.ChaosTemplateSpec{
		Experiment: v1alpha1.TemplateExperiment{Fault: kill, Duration: metav1.Duration{Duration: time.Minute}},
	}}
	s := &v1alpha1.ChaosSchedule{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "s"},
		Spec:       v1alpha1.ChaosScheduleSpec{Schedule: "@daily", Experiment: &e.Spec},
	}
	require.NoError(t, w.kube.Create(t.Context(), t3.DeepCopy()))
	o := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "w", UID: "w"}, Spec: v1alpha1.ChaosWorkflowSpec{
		Experiments: []v1alpha1.WorkflowExperiment{{Name: "a", Template: "t", Policy: "pg"}},
		Steps:       []v1alpha1.WorkflowStep{{Name: "s", Run: []string{"a"}}},
		Rights:      &v1alpha1.WorkflowRights{DeletePods: true},
	}}
	nightly := &v1alpha1.ChaosSchedule{ObjectMeta: s.ObjectMeta, Spec: v1alpha1.ChaosScheduleSpec{Schedule: "@daily", Workflow: &o.Spec}}
	unready := o.DeepCopy() // of which there would only be a warning otherwise
	unready.Spec.Experiments = append(unready.Spec.Experiments, v1alpha1.WorkflowExperiment{Name: "b", Template: "later", Policy: "pg"})
	for _, o := range []client.Object{e, t3, s, o, nightly, unready} {
		r := w.ask(o, nil)
		require.False(t, r.Allowed)
		require.Contains(t, r.Result.Message, `alice has no permission to delete pods in namespace "db"`)
		r = w.ask(o, nil, root)
		require.True(t, r.Allowed, "%v", r.Result)
	}
}

func TestPeerSelectionRequiresListPermission(t *testing.T) {
	w := newWorld(t)
	w.addresses()
	web := fixture.Pod(0)
	web.Namespace = "shop"
	web.Name = "web"
	web.UID = "web"
	web.Labels = map[string]string{"app": "web"}
	web.Status.PodIPs = []corev1.PodIP{{IP: "10.3.0.1"}}
	require.NoError(t, w.kube.Create(t.Context(), web))
	from := func(namespace string) *v1alpha1.ChaosExperiment {
		return w.unwritten(func(e *v1alpha1.ChaosExperiment) {
			n := &e.Spec.Fault.NetworkDelay.NetworkTraffic
			n.PeerNamespace = namespace
			n.PeerPods = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
		})
	}
	r := w.ask(from("shop"), nil)
	require.False(t, r.Allowed)
	require.Contains(t, r.Result.Message, `pods in namespace "shop", and alice has no permission to list pods`)
	r = w.ask(from("shop"), nil, func(q *admissionv1.AdmissionRequest) { q.UserInfo.Username = "root" })
	require.True(t, r.Allowed, "%v", r.Result)
	require.Empty(t, r.Warnings)
	require.Contains(t, w.ask(from("db"), nil).Warnings[0], "no peer", "who breaks databases there sees its pods, too")
}

func TestNodeFaultRequiresPermissionForAllDatabases(t *testing.T) {
	w := nodeWorld(t)
	e := w.unwritten(ofNode(restart()))
	createdBy("root")(e) // as the other webhook records the request that is allowed
	template := &v1alpha1.ChaosTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "t"}, Spec: v1alpha1.ChaosTemplateSpec{
		Experiment: v1alpha1.TemplateExperiment{Fault: restart(), Duration: metav1.Duration{Duration: time.Minute}},
	}}
	require.NoError(t, w.kube.Create(t.Context(), template.DeepCopy()))
	for _, o := range []client.Object{
		e, template,
		&v1alpha1.ChaosSchedule{
			ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "s"},
			Spec:       v1alpha1.ChaosScheduleSpec{Schedule: "@daily", Experiment: &e.Spec},
		},
		&v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "w", UID: "w"}, Spec: v1alpha1.ChaosWorkflowSpec{
			Experiments: []v1alpha1.WorkflowExperiment{{Name: "a", Template: "t", Policy: "pg"}},
			Steps:       []v1alpha1.WorkflowStep{{Name: "s", Run: []string{"a"}}},
		}},
	} {
		r := w.ask(o, nil)
		require.False(t, r.Allowed)
		require.Contains(t, r.Result.Message, `databases in namespace "shop", and alice has no permission to create experiments there`)
		require.True(t, w.ask(o, nil, func(q *admissionv1.AdmissionRequest) { q.UserInfo.Username = "root" }).Allowed)
	}

	for i := range 3 {
		pod := w.pod(i)
		pod.Namespace = "shop"
		require.NoError(t, w.kube.Delete(t.Context(), pod))
	}
	require.True(t, w.ask(e, nil).Allowed, "nobody else is on these nodes")
}

func TestInvalidResourceCanBeSuspendedAndDeleted(t *testing.T) {
	w := newWorld(t)
	s := &v1alpha1.ChaosSchedule{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "s"},
		Spec:       v1alpha1.ChaosScheduleSpec{Schedule: "0 0 31 2 *"},
	}
	with := func(change func(*v1alpha1.ChaosSchedule)) bool {
		after := s.DeepCopy()
		change(after)
		return w.ask(after, s).Allowed
	}
	require.True(t, with(func(s *v1alpha1.ChaosSchedule) { s.Labels = map[string]string{"a": "b"} }))
	require.True(t, with(func(s *v1alpha1.ChaosSchedule) { s.Spec.Suspend = true }))
	require.False(t, with(func(s *v1alpha1.ChaosSchedule) { s.Spec.Schedule = "0 0 30 2 *" }))
	require.True(t, with(func(s *v1alpha1.ChaosSchedule) {
		s.Spec.Schedule = "0 0 30 2 *"
		s.DeletionTimestamp = &metav1.Time{Time: w.clock}
	}))
}

func TestTheControllersOwnExperimentsAreTaken(t *testing.T) {
	w := newWorld(t)
	e := w.unwritten(func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Fault = v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
		e.OwnerReferences = []metav1.OwnerReference{
			{APIVersion: "mooring.dev/v1alpha1", Kind: "ChaosSchedule", Name: "nightly", UID: "s", Controller: new(true)},
		}
	})
	require.False(t, w.ask(e, nil).Allowed, "anybody can claim an owner")
	require.True(t, w.ask(e, nil, func(q *admissionv1.AdmissionRequest) {
		q.UserInfo.Username = "system:serviceaccount:mooring-system:mooring-controller"
	}).Allowed)
}

func TestAnUndecodableObjectIsAllowedWithAWarning(t *testing.T) {
	w := newWorld(t)
	r := w.ask(fixture.Policy(), nil, func(q *admissionv1.AdmissionRequest) { q.Object.Raw = []byte(`{"spec": 5}`) })
	require.True(t, r.Allowed, "the API server's own checks come first and last")
	require.NotEmpty(t, r.Warnings)
}

// TestAPIServerReachesTheLeadersWebhook asks it as the API server does: by the address, the
// name and the authority that are written for it.
func TestAPIServerReachesTheLeadersWebhook(t *testing.T) {
	w := newWorld(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	port := int32(l.Addr().(*net.TCPAddr).Port)
	w.fresh(func(d *wiring.Dependencies) { d.WebhookPort = port })
	place := func() error {
		_, err := w.r.reconcile(t.Context(), key{kind: kindWebhook})
		return err
	}
	require.ErrorContains(t, place(), "mooring-controller-1")
	require.NoError(t, w.kube.Create(t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "mooring-system", Name: "mooring-controller-1"},
		Status:     corev1.PodStatus{PodIP: "127.0.0.1"},
	}))
	require.NoError(t, place(), "somebody may have deleted the configuration")
	require.NoError(t, w.kube.Create(t.Context(), &admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: webhookName}, Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			Name: "webhook.mooring.dev",
			ClientConfig: admissionregistrationv1.WebhookClientConfig{
				Service: &admissionregistrationv1.ServiceReference{Namespace: "mooring-system", Name: webhookName},
			},
		}},
	}))
	require.NoError(t, place())

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- w.r.ServeWebhook(ctx, l) }()
	call := func() error {
		var c admissionregistrationv1.ValidatingWebhookConfiguration
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Name: webhookName}, &c))
		var s discoveryv1.EndpointSlice
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "mooring-system", Name: webhookName}, &s))
		require.Equal(t, []string{"127.0.0.1"}, s.Endpoints[0].Addresses)
		require.Equal(t, port, *s.Ports[0].Port)
		require.Regexp(t, "^/[a-z0-9]+$", *c.Webhooks[0].ClientConfig.Service.Path, "the API server takes no other")
		roots := x509.NewCertPool()
		require.True(t, roots.AppendCertsFromPEM(c.Webhooks[0].ClientConfig.CABundle))
		server := http.Client{
			Transport: &http.Transport{
				TLSClientConfig:   &tls.Config{RootCAs: roots, ServerName: "mooring-webhook.mooring-system.svc"},
				DisableKeepAlives: true,
			},
		}
		r, err := server.Post("https://"+l.Addr().String()+*c.Webhooks[0].ClientConfig.Service.Path, "application/json",
			bytes.NewReader([]byte("{}")))
		if err != nil {
			return err
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		require.Contains(t, string(b), "AdmissionReview")
		return err
	}
	require.NoError(t, call())
	require.NoError(t, fixture.Flood(t.Context(), l.Addr().String(), 2*wiring.MaxClients))
	require.NoError(t, call())

	// The certificate is renewed after three months.
	w.after(certificateFor + time.Hour)
	bundle := func() []byte {
		var c admissionregistrationv1.ValidatingWebhookConfiguration
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Name: webhookName}, &c))
		return c.Webhooks[0].ClientConfig.CABundle
	}
	before := bundle()
	require.NoError(t, place())
	require.NotEqual(t, before, bundle())
	require.NoError(t, call())
	cancel()
	require.NoError(t, <-ended)
}

// FuzzReview has the webhook judge any object of any kind: it answers, whatever that is.
func FuzzReview(f *testing.F) {
	f.Add("ChaosExperiment",
		[]byte(`{"spec":{"target":{"policy":"pg","count":"101%"},"fault":{"networkDelay":{"delay":"-1s"}},"duration":"1ns"}}`), true)
	f.Add("ChaosSchedule", []byte(`{"spec":{"schedule":"@every 1ns","timeZone":"../../etc"}}`), false)
	f.Add("ChaosTemplate", []byte(`{"spec":{"experiment":{"fault":{}}}}`), true)
	f.Add("ChaosWorkflow", []byte(`{"spec":{"steps":[{}],"experiments":[{"template":"x"}],"approved":["",""]}}`), false)
	f.Add("InstanceResize", []byte(`{"spec":{"target":{"policy":"pg"},"resources":{"cpu":"1e99","memory":-1},"timeout":"x"}}`), true)
	f.Add("DatabasePolicy",
		[]byte(`{"metadata":{"namespace":"db"},"spec":{"selector":{"matchExpressions":[{"operator":"?"}]},"role":{}}}`), true)
	f.Fuzz(func(t *testing.T, kind string, object []byte, create bool) {
		w := newWorld(t)
		q := &admissionv1.AdmissionRequest{
			Kind:      metav1.GroupVersionKind{Kind: kind},
			Operation: admissionv1.Update,
			Namespace: "db",
			Object:    runtime.RawExtension{Raw: object},
			OldObject: runtime.RawExtension{Raw: []byte("{}")},
		}
		if create {
			q.Operation = admissionv1.Create
		}

		w.authorize = func(authorizationv1.SubjectAccessReviewSpec) bool { return true }
		r := w.r.Admission.Review(t.Context(), q)
		require.Equal(t, r.Allowed, r.Result == nil)
		require.Empty(t, w.agents.inForce())
	})
}
