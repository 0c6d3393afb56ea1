package deploy

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// scenarios are the files of the library.
func scenarios(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(files(t, "scenarios", "*.yaml"), func(path string) bool { return filepath.Base(path) == "kustomization.yaml" })
}

// Whether the controller takes their faults is tested there.
func TestScenariosBecomeExperiments(t *testing.T) {
	paths := scenarios(t)
	require.GreaterOrEqual(t, len(paths), 20)
	installed := byName(kustomize(t, "scenarios"))
	require.Len(t, installed, len(paths), "kustomization.yaml names all of them")
	experiments := definitions(t)["ChaosExperiment"]
	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(path), ".yaml")
		t.Run(name, func(t *testing.T) {
			require.Contains(t, installed, "ChaosTemplate "+name)
			template, ok := typed(t, installed["ChaosTemplate "+name]).(*v1alpha1.ChaosTemplate)
			require.True(t, ok)
			require.Empty(t, template.Namespace, "it is for whatever namespace it is applied to")
			require.LessOrEqual(t, len(template.Spec.Proves), 120, "kubectl mooring chaos templates has a line for it")
			text, err := yaml.Marshal(&v1alpha1.ChaosExperiment{
				TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion().String(), Kind: "ChaosExperiment"},
				ObjectMeta: metav1.ObjectMeta{Name: name},
				Spec:       template.Experiment("orders"),
			})
			require.NoError(t, err)
			require.NotRegexp(t, `(?m)^ *(accept|acceptRisks|allowWiderOutage):`, string(text), "only the user accepts a risk")
			_, errs := experiments.judge(t, strings.Replace(string(text), "status: {}\n", "", 1), nil)
			require.Empty(t, errs)
		})
	}
}
