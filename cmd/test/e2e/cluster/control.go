package cluster

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Timeout bounds every wait. It exists to detect a hang, not to check speed, so it is far longer than any step takes.
const Timeout = 8 * time.Minute

// attemptTimeout bounds one attempt within a wait.
const attemptTimeout = 30 * time.Second

// newControlPlane creates the credentials, which the nodes need before the servers run.
func (c *Cluster) newControlPlane() (err error) {
	dir := filepath.Join(c.Dir, "control")
	c.Control, err = apiserver.New(apiserver.Options{
		Dir: dir, Release: c.Profile.Kubernetes, Address: node.Gateway, Port: 443,
		Flags: []string{
			"--bind-address=0.0.0.0", "--endpoint-reconciler-type=lease", "--enable-admission-plugins=NodeRestriction",
			"--kubelet-client-certificate=" + dir + "/kubelet/tls.crt", "--kubelet-client-key=" + dir + "/kubelet/tls.key",
			"--kubelet-preferred-address-types=InternalIP",
			"--enable-aggregator-routing=true", // the host has no kube-proxy, so webhooks are called at their endpoints
		},
	})
	if err != nil {
		return err
	}
	c.Control.OnExit = c.cancel
	c.Config = c.Control.Config
	c.Typed = c.Control.Client

	c.proxyConfig, err = c.Control.Login("system:kube-proxy")
	if err != nil {
		return err
	}

	return c.Control.Authority.WriteTLSDir(dir+"/kubelet", apiserver.Subject{Name: "apiserver-kubelet", Groups: []string{"system:masters"}})
}

func (c *Cluster) startControlPlane(ctx context.Context, note func(string)) error {
	if err := c.Control.Up(ctx); err != nil {
		return err
	}

	note("API server")
	if err := errors.Join(c.Control.StartComponent("kube-controller-manager"), c.Control.StartComponent("kube-scheduler")); err != nil {
		return err
	}
	defer note("controller manager")
	return c.Eventually(ctx, "the default service account", func(ctx context.Context) error {
		_, err := c.Typed.CoreV1().ServiceAccounts("default").Get(ctx, "default", metav1.GetOptions{})
		return err
	})
}

// Eventually is rig.Poll with Timeout.
func (c *Cluster) Eventually(ctx context.Context, what string, check func(context.Context) error) error {
	return rig.Poll(ctx, Timeout, what, check)
}
