package release

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/require"
)

// testRegistry is an in-process registry that requires a password.
type testRegistry struct {
	host     string
	requests atomic.Int64
}

func startRegistry(t *testing.T) *testRegistry {
	return startRegistryWith(t, (*httptest.Server).Start)
}

func startRegistryWith(t *testing.T, start func(*httptest.Server)) *testRegistry {
	t.Helper()
	// Hide the credentials of the user who runs the test.
	for _, variable := range []string{"HOME", "DOCKER_CONFIG", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"} {
		t.Setenv(variable, t.TempDir())
	}

	t.Setenv("REGISTRY_AUTH_FILE", "")
	reg := &testRegistry{}
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reg.requests.Add(1)
		if user, password, _ := r.BasicAuth(); user != "ci" || password != "secret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	start(server)
	t.Cleanup(server.Close)
	reg.host = server.Listener.Addr().String()
	return reg
}

func (reg *testRegistry) login(t *testing.T) {
	t.Helper()
	config := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, reg.host, base64.StdEncoding.EncodeToString([]byte("ci:secret")))
	require.NoError(t, os.WriteFile(filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json"), []byte(config), 0o600))
}

func TestPushUploadsTheImagesOfTheDockerfile(t *testing.T) {
	reg := startRegistry(t)
	r, _ := write(t, "v1.2.3+bank.1", AllPlatforms)
	_, err := r.Push(t.Context(), Registry{Path: reg.host + "/team"})
	require.ErrorContains(t, err, "run docker login "+reg.host)

	reg.login(t)
	pushed, err := r.Push(t.Context(), Registry{Path: reg.host + "/team/"})
	require.NoError(t, err)
	require.Len(t, pushed, 2)
	for i, want := range []struct{ program, user, port string }{
		{"mooring-agent", "0:0", "9751/tcp"},
		{"mooring-controller", "65532:65532", "9752/tcp"},
	} {
		tag, err := name.NewTag(reg.host + "/team/" + want.program + ":v1.2.3_bank.1")
		require.NoError(t, err)
		index, err := remote.Index(tag, remote.WithAuthFromKeychain(authn.DefaultKeychain))
		require.NoError(t, err)
		require.NoError(t, validate.Index(index))
		digest, err := index.Digest()
		require.NoError(t, err)
		require.Equal(t, tag.String()+"@"+digest.String(), pushed[i])
		manifest, err := index.IndexManifest()
		require.NoError(t, err)
		var platforms []string
		for _, d := range manifest.Manifests {
			platforms = append(platforms, d.Platform.String())
			image, err := index.Image(d.Digest)
			require.NoError(t, err)
			config, err := image.ConfigFile()
			require.NoError(t, err)
			require.Equal(t, []string{"/" + want.program}, config.Config.Entrypoint)
			require.Equal(t, want.user, config.Config.User)
			require.Contains(t, config.Config.ExposedPorts, want.port)
			require.Equal(t, want.program, config.Config.Labels["org.opencontainers.image.title"])
			require.Equal(t, map[string]string{want.program: "-rwxr-xr-x " + want.program + " " + d.Platform.String()},
				listTar(t, mutate.Extract(image)))
		}
		require.Equal(t, []string{"linux/amd64", "linux/arm64"}, platforms)
	}

	again, err := r.Push(t.Context(), Registry{Path: reg.host + "/team"})
	require.NoError(t, err)
	require.Equal(t, pushed, again)
}

func TestPushUploadsNothingIfAnArchiveIsUnusable(t *testing.T) {
	reg := startRegistry(t)
	reg.login(t)
	r, _ := write(t, "v1.2.3", "linux/amd64")
	archive := filepath.Join(r.Dir, r.ImageArchive(Controller))

	require.NoError(t, os.Truncate(archive, 1100))
	_, err := r.Push(t.Context(), Registry{Path: reg.host})
	require.ErrorContains(t, err, "run make dist again")

	require.NoError(t, os.Remove(archive))
	_, err = r.Push(t.Context(), Registry{Path: reg.host})
	require.ErrorContains(t, err, "run make dist for version v1.2.3 first")
	require.Zero(t, reg.requests.Load())
}

func TestRegistryMustNameAHost(t *testing.T) {
	r := Release{Version: "v1.2.3"}
	for _, bad := range []string{"", "team", "team/db", "https://example.com", "example.com/Team", "example.com/a b"} {
		_, err := r.imageTag(Registry{Path: bad}, Agent)
		require.ErrorContains(t, err, "invalid registry", bad)
	}
	for _, good := range []string{"example.com", "example.com:5000/a/b", "localhost:5000"} {
		tag, err := r.imageTag(Registry{Path: good}, Agent)
		require.NoError(t, err)
		require.Equal(t, good+"/mooring-agent:v1.2.3", tag.Name())
	}
}

func TestPushTrustsAPrivateCA(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "ca.crt")
	reg := startRegistryWith(t, func(s *httptest.Server) {
		s.StartTLS()
		block := &pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}
		require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(block), 0o600))
	})
	reg.login(t)
	r, _ := write(t, "v1.2.3", "linux/amd64")
	for want, to := range map[string]Registry{
		"set REGISTRY_CA":         {Path: reg.host},
		"contains no certificate": {Path: reg.host, CAFile: os.DevNull},
		"not both":                {Path: reg.host, CAFile: ca, PlainHTTP: true},
	} {
		_, err := r.Push(t.Context(), to)
		require.ErrorContains(t, err, want)
	}

	_, err := r.Push(t.Context(), Registry{Path: reg.host, CAFile: ca})
	require.NoError(t, err)
}

func TestPushUsesPlainHTTPOnRequest(t *testing.T) {
	reg := startRegistryWith(t, func(s *httptest.Server) {
		l, err := net.Listen("tcp", "127.0.0.2:0") // the client always allows HTTP for 127.0.0.1
		require.NoError(t, err)
		require.NoError(t, s.Listener.Close())
		s.Listener = l
		s.Start()
	})
	reg.login(t)
	r, _ := write(t, "v1.2.3", "linux/amd64")
	_, err := r.Push(t.Context(), Registry{Path: reg.host})
	require.ErrorContains(t, err, "set PLAIN_HTTP=true")
	_, err = r.Push(t.Context(), Registry{Path: reg.host, PlainHTTP: true})
	require.NoError(t, err)
}
