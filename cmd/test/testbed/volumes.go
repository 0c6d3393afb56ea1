package testbed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// HostPath returns where a path of the first node is, such as the agent's /var/lib/mooring.
func (b *Bed) HostPath(path string) string { return b.HostPathOn(NodeName, path) }

// HostPathOn is HostPath for any node.
func (b *Bed) HostPathOn(node, path string) string { return b.node(node).hostPath(path) }

// Volume returns the directory of a PersistentVolumeClaim, which all nodes can mount. A scenario can mount a file
// system on it before the pod starts.
func (b *Bed) Volume(claim string) string { return b.HostPath("/volumes/" + claim) }

func bind(source, destination string) specs.Mount {
	return specs.Mount{Source: source, Destination: destination, Type: "bind", Options: []string{"rbind"}}
}

// mounts prepares a container's volumes in the kubelet's directory layout, which the agent reads.
func (k *kubelet) mounts(p *runningPod, c *container) ([]specs.Mount, error) {
	podDir := k.hostPath("/var/lib/kubelet/pods/" + string(p.UID))
	dir := podDir + "/containers/" + c.spec.Name
	if err := writeFiles(dir, map[string][]byte{"log": nil}); err != nil {
		return nil, err
	}

	mounts := []specs.Mount{bind(dir+"/log", "/dev/termination-log")}
	for _, m := range c.spec.VolumeMounts {
		v := p.Spec.Volumes[slices.IndexFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })]
		source, err := k.prepareVolume(p, v, podDir+"/volumes/")
		if err != nil {
			return nil, fmt.Errorf("volume %s: %w", v.Name, err)
		}
		mounts = append(mounts, bind(source, m.MountPath))
	}
	return mounts, nil
}

func (k *kubelet) prepareVolume(p *runningPod, v corev1.Volume, parent string) (string, error) {
	core := k.bed.API.Client.CoreV1()
	ctx := k.bed.T.Context()
	dir := parent + "kubernetes.io~empty-dir/" + v.Name
	var files map[string][]byte
	switch {
	case v.HostPath != nil:
		dir = k.hostPath(v.HostPath.Path)
	case v.PersistentVolumeClaim != nil: // its volume has the same name
		claim := v.PersistentVolumeClaim.ClaimName

		dir = parent + "kubernetes.io~csi/" + claim + "/mount"
		if !slices.Contains(p.mounted, dir) {
			p.mounted = append(p.mounted, dir)
			return dir, errors.Join(os.MkdirAll(dir, 0o755), unix.Mount(k.bed.Volume(claim), dir, "", unix.MS_BIND, ""))
		}
	case v.Secret != nil:
		secret, err := core.Secrets(p.Namespace).Get(ctx, v.Secret.SecretName, metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		files = secret.Data
	case v.Projected != nil: // the service account
		token, err := core.ServiceAccounts(p.Namespace).
			CreateToken(ctx, p.Spec.ServiceAccountName, &authenticationv1.TokenRequest{}, metav1.CreateOptions{})
		if err != nil {
			return "", err
		}
		files = map[string][]byte{"token": []byte(token.Status.Token), "ca.crt": k.bed.API.Authority.PEM, "namespace": []byte(p.Namespace)}
	}
	return dir, writeFiles(dir, files)
}

func writeFiles(dir string, files map[string][]byte) error {
	err := os.MkdirAll(dir, 0o755)
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	return err
}
