package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/mooring-dev/mooring/cmd/test/e2e/testbed"
)

// control is what a cluster has beside its nodes: etcd, an API server, and the controllers
// under measurement.
type control struct {
	dir      string
	cache    *testbed.Cache
	launcher *testbed.Launcher

	authority *testbed.Authority
	server    string
	api       *testbed.Process
	processes []*testbed.Process
}

func (c *control) path(name string) string { return filepath.Join(c.dir, name) }

// kubeconfig is the file by which one is cluster-admin.
func (c *control) kubeconfig() string { return c.path("admin.conf") }

// start brings the API server up and gives it Mooring's definitions.
func (c *control) start(ctx context.Context, crds string) error {
	client, err := freePort()
	if err != nil {
		return err
	}
	peer, err := freePort()
	if err != nil {
		return err
	}
	port, err := freePort()
	if err != nil {
		return err
	}
	c.server = fmt.Sprintf("https://127.0.0.1:%d", port)
	if err := c.credentials(); err != nil {
		return err
	}
	etcd, raft := fmt.Sprintf("http://127.0.0.1:%d", client), fmt.Sprintf("http://127.0.0.1:%d", peer)
	if _, err := c.launch("etcd", c.cache.Control("usr/bin/etcd"), "--name=scale", "--data-dir="+c.path("etcd"), "--listen-client-urls="+etcd,
		"--advertise-client-urls="+etcd, "--listen-peer-urls="+raft, "--initial-advertise-peer-urls="+raft, "--initial-cluster=scale="+raft,
		"--quota-backend-bytes=8589934592"); err != nil {
		return err
	}
	// Service accounts and priorities are the affair of other controllers, which do not run.
	if c.api, err = c.launch("kube-apiserver", c.cache.Kube("kube-apiserver"), "--etcd-servers="+etcd, "--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", port), "--tls-cert-file="+c.path("server.crt"), "--tls-private-key-file="+c.path("server.key"),
		"--client-ca-file="+c.path("tls/ca.crt"), "--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-signing-key-file="+c.path("server.key"), "--service-account-key-file="+c.path("server.crt"),
		"--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount", "--service-cluster-ip-range=10.96.0.0/16",
		"--cert-dir="+c.dir, "--profiling=false"); err != nil {
		return err
	}
	if err := until(ctx, time.Minute, func(ctx context.Context) error {
		_, err := c.kubectl(ctx, "get", "--raw", "/readyz")
		return err
	}); err != nil {
		return fmt.Errorf("wait for the API server: %w", err)
	}
	if _, err := c.kubectl(ctx, "apply", "--server-side", "-k", crds); err != nil {
		return fmt.Errorf("install the definitions: %w", err)
	}
	_, err = c.kubectl(ctx, "wait", "--for=condition=Established", "--timeout=60s", "crd", "--all")
	return err
}

// credentials writes keys for the API server, for its admin, and for the controller to
// show to agents.
func (c *control) credentials() error {
	var err error
	if c.authority, err = testbed.NewAuthority("mooring-scale"); err != nil {
		return err
	}
	server, err := c.authority.Issue(testbed.Subject{Name: "kube-apiserver", IPs: []net.IP{net.IPv4(127, 0, 0, 1)}}, 0)
	if err != nil {
		return err
	}
	admin, err := c.authority.Issue(testbed.Subject{Name: "admin", Groups: []string{"system:masters"}}, 0)
	if err != nil {
		return err
	}
	controller, err := c.authority.Issue(testbed.Subject{Name: controllerName}, 0)
	if err != nil {
		return err
	}
	k := api.NewConfig()
	k.Clusters["scale"] = &api.Cluster{Server: c.server, CertificateAuthorityData: c.authority.PEM()}
	k.AuthInfos["admin"] = &api.AuthInfo{ClientCertificateData: admin.Certificate, ClientKeyData: admin.Key}
	k.Contexts["scale"] = &api.Context{Cluster: "scale", AuthInfo: "admin"}
	k.CurrentContext = "scale"
	conf, err := clientcmd.Write(*k)
	if err != nil {
		return fmt.Errorf("encode kubeconfig: %w", err)
	}
	if err := os.Mkdir(c.path("tls"), 0o700); err != nil {
		return fmt.Errorf("make folder: %w", err)
	}
	for name, b := range map[string][]byte{
		"server.crt": server.Certificate, "server.key": server.Key, "admin.conf": conf,
		"tls/ca.crt": c.authority.PEM(), "tls/tls.crt": controller.Certificate, "tls/tls.key": controller.Key,
	} {
		if err := os.WriteFile(c.path(name), b, 0o600); err != nil {
			return fmt.Errorf("write credentials: %w", err)
		}
	}
	return nil
}

func (c *control) launch(name, program string, args ...string) (*testbed.Process, error) {
	p, err := c.launcher.Start(name, c.path(name+".log"), exec.Command(program, args...), nil)
	if err == nil {
		c.processes = append(c.processes, p)
	}
	return p, err
}

// kubectl runs kubectl as cluster-admin to its end and returns its output.
func (c *control) kubectl(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, c.cache.Kube("kubectl"), args...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + c.dir, "KUBECONFIG=" + c.kubeconfig()}
	return c.launcher.Run(cmd)
}

// forget leaves out a process that was ended on purpose.
func (c *control) forget(p *testbed.Process) {
	c.processes = slices.DeleteFunc(c.processes, func(o *testbed.Process) bool { return o == p })
}

// died says which process has ended by itself.
func (c *control) died() error {
	for _, p := range c.processes {
		select {
		case <-p.Done():
			return fmt.Errorf("%s ended: %s", p.Name, p.Tail())
		default:
		}
	}
	return nil
}

// stop ends all, the last one first: an API server without its etcd would not end.
func (c *control) stop() error {
	var errs []error
	for i := len(c.processes) - 1; i >= 0; i-- {
		errs = append(errs, c.processes[i].Kill())
	}
	return errors.Join(errs...)
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// until asks until the answer is no error, and returns the last one where that takes
// longer than limit.
func until(ctx context.Context, limit time.Duration, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last error
	for {
		err := ask(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // not that the last question was cut off
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %v: %w", limit, last)
		case <-time.After(10 * time.Millisecond):
		}
	}
}
