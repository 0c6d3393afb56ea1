//go:build kube

package install

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// testTimeout only ends a test that would otherwise hang.
const testTimeout = 5 * time.Minute

// APIServer is a real kube-apiserver with etcd on the loopback interface. It is exported for the CLI tests.
type APIServer struct {
	*apiserver.Server
	client client.Client
	nodes  *fakeNodes

	agentListener net.Listener
	// These belong to the controller that was started last.
	metricsAddress, usersAddress, controllerLog string
}

func freePorts(t *testing.T, n int) []int {
	t.Helper()
	var ports []int
	for range n {
		port, err := rig.FreePort()
		require.NoError(t, err)
		ports = append(ports, port)
	}
	return ports
}

// StartAPIServer starts an empty cluster with two simulated nodes.
func StartAPIServer(t *testing.T) *APIServer {
	t.Helper()
	return startAPIServer(t, "",
		"--disable-admission-plugins=ServiceAccount,ValidatingAdmissionWebhook,StorageObjectInUseProtection")
}

// startAPIServer starts an older release, or the current one for "".
func startAPIServer(t *testing.T, release string, flags ...string) *APIServer {
	t.Helper()
	ctrllog.SetLogger(logr.Discard())
	server, err := apiserver.New(apiserver.Options{
		Dir:       t.TempDir(),
		Release:   release,
		Flags:     flags,
		EtcdFlags: []string{"--unsafe-no-fsync"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Kill()) })
	require.NoError(t, server.Up(t.Context()))
	server.Config.WarningHandler = rest.NoWarnings{}
	s := &APIServer{Server: server}
	c, _ := s.connect(t)
	s.client = c.client
	s.nodes = startFakeNodes(t, s.client)
	return s
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); !condition(); time.Sleep(100 * time.Millisecond) {
		require.False(t, time.Now().After(deadline), "timed out until %s", what)
	}
}

func (s *APIServer) write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(s.Dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// run runs kubectl or helm as the administrator and requires it to succeed.
func (s *APIServer) run(t *testing.T, program string, args ...string) {
	t.Helper()
	_, err := rig.Run(s.Command(t.Context(), rig.Kubernetes("", program), args...))
	require.NoError(t, err)
}

// connect returns a Cluster without delays, and its output.
func (s *APIServer) connect(t *testing.T, options ...func(*rest.Config)) (*Cluster, *strings.Builder) {
	t.Helper()
	config := rest.CopyConfig(s.Config)
	for _, option := range options {
		option(config)
	}

	out := &strings.Builder{}
	c, err := NewCluster(config, out)
	require.NoError(t, err)
	c.pollInterval = 50 * time.Millisecond
	c.secretDelay = 0
	c.pullGrace = 0
	c.abortGrace = 0
	return c, out
}

func asUser(name string) func(*rest.Config) {
	return func(config *rest.Config) { config.Impersonate.UserName = name }
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

var errDisconnected = errors.New("simulated connection loss")

// disconnectAfter lets the given number of successful writes through and fails the next one.
func disconnectAfter(writes int32) func(*rest.Config) {
	var done atomic.Int32
	return func(config *rest.Config) {
		config.Wrap(func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				write := r.Method != http.MethodGet && !r.URL.Query().Has("dryRun") && !strings.HasSuffix(r.URL.Path, "reviews")
				if write && done.Load() >= writes {
					return nil, errDisconnected
				}
				response, err := next.RoundTrip(r)
				if write && err == nil && response.StatusCode < http.StatusMultipleChoices {
					done.Add(1)
				}
				return response, err
			})
		})
	}
}

// install runs an installation that must succeed, waits for it, and returns its output.
func (s *APIServer) install(t *testing.T, r Request) string {
	t.Helper()
	c, out := s.connect(t)
	_, err := c.Install(t.Context(), r)
	require.NoError(t, err, out)
	require.NoError(t, c.WaitReady(t.Context(), r.Namespace, testTimeout), out)
	return out.String()
}

func uninstallRequest() UninstallRequest {
	return UninstallRequest{Request: Request{Namespace: defaultNamespace, Version: "v1.0.0"}, Timeout: testTimeout}
}

// uninstallAfter leaves the cluster to the next subtest with only the CRDs and the namespace.
func (s *APIServer) uninstallAfter(t *testing.T) {
	t.Cleanup(func() {
		c, out := s.connect(t)
		_, err := c.Uninstall(context.Background(), uninstallRequest())
		require.NoError(t, err, out)
	})
}

// versions returns the resource version of every object that an installation can contain.
func (s *APIServer) versions(t *testing.T) map[string]string {
	t.Helper()
	objects, err := uninstallCandidates(installation{settings: settings{namespace: defaultNamespace}})
	require.NoError(t, err)
	for _, name := range []string{agentSecret, controllerSecret, pendingSecret} {
		objects = append(objects, reference("v1", "Secret", defaultNamespace, name))
	}

	objects = append(objects, cleanupReference(defaultNamespace),
		reference("apps/v1", "DaemonSet", defaultNamespace, agentName),
		reference("apps/v1", "Deployment", defaultNamespace, canaryName),
		reference("apps/v1", "Deployment", defaultNamespace, controllerName))
	c, _ := s.connect(t)
	versions := map[string]string{}
	for _, o := range objects {
		live, err := c.get(t.Context(), o)
		require.NoError(t, err)
		if live != nil {
			versions[describe(live)] = live.GetResourceVersion()
		}
	}
	return versions
}

// detect returns the installation and its TLS Secrets.
func (s *APIServer) detect(t *testing.T) (installation, identities) {
	t.Helper()
	c, _ := s.connect(t)
	in, err := c.detect(t.Context(), defaultNamespace, helmUpgrade)
	require.NoError(t, err)
	return in, s.identities(t)
}

func (s *APIServer) identities(t *testing.T) identities {
	t.Helper()
	c, _ := s.connect(t)
	ids, err := c.identities(t.Context(), defaultNamespace)
	require.NoError(t, err)
	return ids
}

// Apply applies manifests with kubectl.
func (s *APIServer) Apply(t *testing.T, manifests string) {
	t.Helper()
	s.run(t, "kubectl", "apply", "-f", s.write(t, "manifests.yaml", manifests))
}
