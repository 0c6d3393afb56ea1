package crds

import (
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/deploy"
)

func TestOnlyCRDsThatLackSomethingAreOutdated(t *testing.T) {
	scheme := runtime.NewScheme()
	require.NoError(t, apiextensionsv1.AddToScheme(scheme))
	api := fake.NewClientBuilder().WithScheme(scheme).Build()
	registry := prometheus.NewRegistry()
	checker := NewChecker(api, registry, slog.New(slog.DiscardHandler))
	outdated := func() (names []string) {
		checker.checkAll(t.Context())
		families, err := registry.Gather()
		require.NoError(t, err)
		for _, m := range families[0].GetMetric() {
			if m.GetGauge().GetValue() == 1 {
				names = append(names, strings.TrimSuffix(m.GetLabel()[0].GetValue(), ".mooring.dev"))
			}
		}
		return names
	}
	load := func(name string, replace ...string) (crd *apiextensionsv1.CustomResourceDefinition) {
		text, err := fs.ReadFile(deploy.Manifests(), filePrefix+name+".yaml")
		require.NoError(t, err)
		require.NoError(t, yaml.Unmarshal([]byte(strings.NewReplacer(replace...).Replace(string(text))), &crd))
		return crd
	}
	missing := outdated()
	require.Contains(t, missing, "chaostemplates")
	role, err := fs.ReadFile(deploy.Manifests(), "base/controller/rbac.yaml")
	require.NoError(t, err)
	for _, name := range missing {
		require.Contains(t, string(role), name+".mooring.dev", "the controller must be allowed to get each CRD")
		require.NoError(t, api.Create(t.Context(), load(name)))
	}
	require.Empty(t, outdated())

	version := "1"
	for _, c := range []struct {
		old, new string
		want     []string
	}{
		{" clusterLabel:", " other:", []string{"databasepolicies"}},
		{"x-kubernetes-validations:", "ignored:", nil},
		{"- valkey", "- other", []string{"databasepolicies"}},
	} {
		crd := load("databasepolicies", c.old, c.new)
		crd.ResourceVersion = version
		require.NoError(t, api.Update(t.Context(), crd))
		version = crd.ResourceVersion
		require.Equal(t, c.want, outdated(), c.old)
	}
}
