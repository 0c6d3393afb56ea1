package responder

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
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
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

type spec = v1alpha1.DiagnosticQuerySpec

func handle(ctx context.Context, namespace string, s spec) (any, error) {
	switch s.Pod {
	case "missing":
		return nil, errors.New("no such pod")
	case "bug":
		panic("secret")
	case "hung":
		<-ctx.Done()
	case "large":
		b := make([]byte, 500<<10)
		rand.Read(b)
		return b, nil
	case "huge":
		b := make([]byte, 1<<20)
		rand.Read(b)
		return b, nil
	}
	return "data of " + namespace, nil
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
			Handlers: map[v1alpha1.QueryType]Handler{v1alpha1.QueryTop: handle, v1alpha1.QueryInspect: handle},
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
			{"system", spec{Type: "Top", AllNamespaces: true}, "", "only for Inspect"},
			{"shop", spec{Type: "Newer"}, "", "upgrade it"},
			{"shop", spec{Type: "Top", Pod: "missing"}, "", "no such pod"},
			{"shop", spec{Type: "Top", Pod: "bug"}, "", "internal error"},
			{"shop", spec{Type: "Top", Pod: "huge"}, "", "select one namespace, policy or pod"},
			{"shop", spec{Type: "Top", Pod: "hung"}, "", "the controller did not reply"},
		} {
			var reply string
			if err := query.Do(t.Context(), c, x.namespace, x.spec, &reply); x.err == "" {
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
				ObjectMeta: metav1.ObjectMeta{Namespace: "busy", GenerateName: "q-"}, Spec: spec{Type: "Top", Pod: "hung"},
			}))
		}
		synctest.Wait()
		start := time.Now()
		require.NoError(t, query.Do(t.Context(), c, "shop", spec{Type: "Top"}, new(string)))
		require.Less(t, time.Since(start), 100*time.Millisecond)
	})
}

func TestLongQueriesDoNotDelayThoseOfAnotherType(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		for range 3 * maxHandlers {
			require.NoError(t, c.Create(t.Context(), &v1alpha1.DiagnosticQuery{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", GenerateName: "q-"}, Spec: spec{Type: "Inspect", Pod: "hung"},
			}))
		}
		synctest.Wait()

		start := time.Now()
		require.NoError(t, query.Do(t.Context(), c, "shop", spec{Type: "Top"}, new(string)))
		require.Less(t, time.Since(start), 100*time.Millisecond)
	})
}

func TestLargeRepliesAreLimitedAndDoNotDelaySmallOnes(t *testing.T) {
	withResponder(t, func(t *testing.T, c client.Client) {
		const replies, size = 40, 500 << 10

		exported := make(chan time.Duration)
		go func() {
			start := time.Now()
			for range replies {
				assert.NoError(t, query.Do(t.Context(), c, "shop", spec{Type: "Top", Pod: "large"}, new([]byte)))
			}
			exported <- time.Since(start)
		}()

		// The export has used up its burst.
		time.Sleep(10 * time.Second)

		start := time.Now()
		var users sync.WaitGroup
		for range 10 {
			users.Go(func() { assert.NoError(t, query.Do(t.Context(), c, "shop", spec{Type: "Top"}, new(string))) })
		}
		users.Wait()

		require.Less(t, time.Since(start), 100*time.Millisecond)
		require.Greater(t, <-exported, (replies*size-namespaceByteBurst)/namespaceBytes*time.Second)
	})
}
