package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// Images of a profile with Services. WitnessImage runs this program's command "witness".
const (
	operatorImage = Registry + "/cloudnative-pg:1"
	WitnessImage  = Registry + "/witness:1"
)

// operators returns the path of a file that "setup.sh operators" provides.
func (c *Cache) operators(name string) string { return filepath.Join(c.Dir, "operators", name) }

// writeServiceImages returns the images of CloudNativePG and of the witness.
func (b *builder) writeServiceImages() (imageArchive, error) {
	images := map[string]v1.ImageIndex{}
	for name, program := range map[string]oci.Entry{
		operatorImage: {Name: "manager", Mode: 0o755, Source: b.cache.operators("bin/manager")},
		WitnessImage:  {Name: "e2e", Mode: 0o755, Source: filepath.Join(b.build.Bin, "e2e")},
	} {
		layer, err := oci.UncompressedLayer([]oci.Entry{program})
		if err != nil {
			return imageArchive{}, err
		}
		config := v1.Config{User: "65532", Entrypoint: []string{"/" + program.Name}}

		images[name], err = nativeImage(config, layer)
		if err != nil {
			return imageArchive{}, err
		}
	}
	file := filepath.Join(b.dir, "services.tar")
	return imageArchive{file, Registry}, oci.WriteArchive(file, images)
}

// StartServices starts cluster DNS and the CloudNativePG operator. Like the control plane, they run on this
// machine, because emulation is slow.
func (c *Cluster) StartServices(ctx context.Context) error {
	return errors.Join(c.startDNS(ctx), c.startOperator(ctx))
}

// startDNS waits for an answer. Without DNS, a replica only waits for its primary until the drill times out.
func (c *Cluster) startDNS(ctx context.Context) error {
	corefile := filepath.Join(c.Dir, "control", "Corefile")
	config := fmt.Sprintf(".:53 {\n  bind %s\n  errors\n  kubernetes cluster.local {\n    kubeconfig %s\n  }\n}\n",
		node.Gateway, c.Kubeconfig())
	if err := os.WriteFile(corefile, []byte(config), 0o644); err != nil {
		return fmt.Errorf("configure CoreDNS: %w", err)
	}

	cmd := exec.Command(c.Cache.operators("bin/coredns"), "-conf", corefile)
	cmd.Env = []string{"HOME=" + c.Dir} // in particular, no proxy
	server, err := c.start("coredns", cmd)
	if err != nil {
		return err
	}

	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(node.Gateway, "domain"))
	}}
	return server.Await(ctx, Timeout, "cluster DNS", func(ctx context.Context) error {
		_, err := resolver.LookupIP(ctx, "ip4", "kubernetes.default.svc.cluster.local.")
		return err
	})
}

// startOperator runs CloudNativePG without its webhooks. The reconciler applies the same defaults and checks.
func (c *Cluster) startOperator(ctx context.Context) error {
	const namespace = "cnpg-system"
	crds := c.Cache.operators("cnpg-crds.yaml")
	for _, args := range [][]string{
		{"create", "namespace", namespace},
		{"apply", "--server-side", "-f", crds},
		{"wait", "--for=condition=Established", "--timeout=" + Timeout.String(), "-f", crds},
	} {
		if _, err := c.Kubectl(ctx, args...); err != nil {
			return err
		}
	}

	// The operator looks for the instance manager of each architecture below its working directory.
	dir := filepath.Join(c.Dir, "cnpg")
	manager := c.Cache.operators("bin/manager")
	if err := errors.Join(
		os.MkdirAll(filepath.Join(dir, "operator"), 0o755),
		os.Link(manager, filepath.Join(dir, "operator", "manager_amd64")),
		// Its webhook server is not called, but needs a certificate under these names.
		os.Link(c.Control.Path("server/tls.crt"), filepath.Join(dir, "apiserver.crt")),
		os.Link(c.Control.Path("server/tls.key"), filepath.Join(dir, "apiserver.key")),
	); err != nil {
		return fmt.Errorf("prepare the operator's directory: %w", err)
	}

	cmd := exec.Command(manager, "controller", "--metrics-bind-address=0")
	cmd.Dir = dir
	cmd.Env = []string{
		"KUBECONFIG=" + c.Kubeconfig(), "OPERATOR_IMAGE_NAME=" + operatorImage, "OPERATOR_NAMESPACE=" + namespace,
		"WEBHOOK_CERT_DIR=" + dir,
	}
	_, err := c.start("cloudnative-pg", cmd)
	return err
}
