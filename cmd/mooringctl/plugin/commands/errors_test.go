package commands_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestErrorsSayWhatToDo(t *testing.T) {
	away := &url.Error{Op: "Get", Err: errors.New("connection refused")}
	for name, row := range map[string]struct {
		args   string
		err    error
		status int
		says   []string
	}{
		"no resources": {
			"instances", &meta.NoKindMatchError{GroupKind: schema.GroupKind{Group: v1alpha1.GroupName, Kind: "DatabasePolicy"}}, 1,
			[]string{"kubectl mooring install"},
		},
		"may not read": {
			"instances", plugintest.Forbidden(v1alpha1.GroupName, "databasepolicies", "list"), 1, []string{"cannot list", "mooring-view"},
		},
		"may not break": {
			"chaos run --policy orders --fault freeze --duration 5s",
			plugintest.Forbidden(v1alpha1.GroupName, "chaosexperiments", "create"), 1, []string{"mooring-chaos"},
		},
		"may not resize": {
			"resize --policy orders --cpu 1", plugintest.Forbidden(v1alpha1.GroupName, "instanceresizes", "create"), 1,
			[]string{"mooring-operator"},
		},
		"may not examine": {"doctor n1", plugintest.Forbidden("", "pods", "list"), 1, []string{"mooring-doctor", "mooring-system"}},
		"not logged in":   {"instances", apierrors.NewUnauthorized("who"), 1, []string{"log in"}},
		"may not halt": {
			"chaos halt", plugintest.Forbidden(v1alpha1.GroupName, "mooringconfigs", "patch"), 1,
			[]string{"mooring-halt", "ClusterRoleBinding"},
		},
		"refused by webhook": {
			"chaos run --policy orders --fault freeze --duration 5s --name x",
			errors.New(`admission webhook "webhook.mooring.dev" denied the request: TooManyAffected: 2 of 3`), 1, []string{"2 of 3"},
		},
		"refused by schema": {
			"chaos run --policy orders --fault freeze --duration 5s --name X_", apierrors.NewInvalid(schema.GroupKind{}, "X_", nil), 2,
			[]string{"X_"},
		},
		"slow": {"instances", context.DeadlineExceeded, 1, []string{"did not respond within 30s"}},
		"may not read all": {
			"instances -A", plugintest.Forbidden(v1alpha1.GroupName, "databasepolicies", "list"), 1,
			[]string{"mooring-view", "ClusterRoleBinding", "-n"},
		},
		"interrupted": {
			"resize --policy orders --cpu 1", fmt.Errorf("post: %w", context.Canceled), 1,
			[]string{"interrupted", "may have been applied anyway"},
		},
		"halt is away":  {"chaos halt", away, 1, []string{"refused; ", "mooringctl fault stop --all"}},
		"abort is away": {"chaos abort x", away, 1, []string{"refused; ", "mooringctl fault stop --all"}},
		"stop is away":  {"chaos workflow abort x", away, 1, []string{"refused; ", "mooringctl fault stop --all"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := plugintest.NewCluster(t, interceptor.Funcs{
				List:   func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error { return row.err },
				Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error { return row.err },
				Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
					return row.err
				},
			})
			_, _, err := c.Run(t.Context(), strings.Fields(row.args)...)
			require.Equal(t, row.status, plugintest.ExitStatus(err), "%v", err)
			for _, s := range row.says {
				require.ErrorContains(t, err, s)
			}
		})
	}
}

func TestUsageErrorSendsNoRequest(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	c.ConnectErr = errors.New("must not connect")
	for args, says := range map[string]string{
		"frobnicate":                          "frobnicate",
		"chaos import":                        "-f FILE",
		"chaos import -f x.yaml":              "--policy",
		"chaos run":                           "--policy",
		"chaos run --policy p":                "--fault",
		"chaos run --policy p --fault freeze": "--duration",
		"chaos run --policy p --fault freeze --duration 0s":                                 "greater than zero",
		"chaos run --policy p --fault meteor --duration 5s":                                 "use one of net-delay",
		"chaos run --policy p --fault net-delay --duration 5s":                              "--set delay=",
		"chaos run --policy p --fault net-delay --duration 5s --set delay":                  "NAME=VALUE",
		"chaos run --policy p --fault net-delay --duration 5s --set speed=1":                "no such parameter",
		"chaos run --policy p --fault net-delay --duration 5s --set delay=1s --set delay=2": "twice",
		"chaos run --policy p --fault net-loss --duration 5s --set percent=lots":            "percent=lots",
		"chaos run --policy p --fault freeze --duration 5s --guard fast":                    "NAME=VALUE",
		"chaos run --policy p --fault freeze --duration 5s --guard max-p50=1s":              "use max-p99",
		"chaos run --policy p --fault freeze --duration 5s --guard for=30s":                 "has 0 thresholds",
		"chaos run --policy p --fault freeze --duration 5s --guard max-errors=1%,of=all":    "of=targets",
		"chaos import -f x.yaml --policy p --duration -5s":                                  "greater than zero",
		"chaos import -f /nowhere/x.yaml --policy p":                                        "no such file",
		"chaos run -f x.yaml --policy p":                                                    "cannot be combined with --policy",
		"resize --policy p":                                                                 "--cpu",
		"resize --policy p --cpu -1":                                                        `"-1"`,
		"resize --cpu 1":                                                                    "--policy",
		"doctor a b":                                                                        "1 arg",
		"chaos run --policy p --template t --fault freeze":                                  "cannot be combined with --fault",
		"chaos run --policy p --template t --duration 0s":                                   "greater than zero",
		"chaos run --policy p --template t --guard fast":                                    "NAME=VALUE",
		"chaos run --template t":                                                            "--policy",
		"chaos run -f x.yaml --template t":                                                  "cannot be combined with --template",
	} {
		t.Run(args, func(t *testing.T) {
			_, _, err := c.Run(t.Context(), strings.Fields(args)...)
			require.Equal(t, 2, plugintest.ExitStatus(err), "%v", err)
			require.ErrorContains(t, err, says)
		})
	}
}

const rejection = "the node has no capacity"

func rejected(conditionType, message string) []metav1.Condition {
	return []metav1.Condition{{Type: conditionType, Status: metav1.ConditionFalse, Reason: "Rejected", Message: message}}
}

// rejectAll is a controller that rejects every new resource and repeats the reason wherever the real one does.
func rejectAll(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
	o.SetUID("uid")
	if err := w.Create(ctx, o, opts...); err != nil {
		return err
	}

	after := o.DeepCopyObject().(client.Object)
	switch x := after.(type) {
	case *v1alpha1.ChaosExperiment:
		x.Status.Phase = v1alpha1.ExperimentRefused
		x.Status.Conditions = rejected(v1alpha1.TargetsResolved, rejection)
	case *v1alpha1.InstanceResize:
		x.Status.Phase = v1alpha1.ResizeRefused
		x.Status.Conditions = rejected(v1alpha1.ResizeAccepted, rejection)
		x.Status.Targets = []v1alpha1.ResizeTargetStatus{{Pod: "orders-1", State: crdtypes.TargetRefused, Message: rejection}}
	case *v1alpha1.ChaosWorkflow:
		x.Status.Phase = v1alpha1.WorkflowFailed
		x.Status.Conditions = rejected(v1alpha1.WorkflowComplete, `step "a": `+rejection)
		x.Status.Steps = []v1alpha1.WorkflowStepStatus{{Name: "a", State: "Failed", Message: rejection}}
	}

	return errors.Join(w.Status().Update(ctx, after), w.Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: o.GetNamespace(), GenerateName: "event-"},
		InvolvedObject: corev1.ObjectReference{UID: o.GetUID()}, Message: rejection,
	}))
}

func TestRejectionIsPrintedOnce(t *testing.T) {
	const (
		run    = "chaos run --name x --policy orders --fault freeze --duration 2s"
		resize = "resize --name x --policy orders --cpu 2"
	)
	for _, tc := range []struct{ command, describe string }{
		{run + " --watch", "experiment x"},
		{run + " --dry-run", ""},
		{resize + " --watch", "resize x"},
		{resize + " --dry-run", ""},
		{"plan " + plugintest.DeployDir + "examples/slow-replica.yaml", ""},
		{"plan " + plugintest.DeployDir + "examples/instanceresize.yaml", ""},
		{"chaos workflow run --watch " + plugintest.DeployDir + "examples/payday-drill.yaml", "workflow payday-drill"},
	} {
		t.Run(tc.command, func(t *testing.T) {
			c := plugintest.NewCluster(t, interceptor.Funcs{Create: rejectAll})
			out, stderr, err := c.Run(t.Context(), strings.Fields(tc.command)...)
			require.Equal(t, 1, plugintest.ExitStatus(err))
			require.NotContains(t, out+stderr, rejection)
			require.Equal(t, 1, strings.Count(err.Error(), rejection), err)
			if tc.describe != "" {
				out, _, err = c.Run(t.Context(), strings.Fields("describe "+tc.describe)...)
				require.NoError(t, err)
				require.Equal(t, 1, strings.Count(out, rejection), out)
			}
		})
	}
}

func TestErrorDoesNotRepeatAReasonPrintedWhilePending(t *testing.T) {
	var out strings.Builder
	r := progress.NewReporter(&out, nil)
	x := plugintest.Experiment("x")
	x.Status.Phase = v1alpha1.ExperimentPending
	x.Status.Conditions = rejected(v1alpha1.TargetsResolved, rejection)
	r.Experiment(x)
	x.Status.Phase = v1alpha1.ExperimentRefused
	r.ExpectError(resources.ExperimentError(x))
	r.Experiment(x)
	require.Equal(t, "TargetsResolved false Rejected: "+rejection+"\nphase Pending\nphase Refused\n", out.String())
	err := r.WithoutRepeat(resources.ExperimentError(x))
	require.EqualError(t, err, "experiment x ended as Refused: Rejected: see above")
	require.Equal(t, 1, plugintest.ExitStatus(err))
}

func TestUnreachableAPIServerIsReportedOnce(t *testing.T) {
	c := plugintest.NewCluster(t,
		interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
			return &url.Error{Op: "Get", Err: errors.New("connection refused")}
		}})
	for _, args := range [][]string{{"status"}, {"doctor", "n1"}} {
		_, _, err := c.Run(t.Context(), args...)
		require.Equal(t, 1, plugintest.ExitStatus(err))
		require.Equal(t, 1, strings.Count(err.Error(), "connection refused"), err)
	}
}

func TestFieldUnknownToTheClusterIsAnError(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: "shop", Name: "x"}
	objects := []client.Object{
		&v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}},
		&v1alpha1.ChaosExperiment{ObjectMeta: meta, Status: v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentActive}},
		&v1alpha1.ChaosWorkflow{
			ObjectMeta: meta,
			Spec: v1alpha1.ChaosWorkflowSpec{
				Steps: []v1alpha1.WorkflowStep{{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}},
			},
		},
	}
	for says, refuses := range map[string]bool{"unknown field": true, "was not changed": false} {
		// As API servers do whose definitions lack the field; old ones leave it out all the same.
		hooks := interceptor.Funcs{Patch: func(_ context.Context, _ client.WithWatch, _ client.Object, _ client.Patch,
			opts ...client.PatchOption) error {
			if refuses && (&client.PatchOptions{}).ApplyOptions(opts).AsPatchOptions().FieldValidation == metav1.FieldValidationStrict {
				return apierrors.NewBadRequest("strict decoding error: unknown field")
			}
			return nil
		}}
		for _, args := range [][]string{
			{"chaos", "abort", "x"}, {"chaos", "workflow", "abort", "x"}, {"chaos", "workflow", "approve", "x", "look"}, {"chaos", "halt"},
		} {
			out, _, err := plugintest.NewCluster(t, hooks, objects...).Run(t.Context(), args...)
			require.ErrorContains(t, err, says, "%v", args)
			require.Empty(t, out, "%v", args)
		}
	}
}

// TestUnprocessedAbortIsAnError is at night, with an API server and no controller.
func TestUnprocessedAbortIsAnError(t *testing.T) {
	for _, args := range [][]string{
		{"chaos", "abort", "live"}, {"chaos", "abort", "live", "--watch"}, {"chaos", "workflow", "abort", "live"},
	} {
		synctest.Test(t, func(t *testing.T) {
			x := plugintest.Experiment("live")
			x.Status.Phase = v1alpha1.ExperimentActive
			w := &v1alpha1.ChaosWorkflow{ObjectMeta: x.ObjectMeta}
			c := plugintest.NewCluster(t,
				interceptor.Funcs{Patch: func(ctx context.Context, w client.WithWatch, o client.Object, p client.Patch,
					opts ...client.PatchOption) error {
					if err := w.Patch(ctx, o, p, opts...); err != nil {
						return err
					}
					o.SetGeneration(o.GetGeneration() + 1) // as the API server does
					return w.Update(ctx, o)
				}}, x, w)
			out, _, err := c.Run(t.Context(), args...)
			require.Regexp(t, "abort requested for (experiment|workflow) live", out)
			require.Equal(t, 3, plugintest.ExitStatus(err), "%v", err)
			require.ErrorContains(t, err, "no controller acknowledged the request within 20s")
			require.ErrorContains(t, err, "mooringctl fault stop --all")
		})
	}
}
