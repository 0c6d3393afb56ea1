package experiment

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

func TestAFaultNeedsItsOwnCapability(t *testing.T) {
	able := func(name string) *agentpb.Capability { return &agentpb.Capability{Name: name, Ok: true} }
	unable := func(name string) *agentpb.Capability { return &agentpb.Capability{Name: name, Detail: "no module"} }
	for name, tt := range map[string]struct {
		says []*agentpb.Capability
		why  string // it cannot, empty where it can
	}{
		"no netem":    {says: []*agentpb.Capability{unable("net-delay"), able("net-loss")}},
		"netem alone": {says: []*agentpb.Capability{able("net-delay"), unable("net-loss")}, why: "(capability net-loss): no module"},
		"neither":     {says: []*agentpb.Capability{able("freeze")}, why: "(capability net-loss): the agent did not probe this capability"},
	} {
		t.Run(name, func(t *testing.T) {
			in := inventory.Instance{Status: fleet.Status{Reply: &agentpb.StatusReply{Capabilities: tt.says}}}
			no := checkCapable(in, inventory.Member{Pod: fixture.Pod(1)}, "net-partition")
			if tt.why == "" {
				require.Nil(t, no)
				return
			}
			require.NotNil(t, no)
			require.Contains(t, no.Message, tt.why)
		})
	}
}

func TestPodKillAcceptsAnOperatorThatIsNotTheController(t *testing.T) {
	pod := fixture.Pod(0)
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "oceanbase.oceanbase.com/v1alpha1", Kind: "OBServer"}}
	require.Nil(t, checkOwned(&v1alpha1.PodKill{}, pod))
	pod.OwnerReferences[0].APIVersion = "example.com/v1"
	require.Equal(t, "Unowned", checkOwned(&v1alpha1.PodKill{}, pod).Reason)
}

func TestPrometheusIsAskedForOneValue(t *testing.T) {
	reply := ""
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if in.Header.Get("Authorization") != "Bearer secret" || in.FormValue("query") != "up" {
			out.WriteHeader(http.StatusUnauthorized)
			return
		}
		out.Header().Set("Content-Type", "application/json")
		_, _ = out.Write([]byte(reply))
	}))
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(token, []byte("secret\n"), 0o600))
	ask, err := NewQuerier(server.URL, token, "")
	require.NoError(t, err)
	for text, want := range map[string]any{
		`{"status":"success","data":{"resultType":"scalar","result":[1,"1.5"]}}`:                                                            1.5,
		`{"status":"success","data":{"resultType":"vector","result":[{"metric":{"job":"a"},"value":[1,"7"]}]}}`:                             7.0,
		`{"status":"success","data":{"resultType":"vector","result":[]}}`:                                                                   "no result",
		`{"status":"success","data":{"resultType":"vector","result":[{"metric":{"a":"1"},"value":[1,"7"]},{"metric":{},"value":[1,"7"]}]}}`: "2 series",
		`{"status":"success","data":{"resultType":"string","result":[1,"x"]}}`:                                                              "string",
		`{"status":"error","errorType":"bad_data","error":"parse error"}`:                                                                   "parse error",
	} {
		reply = text
		v, err := ask(t.Context(), "up")
		if says, bad := want.(string); bad {
			require.ErrorContains(t, err, says)
			continue
		}
		require.NoError(t, err)
		require.InDelta(t, want, v, 0)
	}

	none, err := NewQuerier("", "", "")
	require.NoError(t, err)
	require.Nil(t, none)
	_, err = NewQuerier("https://x", "", token)
	require.ErrorContains(t, err, "contains no certificate")
}

// TestScenariosOfTheLibraryAreTaken holds deploy/scenarios to what an experiment is refused
// for before anybody looks at a database, with the policy of deploy/examples.
func TestScenariosOfTheLibraryAreTaken(t *testing.T) {
	read := func(path string, into any) {
		t.Helper()
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, yaml.UnmarshalStrict(text, into))
	}
	var policy v1alpha1.DatabasePolicy
	read("../../../deploy/examples/databasepolicy.yaml", &policy)
	paths, err := filepath.Glob("../../../deploy/scenarios/*.yaml")
	require.NoError(t, err)
	paths = slices.DeleteFunc(paths, func(path string) bool { return filepath.Base(path) == "kustomization.yaml" })
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			var template v1alpha1.ChaosTemplate
			read(path, &template)
			e := &v1alpha1.ChaosExperiment{Spec: template.Experiment(policy.Name)}
			e.UID = "u"
			if slices.Contains(template.Spec.Ask, "accept") {
				require.NotNil(t, checkPolicy(e, &policy), "the template accepts no damage for the user")
				require.NoError(t, faultspec.Set(&e.Spec.Fault, "accept", "damage"))
			}

			require.Nil(t, checkPolicy(e, &policy))
			first := template.Spec.Emergency[0]
			if kind, _ := faultspec.Of(&e.Spec.Fault); hasDuration(kind) {
				require.Contains(t, first, "kubectl mooring chaos abort NAME")
				for i := range e.Spec.Guards {
					require.GreaterOrEqual(t, e.Spec.Duration.Duration, guardWindow(&e.Spec.Guards[i])+guardLate,
						"the guard could end nothing")
				}
			} else {
				require.Empty(t, e.Spec.Guards, "a guard could end nothing")
				require.Contains(t, first, "There is no fault to end")
			}
		})
	}
}
