// Package plugintest runs plugin commands against a fake API server, and provides shared test fixtures.
package plugintest

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// MetricsReader returns the same metrics for every agent.
type MetricsReader struct {
	Text string
	Err  error
}

func (p MetricsReader) Read(context.Context, string, string, string, string) ([]byte, error) {
	return []byte(p.Text), p.Err
}

// Cluster is a fake API server against which commands run.
type Cluster struct {
	client.WithWatch
	Metrics MetricsReader
	// Pods, if set, replaces Metrics.
	Pods       plugin.PodReader
	ConnectErr error
	// Diagnose answers the queries of top, sessions and diagnose. By default, they get an empty reply.
	Diagnose func(v1alpha1.DiagnosticQuerySpec) query.Reply
	// Records answers the queries of records, if it is set.
	Records func(v1alpha1.DiagnosticQuerySpec) query.Records
	// Compare answers the queries of compare. By default, the database is as good.
	Compare func(v1alpha1.DiagnosticQuerySpec) query.Comparison
	// Relay answers the queries for metrics. Without it, they are forbidden.
	Relay func(v1alpha1.MetricsSelection) query.Metrics
}

// NewCluster returns a Cluster that contains the objects. hooks can intercept its requests.
func NewCluster(t *testing.T, hooks interceptor.Funcs, objects ...client.Object) *Cluster {
	t.Helper()
	scheme, err := plugin.NewScheme()
	require.NoError(t, err)
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithInterceptorFuncs(hooks).
		WithStatusSubresource(&v1alpha1.DatabasePolicy{}, &v1alpha1.ChaosExperiment{}, &v1alpha1.ChaosWorkflow{},
			&v1alpha1.InstanceResize{}).
		WithIndex(&corev1.Event{}, "involvedObject.uid", func(o client.Object) []string {
			return []string{string(o.(*corev1.Event).InvolvedObject.UID)}
		}).Build()
	return &Cluster{WithWatch: c, Diagnose: func(v1alpha1.DiagnosticQuerySpec) query.Reply { return query.Reply{} }}
}

// Create also answers a query in place of the controller.
func (c *Cluster) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	q, ok := o.(*v1alpha1.DiagnosticQuery)
	if ok && q.Spec.Metrics != nil && c.Relay == nil {
		return Forbidden(v1alpha1.GroupName, "diagnosticqueries", "create")
	}

	err := c.WithWatch.Create(ctx, o, opts...)
	if ok && err == nil && !query.Answered(q) {
		var reply any = c.Diagnose(q.Spec)
		if q.Spec.Type == v1alpha1.QueryRecords {
			reply = query.Records{Members: []query.SearchedMember{{Name: "orders-0"}}}
		}
		if q.Spec.Type == v1alpha1.QueryRecords && c.Records != nil {
			reply = c.Records(q.Spec)
		}
		if q.Spec.Compare != nil {
			reply = query.Comparison{Verdict: query.AsGood}
		}
		if q.Spec.Compare != nil && c.Compare != nil {
			reply = c.Compare(q.Spec)
		}
		if q.Spec.Metrics != nil {
			reply = c.Relay(*q.Spec.Metrics)
		}
		q.Status.Reply, err = query.Seal(q.Spec.PublicKey, reply)
	}
	return err
}

// buffer may be read while a command writes.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// Run runs one command line and returns what it printed.
func (c *Cluster) Run(ctx context.Context, args ...string) (stdout, stderr string, err error) {
	var out, errs buffer
	cmd := &plugin.Client{Name: "kubectl mooring", Out: &out, ErrOut: &errs, RetryInterval: time.Millisecond, Now: time.Now}
	pods := c.Pods
	if pods == nil {
		pods = c.Metrics
	}

	cmd.Connect = func(*plugin.Client) (*plugin.Session, error) {
		return &plugin.Session{WithWatch: c, Pods: pods, Namespace: "shop"}, c.ConnectErr
	}
	root := commands.New(cmd, "v1")
	root.SetArgs(args)
	err = root.ExecuteContext(ctx)
	return out.String(), errs.String(), err
}

// ExitStatus returns the exit status that mooringctl uses for err.
func ExitStatus(err error) int {
	var f *plugin.Failure
	switch {
	case err == nil:
		return 0
	case errors.As(err, &f):
		return f.ExitStatus()
	}
	return 2
}
