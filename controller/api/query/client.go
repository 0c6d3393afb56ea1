package query

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	defaultTimeout = 30 * time.Second
	deleteTimeout  = 3 * time.Second
	minPoll        = 15 * time.Millisecond
	maxPoll        = 250 * time.Millisecond
)

// ErrNoReply means that the API server accepted a query, but no controller answered it in time.
var ErrNoReply = errors.New("the controller did not reply: it is down, busy or older than this plugin; " +
	"an administrator can check it with `kubectl mooring status`")

// ErrForbidden is part of the error for a user who may not create queries in a namespace.
var ErrForbidden = errors.New("to get this permission, bind the ClusterRole mooring-diagnose with a RoleBinding")

// ReplyError is the controller's reason for not answering a query, such as an unknown name.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Remote is the Client that creates DiagnosticQueries.
type Remote struct {
	Kube client.Client
	// ControllerNamespace is where the queries about all namespaces belong.
	ControllerNamespace string
}

// Send decodes the JSON of the reply. It waits 30 seconds if ctx has no deadline.
func (r Remote) Send(ctx context.Context, call Call) error {
	spec, err := call.Spec()
	if err != nil {
		return err
	}

	return do(ctx, r.Kube, cmp.Or(call.Namespace, r.ControllerNamespace), spec, call.Reply)
}

func do(ctx context.Context, c client.Client, namespace string, spec v1alpha1.DiagnosticQuerySpec, reply any) error {
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	key, err := kem().GenerateKey()
	if err != nil {
		return fmt.Errorf("generate a key: %w", err)
	}
	spec.PublicKey = key.PublicKey().Bytes()
	q := &v1alpha1.DiagnosticQuery{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: strings.ToLower(string(spec.Type)) + "-"},
		Spec:       *spec.DeepCopy(),
	}
	switch err := c.Create(ctx, q); {
	case meta.IsNoMatchError(err):
		return errors.New("the CRD diagnosticqueries.mooring.dev is not installed: " +
			"run `kubectl mooring install`, or apply the CRDs of this release")
	case apierrors.IsForbidden(err):
		return fmt.Errorf("%v; %w in %s", err, ErrForbidden, namespace)
	case apierrors.IsInvalid(err) && apierrors.HasStatusCause(err, metav1.CauseTypeFieldValueNotSupported):
		return fmt.Errorf("the installed Mooring is older than this plugin, and has no queries of type %s: upgrade it", spec.Type)
	case err != nil:
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deleteTimeout)
		defer cancel()
		_ = c.Delete(ctx, q) // the controller deletes what is left
	}()

	// An older CRD drops the filters that it does not know, and the answer would be wrong.
	if !sameJSON(q.Spec.Records, spec.Records) {
		return errors.New("the installed Mooring is older than this plugin, and cannot run this search: upgrade it")
	}

	if err := await(ctx, c, q); err != nil {
		return err
	}
	if q.Status.Error != "" {
		return ReplyError(q.Status.Error)
	}
	return open(key, q.Status.Reply, reply)
}

func sameJSON(a, b *v1alpha1.RecordSearch) bool {
	first, _ := json.Marshal(a) // the type always encodes
	second, _ := json.Marshal(b)

	return bytes.Equal(first, second)
}

// Answered reports whether the controller has written the status of q.
func Answered(q *v1alpha1.DiagnosticQuery) bool {
	return len(q.Status.Reply) > 0 || q.Status.Error != ""
}

// await polls, because permission to watch would reveal the queries of other users.
func await(ctx context.Context, c client.Client, q *v1alpha1.DiagnosticQuery) (err error) {
	for pause := minPoll; err == nil && !Answered(q); pause = min(maxPoll, pause*5/4) {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(pause):
			err = c.Get(ctx, client.ObjectKeyFromObject(q), q)
		}
	}
	if errors.Is(err, context.DeadlineExceeded) || apierrors.IsNotFound(err) {
		return ErrNoReply
	}
	return err
}
