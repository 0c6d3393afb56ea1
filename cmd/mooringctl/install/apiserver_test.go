//go:build kube

package install

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

// testTimeout only ends a test that would otherwise hang.
const testTimeout = 5 * time.Minute

// APIServer is a real kube-apiserver with etcd on the loopback interface. It is exported for the CLI tests.
type APIServer struct {
	Kubeconfig string
	dir        string
	config     *rest.Config
	client     client.Client
	nodes      *fakeNodes

	// userCert and userKey log in as the user dana.
	userCert, userKey []byte
	agentListener     net.Listener
	// These belong to the controller that was started last.
	metricsAddress, usersAddress, controllerLog string
}

// cachedProgram returns the path of a program that cmd/test/vmtest/setup.sh installs.
func cachedProgram(t *testing.T, path string) string {
	t.Helper()
	dir := os.Getenv("MOORING_CACHE")
	if dir == "" {
		cache, err := os.UserCacheDir()
		require.NoError(t, err)
		dir = filepath.Join(cache, "mooring")
	}
	require.FileExists(t, filepath.Join(dir, path), "run make install-test")
	return filepath.Join(dir, path)
}

func freePorts(t *testing.T, n int) []int {
	t.Helper()
	var ports []int
	for range n {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer listener.Close()
		ports = append(ports, listener.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

// StartAPIServer starts an empty cluster with two simulated nodes.
func StartAPIServer(t *testing.T) *APIServer {
	t.Helper()
	return startAPIServer(t, "kube",
		"--disable-admission-plugins=ServiceAccount,ValidatingAdmissionWebhook,StorageObjectInUseProtection")
}

// startAPIServer starts the kube-apiserver in a directory of the cache.
func startAPIServer(t *testing.T, release string, flags ...string) *APIServer {
	t.Helper()
	ctrllog.SetLogger(logr.Discard())
	s := &APIServer{dir: t.TempDir()}
	s.Kubeconfig = filepath.Join(s.dir, "kubeconfig")
	ports := freePorts(t, 3)
	etcd, peer := fmt.Sprint("http://127.0.0.1:", ports[0]), fmt.Sprint("http://127.0.0.1:", ports[1])
	cert, key, err := certutil.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	require.NoError(t, err)
	certFile, keyFile := s.write(t, "server.crt", string(cert)), s.write(t, "server.key", string(key))
	tokens := s.write(t, "tokens.csv", "admin-token,admin,1,system:masters\n"+
		"controller-token,system:serviceaccount:mooring-system:mooring-controller,2\n")

	s.start(t, "control/usr/bin/etcd", "--data-dir="+filepath.Join(s.dir, "etcd"), "--unsafe-no-fsync",
		"--listen-client-urls="+etcd, "--advertise-client-urls="+etcd, "--listen-peer-urls="+peer,
		"--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	flags = append(flags, "--etcd-servers="+etcd, "--bind-address=127.0.0.1",
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", fmt.Sprint("--secure-port=", ports[2]),
		"--tls-cert-file="+certFile, "--tls-private-key-file="+keyFile, "--token-auth-file="+tokens,
		"--service-account-issuer=https://kubernetes.default.svc", "--service-account-signing-key-file="+keyFile,
		"--service-account-key-file="+keyFile, "--authorization-mode=RBAC", "--cert-dir="+s.dir,
		"--service-cluster-ip-range=10.96.0.0/16")
	s.userCert, s.userKey = clientCertificate(t, "dana")
	flags = append(flags, "--client-ca-file="+s.write(t, "user.crt", string(s.userCert)))
	exited := s.start(t, release+"/bin/kube-apiserver", flags...)

	require.NoError(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{
			"test": {Server: fmt.Sprint("https://127.0.0.1:", ports[2]), CertificateAuthorityData: cert},
		},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"test": {Token: "admin-token"}},
		Contexts:       map[string]*clientcmdapi.Context{"test": {Cluster: "test", AuthInfo: "test"}},
		CurrentContext: "test",
	}, s.Kubeconfig))
	s.config, err = clientcmd.BuildConfigFromFlags("", s.Kubeconfig)
	require.NoError(t, err)
	s.config.WarningHandler = rest.NoWarnings{}
	c, _ := s.connect(t)
	eventually(t, "the API server is ready", func() bool {
		select {
		case log := <-exited:
			t.Fatalf("kube-apiserver exited:\n%s", log)
		default:
		}
		return c.clientset.Discovery().RESTClient().Get().AbsPath("/readyz").Do(t.Context()).Error() == nil
	})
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
	path := filepath.Join(s.dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// start runs a server until the test ends. The channel receives its log if it exits.
func (s *APIServer) start(t *testing.T, program string, args ...string) <-chan string {
	t.Helper()
	var log strings.Builder
	cmd := exec.Command(cachedProgram(t, program), args...)
	cmd.Stdout, cmd.Stderr = &log, &log
	require.NoError(t, cmd.Start())
	exited := make(chan string, 1)
	go func() {
		err := cmd.Wait()
		exited <- fmt.Sprint(log.String(), err)
		close(exited)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails only if it has exited
		<-exited
	})
	return exited
}

// run runs kubectl or helm as the administrator and requires it to succeed.
func (s *APIServer) run(t *testing.T, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), cachedProgram(t, "kube/bin/"+program), args...)
	cmd.Env = []string{"HOME=" + s.dir, "KUBECONFIG=" + s.Kubeconfig}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
}

// connect returns a Cluster without delays, and its output.
func (s *APIServer) connect(t *testing.T, options ...func(*rest.Config)) (*Cluster, *strings.Builder) {
	t.Helper()
	config := rest.CopyConfig(s.config)
	for _, option := range options {
		option(config)
	}
	out := &strings.Builder{}
	c, err := NewCluster(config, out)
	require.NoError(t, err)
	c.pollInterval, c.secretDelay, c.pullGrace, c.abortGrace = 50*time.Millisecond, 0, 0, 0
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
