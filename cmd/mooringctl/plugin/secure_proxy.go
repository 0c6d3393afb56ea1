package plugin

import (
	"context"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/mooring-dev/mooring/cmd/internal/metricsauth"
)

// secureProxy reads metrics that require TLS and a token. It sends the installation's token for metrics, because the
// user's own credentials must not reach a node.
type secureProxy struct {
	core corev1client.CoreV1Interface

	mu    sync.Mutex
	token string
}

func (p *secureProxy) Read(ctx context.Context, namespace, pod, port, path string) ([]byte, error) {
	token, err := p.readToken(ctx, namespace)
	if err != nil {
		return nil, err
	}
	data, err := p.core.RESTClient().Get().Namespace(namespace).Resource("pods").Name("https:"+pod+":"+port).
		SubResource("proxy").Suffix(path).SetHeader(metricsauth.TokenHeader, token).DoRaw(ctx)
	if apierrors.IsUnauthorized(err) { // the user's own login has just worked for the Secret
		return nil, fmt.Errorf("the token in Secret %s/%s is invalid: delete the Secret and install again",
			namespace, metricsauth.Name)
	}
	return data, err
}

func (p *secureProxy) readToken(ctx context.Context, namespace string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.token != "" {
		return p.token, nil
	}

	secret, err := p.core.Secrets(namespace).Get(ctx, metricsauth.Name, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return "", err
	}
	if err != nil || len(secret.Data[corev1.ServiceAccountTokenKey]) == 0 {
		return "", fmt.Errorf("metrics require a token, but there is none in Secret %s/%s: check the installation "+
			"option secure-metrics", namespace, metricsauth.Name)
	}

	p.token = string(secret.Data[corev1.ServiceAccountTokenKey])
	return p.token, nil
}
