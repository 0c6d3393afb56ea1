package integration

import (
	"context"
	"errors"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// user runs the plugin's commands and opens the pages. The world's controller answers the queries.
type user struct {
	client.WithWatch
	w *world
	// denied has the namespaces in which the user may not create queries.
	denied map[string]bool
	// pages lacks the fleet and the drills, unless a test sets them.
	pages page.Source
	// metrics reads those of Mooring's pods.
	metrics plugin.PodReader
}

func (w *world) user() *user {
	u := &user{WithWatch: w.kube, w: w, denied: map[string]bool{}, metrics: plugintest.MetricsReader{}}
	u.pages = page.Source{Queries: u, Namespace: "db"}
	return u
}

// Send implements query.Client.
func (u *user) Send(ctx context.Context, call query.Call) error {
	if u.denied[call.Namespace] || call.Namespace == "" && len(u.denied) > 0 {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "diagnosticqueries"}, "", errors.New("no role"))
	}

	return u.w.r.answers.Send(ctx, call)
}

// Create answers a query in place of the responder.
func (u *user) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	q, isQuery := o.(*v1alpha1.DiagnosticQuery)
	if !isQuery {
		return u.WithWatch.Create(ctx, o, opts...)
	}

	call, err := query.CallOf(q, "mooring-system")
	require.NoError(u.w, err)

	err = u.Send(ctx, call)
	switch {
	case apierrors.IsForbidden(err):
		return err
	case err != nil:
		q.Status.Error = err.Error()
		return nil
	}

	q.Status.Reply, err = query.Seal(q.Spec.PublicKey, call.Reply)
	return err
}

// run returns all output of a command line of kubectl mooring, with its error, and the exit status.
func (u *user) run(args ...string) (output string, status int) {
	var out strings.Builder
	c := plugin.NewClient("kubectl mooring", &out, &out)
	c.RetryInterval = time.Millisecond
	c.Now = func() time.Time { return u.w.clock }
	c.Connect = func(*plugin.Client) (*plugin.Session, error) {
		return &plugin.Session{WithWatch: u, Pods: u.metrics, Namespace: "db"}, nil
	}

	root := commands.New(c, "v1")
	root.SetArgs(args)
	err := root.ExecuteContext(u.w.Context())
	if err != nil {
		out.WriteString(err.Error())
	}
	return out.String(), plugintest.ExitStatus(err)
}

// succeeds returns a judge of a command's exit status.
func (u *user) succeeds(args ...string) func() bool {
	return func() bool {
		_, status := u.run(args...)
		return status == 0
	}
}

// prints returns a judge of whether a command's output matches a pattern.
func (u *user) prints(pattern string, args ...string) func() bool {
	return func() bool {
		output, _ := u.run(args...)
		return regexp.MustCompile(pattern).MatchString(output)
	}
}

// open returns the HTML of a page.
func (u *user) open(address string) string {
	target, err := url.Parse(address)
	require.NoError(u.w, err)

	main, err := u.pages.Page(u.w.Context(), target, u.w.clock)
	if err != nil {
		main = page.Failure(err)
	}

	reply := httptest.NewRecorder()
	page.Frame{Base: "/", Now: u.w.clock}.Serve(reply, main)
	return reply.Body.String()
}

// sees returns a judge of whether a page has a text.
func (u *user) sees(address, text string) func() bool {
	return func() bool { return strings.Contains(u.open(address), text) }
}
