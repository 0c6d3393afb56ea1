// Package apiserver runs a real Kubernetes API server with etcd for tests and benchmarks.
//
// It does not use controller-runtime's envtest, which hides the server's process. Tests freeze, kill and measure
// that process, and it must die with them.
package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// startTimeout only detects a hang.
const startTimeout = 8 * time.Minute

// Options describes a server. Only Dir is required.
type Options struct {
	// Dir contains the data, the keys and the logs.
	Dir string
	// Release is an older Kubernetes release, such as "1.24".
	Release string
	// Address and Port default to a free port on loopback.
	Address string
	Port    int
	// Flags and EtcdFlags follow the defaults on the command line.
	Flags, EtcdFlags []string
}

// Server is a control plane. Kill ends all of its processes.
type Server struct {
	rig.Group
	Authority *Authority
	// Kubeconfig, Config and Client belong to the user "admin". Config has no rate limit.
	Kubeconfig string
	Config     *rest.Config
	Client     kubernetes.Interface
	// Process is the latest kube-apiserver.
	Process *rig.Process

	options Options
	etcdURL string
}

// New creates the credentials. It starts nothing.
func New(o Options) (s *Server, err error) {
	o.Address = cmp.Or(o.Address, "127.0.0.1")
	if o.Port == 0 {
		o.Port, err = rig.FreePort()
		if err != nil {
			return nil, err
		}
	}

	s = &Server{Group: rig.Group{Dir: o.Dir}, options: o}

	s.Authority, err = newAuthority()
	if err != nil {
		return nil, err
	}

	if err := s.Authority.WriteTLSDir(s.Path("server"), Subject{
		Name: "kube-apiserver", IPs: []net.IP{net.ParseIP(o.Address), net.IPv4(10, 96, 0, 1)},
		DNS: []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"},
	}); err != nil {
		return nil, err
	}

	s.Kubeconfig, err = s.Login("admin", "system:masters")
	if err != nil {
		return nil, err
	}

	s.Config, err = clientcmd.BuildConfigFromFlags("", s.Kubeconfig)
	if err != nil {
		return nil, err
	}

	s.Config.QPS = -1
	s.Config.Proxy = http.ProxyURL(nil)
	s.Client, err = kubernetes.NewForConfig(s.Config)
	return s, err
}

// Path returns a path in the server's directory.
func (s *Server) Path(name string) string { return filepath.Join(s.Dir, name) }

// Login writes a kubeconfig with a client certificate for a user, and returns its path.
func (s *Server) Login(user string, groups ...string) (string, error) {
	pair, err := s.Authority.Issue(Subject{Name: user, Groups: groups})
	url := fmt.Sprintf("https://%s:%d", s.options.Address, s.options.Port)
	path := s.Path(strings.ReplaceAll(user, ":", "-") + ".conf") // KUBECONFIG is a list with colons
	return path, errors.Join(err, clientcmd.WriteToFile(api.Config{
		Clusters:       map[string]*api.Cluster{"test": {Server: url, CertificateAuthorityData: s.Authority.PEM}},
		AuthInfos:      map[string]*api.AuthInfo{"test": {ClientCertificateData: pair.Certificate, ClientKeyData: pair.Key}},
		Contexts:       map[string]*api.Context{"test": {Cluster: "test", AuthInfo: "test"}},
		CurrentContext: "test",
	}, path))
}

// Up starts the API server and waits until it is ready. After Process was killed, it restarts it with the same data.
func (s *Server) Up(ctx context.Context) (err error) {
	if s.etcdURL == "" {
		if err := s.startEtcd(ctx); err != nil {
			return err
		}
	}
	o := s.options
	key := s.Path("server/tls.key")

	s.Process, err = s.start("kube-apiserver", append([]string{
		"--etcd-servers=" + s.etcdURL, "--bind-address=" + o.Address, "--advertise-address=" + o.Address,
		fmt.Sprint("--secure-port=", o.Port), "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
		"--tls-cert-file=" + s.Path("server/tls.crt"), "--tls-private-key-file=" + key,
		"--client-ca-file=" + s.Path("server/ca.crt"), "--authorization-mode=Node,RBAC", "--allow-privileged=true",
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-signing-key-file=" + key, "--service-account-key-file=" + key,
	}, o.Flags...))
	if err != nil {
		return err
	}

	return s.Process.Await(ctx, startTimeout, "the API server", func(ctx context.Context) error {
		return s.Client.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	})
}

func (s *Server) startEtcd(ctx context.Context) error {
	clientPort, clientErr := rig.FreePort()
	peerPort, peerErr := rig.FreePort()
	if err := cmp.Or(clientErr, peerErr); err != nil {
		return err
	}

	url := fmt.Sprint("http://127.0.0.1:", clientPort)
	peer := fmt.Sprint("http://127.0.0.1:", peerPort)
	etcd, err := s.Start("etcd", exec.Command(rig.Cached("control/usr/bin/etcd"), append([]string{
		"--data-dir=" + s.Path("etcd"), "--listen-client-urls=" + url, "--advertise-client-urls=" + url,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=default=" + peer,
	}, s.options.EtcdFlags...)...))
	if err != nil {
		return fmt.Errorf("%w: run cmd/test/setup.sh kube", err)
	}

	s.etcdURL = url
	return etcd.Await(ctx, startTimeout, "etcd", func(ctx context.Context) error {
		_, err := rig.Get(ctx, url+"/health")
		return err
	})
}

// StartComponent starts kube-scheduler or kube-controller-manager under its usual user name.
func (s *Server) StartComponent(program string, flags ...string) error {
	kubeconfig, err := s.Login("system:" + program)
	if err != nil {
		return err
	}
	if program == "kube-controller-manager" {
		// At the default rate, deleting a namespace takes 7 seconds.
		flags = append(flags, "--kube-api-qps=500", "--kube-api-burst=1000", "--use-service-account-credentials=true",
			"--service-account-private-key-file="+s.Path("server/tls.key"), "--root-ca-file="+s.Path("server/ca.crt"))
	}
	_, err = s.start(program, append(flags, "--kubeconfig="+kubeconfig, "--leader-elect=false", "--secure-port=0"))
	return err
}

func (s *Server) start(program string, flags []string) (*rig.Process, error) {
	return s.Start(program, exec.Command(rig.Kubernetes(s.options.Release, program), append(flags, "--cert-dir="+s.Dir)...))
}

// Command returns a command for a client, such as kubectl, that logs in as the administrator.
func (s *Server) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + s.Dir, "KUBECONFIG=" + s.Kubeconfig}
	return cmd
}

// Kubectl runs the release's kubectl as the administrator.
func (s *Server) Kubectl(ctx context.Context, args ...string) (string, error) {
	return rig.Run(s.Command(ctx, rig.Kubernetes(s.options.Release, "kubectl"), args...))
}
