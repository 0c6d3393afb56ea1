package commands_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
)

func TestShellsCompleteNames(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, append(plugintest.BusyCluster(),
		append(plugintest.SystemObjects(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "bank"}})...)...)
	for args, want := range map[string]string{
		"describe experiment":              "past slow",
		"describe instances":               "orders-0 orders-1",
		"get experiments -n bank":          "",
		"chaos abort":                      "past slow",
		"chaos abort slow":                 "",
		"doctor":                           "n1 n2",
		"chaos run --policy":               "orders",
		"resize --role":                    "primary replica",
		"chaos run --on-container-restart": "end resume",
		"get pods":                         "",
		"chaos run --policy p --pods":      "orders-0 orders-1",
		"status --namespace":               "bank",
		"status -o":                        "json yaml name wide",
	} {
		out, _, err := c.Run(t.Context(), append(append([]string{"__complete"}, strings.Fields(args)...), "")...)
		require.NoError(t, err)
		require.Equal(t, strings.Fields(want+" :4"), strings.Fields(out), args)
	}

	tree := commands.New(&plugin.Client{Name: "kubectl mooring"}, "v1")
	for path := range commands.Completions() {
		cmd, rest, err := tree.Find(strings.Fields(path))
		require.NoError(t, err)
		require.Empty(t, rest, path)
		require.NotNil(t, cmd.ValidArgsFunction, path)
	}
}

func TestAShellDoesNotWaitForAnAPIServerThatIsAway(t *testing.T) {
	hang := interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		<-t.Context().Done()
		return apierrors.NewServiceUnavailable("late")
	}}
	began := time.Now()
	out, errs, err := plugintest.NewCluster(t, hang).Run(t.Context(), "__complete", "get", "experiments", "")
	require.NoError(t, err)
	require.Less(t, time.Since(began), 5*commands.CompletionTimeout)
	require.Equal(t, ":4\n", out)
	require.NotContains(t, errs, "late")
}
