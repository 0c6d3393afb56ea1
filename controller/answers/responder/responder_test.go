package responder

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

type spec = v1alpha1.DiagnosticQuerySpec

// handle puts its data into a field that the replies of Top and Inspect share.
func handle(ctx context.Context, namespace string, s spec) (any, error) {
	data := "data of " + namespace

	switch s.Policy {
	case "missing":
		return nil, errors.New("no such pod")
	case "bug":
		panic("secret")
	case "hung":
		<-ctx.Done()
	case "large":
		data = incompressible(500 << 10)
	case "huge":
		data = incompressible(1 << 20)
	}
	return &query.Reply{MissingNodes: []string{data}}, nil
}

func incompressible(bytes int) string {
	b := make([]byte, bytes)
	rand.Read(b)
	return base64.StdEncoding.EncodeToString(b)
}

// send creates a query with exactly this spec, and returns the data of handle.
func send(ctx context.Context, c client.Client, namespace string, s spec) (string, error) {
	var reply query.Reply

	err := query.Remote{Kube: c}.Send(ctx, query.Call{Type: s.Type, Namespace: namespace, Request: s, Reply: &reply})
	return strings.Join(reply.MissingNodes, ""), err
}

func sendError(ctx context.Context, c client.Client, namespace string, s spec) error {
	_, err := send(ctx, c, namespace, s)
	return err
}

// withResponder runs a test on a simulated clock. The first watch fails, as it does without the CRD.
func withResponder(t *testing.T, test func(*testing.T, client.Client)) {
	synctest.Test(t, func(t *testing.T) {
		scheme := runtime.NewScheme()
		require.NoError(t, v1alpha1.AddToScheme(scheme))
		watches := 0
		c := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(&v1alpha1.DiagnosticQuery{}).
			WithInterceptorFuncs(interceptor.Funcs{Watch: func(
				ctx context.Context, c client.WithWatch, l client.ObjectList, _ ...client.ListOption,
			) (watch.Interface, error) {
				watches++
				if watches == 1 {
					return nil, errors.New("no matches for kind")
				}

				return c.Watch(ctx, l)
			}}).Build()
		r := Responder{
			Client: c, Namespace: "system", Log: slog.New(slog.DiscardHandler),
			Answers: querytest.Func(handle),
		}
		go r.Run(t.Context())
		time.Sleep(2 * retryInterval)
		test(t, c)
	})
}

func stored(t *testing.T, c client.Client) []v1alpha1.DiagnosticQuery {
	var list v1alpha1.DiagnosticQueryList
	require.NoError(t, c.List(t.Context(), &list))
	return list.Items
}

func TestRepliesAndErrors(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		for _, x := range []struct {
			namespace  string
			spec       spec
			reply, err string
		}{
			{"shop", spec{Type: "Top"}, "data of shop", ""},
			{"system", spec{Type: "Inspect", AllNamespaces: true}, "data of ", ""},
			{"shop", spec{Type: "Inspect", AllNamespaces: true}, "", "only in the controller's namespace"},
			{"shop", spec{Type: "Newer"}, "", "upgrade it"},
			{"shop", spec{Type: "Top", Policy: "missing"}, "", "no such pod"},
			{"shop", spec{Type: "Top", Policy: "bug"}, "", "internal error"},
			{"shop", spec{Type: "Top", Policy: "huge"}, "", "select one namespace, policy or pod"},
			{"shop", spec{Type: "Top", Policy: "hung"}, "", "the controller did not reply"},
		} {
			reply, err := send(t.Context(), c, x.namespace, x.spec)
			if x.err == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, x.err)
			}
			require.Equal(t, x.reply, reply)
			require.Empty(t, stored(t, c))
		}
	})
}

func TestInvalidQueriesAreRejectedAndDeleted(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		for generation, want := range map[int64]string{1: "not a P-256 key", 2: "changed after its creation"} {
			require.NoError(t, c.Create(t.Context(), &v1alpha1.DiagnosticQuery{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "q", Generation: generation}, Spec: spec{Type: "Top"},
			}))
			time.Sleep(time.Second)
			require.Contains(t, stored(t, c)[0].Status.Error, want)
			time.Sleep(lifetime)
			require.Empty(t, stored(t, c))
		}
	})
}

func TestABusyNamespaceDoesNotDelayAnother(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		for range 3 * maxHandlers {
			require.NoError(t, c.Create(t.Context(), &v1alpha1.DiagnosticQuery{
				ObjectMeta: metav1.ObjectMeta{Namespace: "busy", GenerateName: "q-"}, Spec: spec{Type: "Top", Policy: "hung"},
			}))
		}
		synctest.Wait()
		start := time.Now()
		require.NoError(t, sendError(t.Context(), c, "shop", spec{Type: "Top"}))
		require.Less(t, time.Since(start), 100*time.Millisecond)
	})
}

func TestLongQueriesDoNotDelayThoseOfAnotherType(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		for range 3 * maxHandlers {
			require.NoError(t, c.Create(t.Context(), &v1alpha1.DiagnosticQuery{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", GenerateName: "q-"}, Spec: spec{Type: "Inspect", Policy: "hung"},
			}))
		}
		synctest.Wait()

		start := time.Now()
		require.NoError(t, sendError(t.Context(), c, "shop", spec{Type: "Top"}))
		require.Less(t, time.Since(start), 100*time.Millisecond)
	})
}

func TestLargeRepliesAreLimitedAndDoNotDelaySmallOnes(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		const (
			replies = 40
			size    = 500 << 10
		)

		exported := make(chan time.Duration)
		go func() {
			start := time.Now()
			for range replies {
				assert.NoError(t, sendError(t.Context(), c, "shop", spec{Type: "Top", Policy: "large"}))
			}
			exported <- time.Since(start)
		}()

		// The export has used up its burst.
		time.Sleep(10 * time.Second)

		start := time.Now()
		var users sync.WaitGroup
		for range 10 {
			users.Go(func() { assert.NoError(t, sendError(t.Context(), c, "shop", spec{Type: "Top"})) })
		}
		users.Wait()

		require.Less(t, time.Since(start), 100*time.Millisecond)
		require.Greater(t, <-exported, (replies*size-namespaceByteBurst)/namespaceBytes*time.Second)
	})
}
