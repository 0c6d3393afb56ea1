package install

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/rest"
)

func request(options map[string]string) Request {
	return Request{Namespace: defaultNamespace, Registry: "registry.example.com", Version: "v1.0.0", Options: options}
}

func enabledOptions(s settings) map[string]string {
	options := map[string]string{}
	for _, o := range Options() {
		if s.has(o.Name) {
			options[o.Name] = cmp.Or(s.options[o.Name], Enabled)
		}
	}
	return options
}

func TestImageSelection(t *testing.T) {
	installed := settings{agentImage: "old:5000/agent:pinned@sha256:abc", version: "v1.0.0"}
	for name, test := range map[string]struct {
		request Request
		want    string
	}{
		"same CLI":     {Request{Version: "v1.0.0"}, "old:5000/agent:pinned@sha256:abc"},
		"new CLI":      {Request{Version: "v1.1.0+dirty"}, "old:5000/agent:v1.1.0_dirty"},
		"tag":          {Request{Version: "v1.0.0", Tag: "next"}, "old:5000/agent:next"},
		"new registry": {Request{Version: "v1.0.0", Registry: "new:443/db/"}, "new:443/db/mooring-agent:v1.0.0"},
	} {
		got, err := test.request.resolve(installed)
		require.NoError(t, err, name)
		require.Equal(t, test.want, got.agentImage, name)
	}
	require.Equal(t, "r:5000/db/mooring-controller:v1", siblingImage("r:5000/db/mooring-agent:v1@sha256:abc", controllerName))
}

func TestInvalidRequestsNameTheFlag(t *testing.T) {
	for want, r := range map[string]Request{
		"--registry is required":        {Namespace: "a", Tag: "t"},
		`--registry "https://r" is`:     {Namespace: "a", Registry: "https://r", Tag: "t"},
		`--registry "r/agent:v1" is`:    {Namespace: "a", Registry: "r/agent:v1", Tag: "t"},
		`"(devel)" is not a valid`:      {Namespace: "a", Registry: "r", Version: "(devel)"},
		`--system-namespace "A"`:        {Namespace: "A", Registry: "r", Tag: "t"},
		`unknown fault "node-reboot"`:   request(map[string]string{optNodeFaults: "node-isolate,node-reboot"}),
		`--prometheus "prom:9090" is`:   request(map[string]string{optPrometheus: "prom:9090"}),
		`--report-bucket "reports" is`:  request(map[string]string{optBucket: "reports"}),
		`--report-volume: "a,b" is not`: request(map[string]string{optVolume: "a,b"}),
		"not both":                      request(map[string]string{optVolume: "a", optBucket: "s3://b"}),
		"--page requires":               request(map[string]string{optAgentOnly: Enabled, "page": Enabled}),
		"requires --before-1.30":        request(map[string]string{optBefore121: Enabled}),
		"requires --before-1.21":        request(map[string]string{optBefore130: Enabled, optBefore119: Enabled}),
	} {
		_, err := Render(r)
		require.ErrorContains(t, err, want)
		require.ErrorAs(t, err, &UsageError{})
	}
}

func TestVersionCheck(t *testing.T) {
	for server, want := range map[string]map[string]string{
		"v1.30.0-eks-1": {},
		"v1.29.9":       {optBefore130: Enabled},
		"v1.21.0":       {optBefore130: Enabled},
		"v1.20.15":      {optBefore130: Enabled, optBefore121: Enabled},
		"v1.16.0":       {optBefore130: Enabled, optBefore121: Enabled, optBefore119: Enabled},
	} {
		r := request(nil)
		var err error
		r.Options, err = adaptTo(version.MustParseGeneric(server), nil)
		require.NoError(t, err)
		// The installation was made before the cluster was upgraded.
		got, err := r.resolve(settings{options: map[string]string{optBefore130: Enabled, optBefore119: Enabled}})
		require.NoError(t, err)
		require.Equal(t, enabledOptions(settings{options: want}), enabledOptions(got), server)
	}

	_, err := adaptTo(version.MustParseGeneric("v1.29.9"), map[string]string{optBefore130: ""})
	require.EqualError(t, err, "the cluster runs Kubernetes 1.29.9, so --before-1.30 cannot be turned off; omit the flag")
	_, err = adaptTo(version.MustParseGeneric("v1.15.0"), nil)
	require.ErrorContains(t, err, "requires 1.16 or later")
}

func TestInstallWithoutACluster(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<html>Welcome</html>", http.StatusOK)
	}))
	c, err := NewCluster(&rest.Config{Host: server.URL}, &strings.Builder{})
	require.NoError(t, err)
	_, err = c.Install(t.Context(), request(nil))
	require.ErrorContains(t, err, server.URL+" is not a Kubernetes API server")

	server.Close()
	_, err = c.Install(t.Context(), request(nil))
	require.ErrorContains(t, err, "cannot reach the API server at "+server.URL)
	require.ErrorContains(t, err, "kubectl cluster-info")
}
