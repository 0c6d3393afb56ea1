package ui

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// shopOnly is a cluster in which the user may query one namespace.
type shopOnly struct{ client.WithWatch }

func (shopOnly) Create(_ context.Context, o client.Object, _ ...client.CreateOption) (err error) {
	q := o.(*v1alpha1.DiagnosticQuery)
	if q.Namespace != "shop" {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "diagnosticqueries"}, "", errors.New("no role"))
	}
	q.Status.Reply, err = query.Seal(q.Spec.PublicKey, []query.InstanceState{{Namespace: "shop", Pod: "orders-0"}})
	return err
}

func (shopOnly) Delete(context.Context, client.Object, ...client.DeleteOption) error { return nil }

func TestOnlyThePrintedAddressHasPages(t *testing.T) {
	c := plugin.NewClient("kubectl mooring", io.Discard, io.Discard)
	s := site{source: &source{client: c, session: &plugin.Session{WithWatch: shopOnly{}, Namespace: "shop"}}, secret: "KEY", now: time.Now}
	for _, x := range []struct {
		method, address string
		status          int
		text            string
	}{
		{"GET", "127.0.0.1:81/KEY/", http.StatusOK, "orders-0"},
		{"GET", "localhost:82/KEY/style.css", http.StatusOK, "--ink"},
		{"GET", "127.0.0.1:81/KEY", http.StatusFound, "/KEY/"},
		{"GET", "127.0.0.1:81/", http.StatusForbidden, "Open the address"},
		{"GET", "127.0.0.1:81/live?of=/", http.StatusForbidden, "Open the address"},
		{"GET", "127.0.0.1:81/KEYS/", http.StatusForbidden, "Open the address"},
		{"GET", "example.com:81/KEY/", http.StatusForbidden, "Open the address"},
		{"POST", "127.0.0.1:81/KEY/", http.StatusMethodNotAllowed, "Not Allowed"},
		{"GET", "127.0.0.1:81/KEY/?namespace=payroll", http.StatusForbidden, "mooring-diagnose with a RoleBinding in payroll"},
		{"GET", "127.0.0.1:81/KEY/instances/payroll/db-0", http.StatusForbidden, "No access to this page"},
		{"GET", "127.0.0.1:81/KEY/nodes", http.StatusForbidden, "mooring-diagnose with a RoleBinding"},
		{"GET", "127.0.0.1:81/KEY/elsewhere", http.StatusNotFound, "Not found"},
	} {
		reply := httptest.NewRecorder()
		s.handler().ServeHTTP(reply, httptest.NewRequest(x.method, "http://"+x.address, nil))
		require.Equal(t, x.status, reply.Code, x.address)
		require.Contains(t, reply.Body.String(), x.text)
		require.Equal(t, "no-referrer", reply.Header().Get("Referrer-Policy"))
	}
}

// wholeFleet is a cluster with one node, in which the user may do anything.
func wholeFleet(t *testing.T) client.WithWatch {
	experiment := fixture.Experiment(time.Now())
	experiment.Status.Report = "lag-report"
	experiment.Status.Verdict = &v1alpha1.ExperimentVerdict{Outcome: v1alpha1.OutcomeNotRecovered}

	_, data, err := (&report.Report{Name: "lag"}).Pack(document.WriteExperiment)
	require.NoError(t, err)
	stored := &corev1.ConfigMap{BinaryData: data}
	stored.Namespace = experiment.Namespace
	stored.Name = experiment.Status.Report

	create := func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) (err error) {
		switch o := o.(type) {
		case *authorizationv1.SelfSubjectAccessReview:
			o.Status.Allowed = true
		case *v1alpha1.DiagnosticQuery:
			require.True(t, o.Namespace == "mooring-system" && o.Spec.AllNamespaces)
			o.Status.Reply, err = query.Seal(o.Spec.PublicKey, []query.NodeState{{Name: "n1", Pool: "core"}})
		}
		return err
	}

	scheme, err := plugin.NewScheme()
	require.NoError(t, err)
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(experiment, stored).
		WithInterceptorFuncs(interceptor.Funcs{Create: create}).Build()
}

func TestNodesAndDrillsAreReadWithTheUsersCredentials(t *testing.T) {
	c := plugin.NewClient("kubectl mooring", io.Discard, io.Discard)
	c.SystemNamespace = "mooring-system"
	s := site{
		source: &source{client: c, session: &plugin.Session{WithWatch: wholeFleet(t), Namespace: "db"}},
		secret: "KEY",
		now:    time.Now,
	}
	s.access = s.source.access(t.Context())

	for path, want := range map[string]string{
		"nodes":                       `href="nodes">Nodes.*href="experiments">Experiments.*NodePool core`,
		"nodes/n1":                    "NodePool core",
		"experiments":                 "lag.*Not recovered.*net-delay",
		"experiments?namespace=other": "No experiments found",
		"experiments/db/lag":          "Verdict: Not recovered",
		"reports/db/lag/html":         "Chaos experiment in namespace",
	} {
		reply := httptest.NewRecorder()
		s.handler().ServeHTTP(reply, httptest.NewRequest(http.MethodGet, "http://localhost/KEY/"+path, nil))
		require.Regexp(t, want, reply.Body.String(), path)
		require.Equal(t, strings.HasSuffix(path, "/html"), strings.Contains(reply.Header().Get("Content-Security-Policy"), "sandbox"), path)
	}
}
