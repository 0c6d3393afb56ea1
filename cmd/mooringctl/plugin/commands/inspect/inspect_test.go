package inspect_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestInspect(t *testing.T) {
	reply := query.Inspection{Undeclared: []string{"shop/cache-0"}, Clusters: []query.InspectedCluster{{
		Namespace: "shop", Policy: "orders", Name: "orders", Score: 70, Checks: []query.InspectionCheck{
			{Name: "limits", Weight: 5, Result: query.CheckFailed, Evidence: []string{"<script>\x1b[2J"}, Remedy: "set them"},
			{Name: "drill", Weight: 10, Result: query.CheckUnknown},
		},
	}}}
	var last *v1alpha1.DiagnosticQuery
	c := plugintest.NewCluster(t, interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) (err error) {
			last = o.(*v1alpha1.DiagnosticQuery)
			last.Status.Reply, err = query.Seal(last.Spec.PublicKey, reply)
			return err
		},
	})
	run := func(line string, status int) string {
		out, warnings, err := c.Run(t.Context(), strings.Fields(line)...)
		require.Equal(t, status, plugintest.ExitStatus(err), "%s: %v", line, err)
		return out + warnings
	}
	require.Regexp(t, `(?s)shop/orders +70 +limits +drill\n.*limits +5 +failed +<script>\[2J\n +Remedy: set them.*shop/cache-0`,
		run("inspect --policy orders", 0))
	require.Equal(t, []string{"shop", "orders"}, []string{last.Namespace, last.Spec.Policy})

	var decoded query.Inspection
	require.NoError(t, json.Unmarshal([]byte(run("inspect -A -o json --fail-below 71", 1)), &decoded))
	require.Equal(t, reply, decoded)
	require.True(t, last.Spec.AllNamespaces && last.Namespace == "mooring-system")

	page := run("inspect -o html", 0)
	require.Regexp(t, `(?s)^<!doctype html>.*1 failed.*&lt;script&gt;.*set them.*weight 5.*shop/cache-0.*</html>$`, page)
	require.NotRegexp(t, `<script|<link|src=`, page)

	run("inspect --fail-below 70", 1)
	reply.Undeclared = nil
	run("inspect --fail-below 70", 0)

	run("inspect --fail-below 101", 2)
	run("status -o html", 2)
	reply.Clusters = nil
	require.Contains(t, run("inspect", 0), "no DatabasePolicy found")
	run("inspect --fail-below 1", 1)
}

func TestAudit(t *testing.T) {
	reply := query.Inspection{Clusters: []query.InspectedCluster{{Namespace: "shop", Policy: "orders", Name: "orders", Score: 100}}}
	reply.Clusters[0].Audit = &query.Audit{
		Score: 40, Changes: []query.AuditChange{{Text: "fsync changed from on to off", Members: []string{"orders-1"}}},
		Checks: []query.AuditCheck{{
			InspectionCheck: query.InspectionCheck{Name: "durability", Weight: 10, Result: query.CheckFailed},
			Items:           []query.AuditItem{{Object: "fsync\x1b", Evidence: "is off", Remedy: `ALTER SYSTEM "two  spaces"`}},
			Exempt:          []query.AuditItem{{Object: "full_page_writes", Evidence: "is off", Reason: "ZFS"}},
		}},
	}
	var specs []v1alpha1.DiagnosticQuerySpec
	c := plugintest.NewCluster(t, interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) (err error) {
			q := o.(*v1alpha1.DiagnosticQuery)
			specs = append(specs, q.Spec)
			reply.Running = q.Spec.Refresh
			q.Status.Reply, err = query.Seal(q.Spec.PublicKey, reply)
			return err
		},
	})
	run := func(line string, status int) string {
		specs = nil
		out, _, err := c.Run(t.Context(), strings.Fields(line)...)
		require.Equal(t, status, plugintest.ExitStatus(err), "%s: %v", line, err)
		return out
	}
	require.Regexp(t, `(?s)shop/orders +100 +40 +durability.*- fsync: is off\n +Fix: ALTER SYSTEM "two  spaces"\n.*is off; exempt: ZFS.*to off \(on orders-1\)`,
		run("inspect --audit --fail-below 41", 1))
	require.Equal(t, []bool{true, false}, []bool{specs[0].Refresh, specs[1].Refresh}, "it reads once, and then waits")
	require.Regexp(t, `(?s)audit 40 of 100.*ALTER SYSTEM.*exempt: ZFS.*on to off`, run("inspect --audit --cached --since 24h -o html", 0))
	require.True(t, len(specs) == 1 && specs[0].ChangesSince != nil)
	run("inspect --audit -A", 0)
	require.False(t, specs[0].Refresh)
	run("inspect --cached", 2)
	run("inspect --audit --since -1h", 2)
}
