package release

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
)

// Registry is the destination of a push.
type Registry struct {
	// Path is a host name with an optional path.
	Path string
	// CAFile contains PEM certificates to trust in addition to the system's.
	CAFile string
	// PlainHTTP allows a registry without TLS.
	PlainHTTP bool
}

func (r Registry) transport() (http.RoundTripper, error) {
	if r.CAFile == "" {
		return remote.DefaultTransport, nil
	}
	if r.PlainHTTP {
		return nil, errors.New("specify either REGISTRY_CA or PLAIN_HTTP, not both")
	}

	pem, err := os.ReadFile(r.CAFile)
	if err != nil {
		return nil, fmt.Errorf("read the registry's CA: %w", err)
	}

	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains no certificate: specify the registry's CA in PEM format", r.CAFile)
	}

	t := remote.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig = &tls.Config{RootCAs: roots}
	return t, nil
}

// Push uploads the image archives in Dir as REGISTRY/IMAGE:TAG and returns the references with their digests.
// It uses the credential files and credential helpers of Docker and Podman.
func (r Release) Push(ctx context.Context, registry Registry) ([]string, error) {
	if err := r.Version.Validate(); err != nil {
		return nil, err
	}
	roundTripper, err := registry.transport()
	if err != nil {
		return nil, err
	}
	work, err := os.MkdirTemp("", "mooring-push-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	// Read everything first, so that a missing archive does not leave half a release in the registry.
	images := Images()
	tags := make([]name.Tag, len(images))
	indexes := make([]v1.ImageIndex, len(images))
	for i, image := range images {
		tags[i], err = r.imageTag(registry, image)
		if err != nil {
			return nil, err
		}

		indexes[i], err = r.readImage(image, filepath.Join(work, image))
		if err != nil {
			return nil, err
		}
	}
	var pushed []string
	for i, tag := range tags {
		digest, err := indexes[i].Digest()
		if err != nil {
			return pushed, err
		}
		err = remote.WriteIndex(tag, indexes[i], remote.WithContext(ctx), remote.WithTransport(roundTripper),
			remote.WithAuthFromKeychain(authn.DefaultKeychain))
		if err != nil {
			return pushed, pushError(tag, err)
		}
		pushed = append(pushed, fmt.Sprintf("%s@%s", tag, digest))
	}
	return pushed, nil
}

// imageTag requires a host name: otherwise a typing error would publish the images on Docker Hub.
func (r Release) imageTag(registry Registry, image string) (name.Tag, error) {
	ref := strings.TrimSuffix(registry.Path, "/") + "/" + image + ":" + r.Version.Tag()
	options := []name.Option{name.StrictValidation}
	if registry.PlainHTTP {
		options = append(options, name.Insecure)
	}
	tag, err := name.NewTag(ref, options...)
	if err != nil || strings.Contains(registry.Path, "://") {
		return name.Tag{}, fmt.Errorf("invalid registry %q: use a host name and an optional lowercase path, "+
			"such as registry.example.com/mooring", registry.Path)
	}
	return tag, nil
}

func (r Release) readImage(image, dir string) (v1.ImageIndex, error) {
	file := filepath.Join(r.Dir, r.ImageArchive(image))
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist: run make dist for version %s first", file, r.Version)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}

	index, err := oci.ReadArchive(file, r.Version.Tag(), dir)
	if err != nil {
		return nil, fmt.Errorf("%w: run make dist again", err)
	}
	return index, nil
}

func pushError(tag name.Tag, err error) error {
	rejected, ok := errors.AsType[*transport.Error](err)
	if ok && (rejected.StatusCode == http.StatusUnauthorized || rejected.StatusCode == http.StatusForbidden) {
		return fmt.Errorf("push %s: access denied: run docker login %s, or set DOCKER_CONFIG to a directory "+
			"whose config.json has credentials that may push: %w", tag, tag.RegistryStr(), err)
	}

	switch {
	case errors.As(err, &x509.UnknownAuthorityError{}):
		return fmt.Errorf("push %s: %w: set REGISTRY_CA to a file with the registry's CA", tag, err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("push %s: %w: set PLAIN_HTTP=true to push without TLS", tag, err)
	}
	return fmt.Errorf("push %s: %w", tag, err)
}
