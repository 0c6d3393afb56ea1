package install

import (
	"context"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
)

// Cluster is a connection to the cluster on which Mooring is installed or uninstalled.
type Cluster struct {
	client    client.Client
	clientset kubernetes.Interface
	host      string
	out       io.Writer

	pollInterval time.Duration
	// secretDelay is how long kubelets can take to update the files of a mounted Secret.
	secretDelay time.Duration
	// pullGrace is how long an image pull can keep failing before the wait ends.
	pullGrace time.Duration
	// abortGrace is how long the controller gets to finish aborted experiments.
	abortGrace time.Duration
}

// NewCluster returns a Cluster that writes its progress to out. It sends no request.
func NewCluster(config *rest.Config, out io.Writer) (*Cluster, error) {
	config = rest.CopyConfig(config)
	config.QPS = -1 // requests are sequential, so client-side throttling would only add delay
	generic, err := client.New(config, client.Options{})
	if err != nil {
		return nil, fmt.Errorf("create the API client: %w", err)
	}

	clientset, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create the API client: %w", err)
	}

	return &Cluster{
		client: generic, clientset: clientset, host: config.Host, out: out,
		pollInterval: time.Second, secretDelay: 2 * time.Minute, pullGrace: 20 * time.Second, abortGrace: time.Minute,
	}, nil
}

func (c *Cluster) printf(format string, args ...any) { fmt.Fprintf(c.out, format+"\n", args...) }

// absent reports whether an error means that an object, or its whole kind, does not exist.
func absent(err error) bool { return apierrors.IsNotFound(err) || meta.IsNoMatchError(err) }

// get returns the live version of an object, or nil if it does not exist.
func (c *Cluster) get(ctx context.Context, o *object) (*object, error) {
	live := reference(o.GetAPIVersion(), o.GetKind(), "", "")
	err := c.client.Get(ctx, client.ObjectKeyFromObject(o), live)
	if absent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, c.apiError("read "+describe(o), err)
	}
	return live, nil
}

// getTyped returns a built-in object, or nil if it does not exist.
func getTyped[T any, P interface {
	*T
	client.Object
}](ctx context.Context, c *Cluster, namespace, name string) (P, error) {
	o := P(new(T))
	err := c.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, o)
	if absent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, c.apiError("read "+name, err)
	}
	return o, nil
}

// list returns no objects if the cluster does not serve the kind.
func (c *Cluster) list(ctx context.Context, apiVersion, kind string, options ...client.ListOption) ([]*object, error) {
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion(apiVersion)
	list.SetKind(kind + "List")
	if err := c.client.List(ctx, list, options...); err != nil && !absent(err) {
		return nil, c.apiError("list "+kind+" objects", err)
	}
	objects := make([]*object, len(list.Items))
	for i := range list.Items {
		objects[i] = &list.Items[i]
	}
	return objects, nil
}

// pods lists the pods of the named workload.
func (c *Cluster) pods(ctx context.Context, namespace, workload string) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := c.client.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabels{nameLabel: workload})
	return list.Items, c.apiError("list the pods of "+workload, err)
}

// remove deletes an object if it exists.
func (c *Cluster) remove(ctx context.Context, o *object) error {
	err := c.client.Delete(ctx, o, client.PropagationPolicy(metav1.DeletePropagationBackground))
	if err == nil {
		c.printf("%s deleted", describe(o))
	}
	if absent(err) {
		return nil
	}
	return c.apiError("delete "+describe(o), err)
}

// waitFor polls until pending returns an empty string. Any other string says what is still missing.
func (c *Cluster) waitFor(ctx context.Context, deadline time.Time, pending func() (string, error)) error {
	for printed := ""; ; {
		missing, err := pending()
		if err != nil || missing == "" {
			return err
		}
		if time.Now().After(deadline) {
			return TimeoutError{fmt.Errorf("timed out waiting for %s", missing)}
		}
		if missing != printed {
			c.printf("Waiting for %s", missing)
			printed = missing
		}

		if !sleep.For(ctx, c.pollInterval) {
			return errInterrupted
		}
	}
}
