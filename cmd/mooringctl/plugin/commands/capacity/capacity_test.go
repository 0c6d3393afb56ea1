package capacity_test

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/capacity"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	day      = 24 * time.Hour
	gibibyte = 1 << 30
)

var now = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)

// controller answers each query with a reply, except in one namespace. It keeps the last query.
type controller struct {
	reply     query.Capacity
	forbidden string
	last      *v1alpha1.DiagnosticQuery
}

func (c *controller) run(t *testing.T, args ...string) (stdout, stderr string, err error) {
	create := func(ctx context.Context, api client.WithWatch, o client.Object, options ...client.CreateOption) error {
		q := o.(*v1alpha1.DiagnosticQuery)
		if q.Namespace == c.forbidden {
			return plugintest.Forbidden(v1alpha1.GroupName, "diagnosticqueries", "create")
		}

		require.NoError(t, api.Create(ctx, q, options...))

		c.last = q
		c.reply.Time = now

		sealed, err := query.Seal(q.Spec.PublicKey, c.reply)
		q.Status.Reply = sealed

		return err
	}

	return plugintest.NewCluster(t, interceptor.Funcs{Create: create}).Run(t.Context(), args...)
}

// steady has 2 CPUs and 4 GiB, of which it uses a quarter.
func steady(namespace, pod string) query.InstanceCapacity {
	usage := func(limit int64) query.Usage {
		u := query.Usage{
			Capacity:  limit,
			Requested: limit / 2,
			Limited:   limit,
			Peak:      limit / 4,
		}
		u.Outlook.State = query.OutlookNoTrend
		u.Outlook.Hours = 30 * 24

		return u
	}

	return query.InstanceCapacity{
		Namespace: namespace,
		Pod:       pod,
		Node:      "n1",
		CPU:       usage(2000),
		Memory:    usage(4 * gibibyte),
	}
}

// filling is full in 25 to 40 days.
func filling() query.VolumeCapacity {
	v := query.VolumeCapacity{Directories: []string{"shop/orders-0:data"}}
	v.Storage.Capacity = 100 * gibibyte
	v.Storage.Peak = 70 * gibibyte

	outlook := &v.Storage.Outlook
	outlook.State = query.OutlookFills
	outlook.Earliest = now.Add(25 * day)
	outlook.Expected = now.Add(30 * day)
	outlook.Latest = now.Add(40 * day)
	outlook.PerDay = gibibyte
	outlook.Hours = 60 * 24

	return v
}

func TestOverviewStartsWithWhatFillsFirst(t *testing.T) {
	var c controller
	c.reply.Volumes = []query.VolumeCapacity{filling()}

	for i := range 12 {
		c.reply.Instances = append(c.reply.Instances, steady("shop", fmt.Sprint("orders-", i)))
	}

	out, _, err := c.run(t, "capacity")
	require.NoError(t, err)
	require.Equal(t, "shop", c.last.Namespace)
	require.Regexp(t, `^The storage of volume shop/orders-0:data fills first: 2027-01-30 to 2027-02-14\.`, out)
	require.Regexp(t, `volume +shop/orders-0:data +storage +70Gi +100Gi +1Gi +2027-01-30 to 2027-02-14 +60 days`, out)
	require.Regexp(t, `shop/orders-0 +memory +2Gi +4Gi +1Gi \(25%\) +no trend +unknown`, out)
	require.Contains(t, out, "and 2 more")

	out, _, err = c.run(t, "capacity", "--pool", "databases", "-o", "wide")
	require.NoError(t, err)
	require.Contains(t, out, "shop/orders-11")
	require.Equal(t, "mooring-system", c.last.Namespace)
	require.Equal(t, "databases", c.last.Spec.Pool)
	require.True(t, c.last.Spec.AllNamespaces)
}

func TestExitStatusNeedsEvidence(t *testing.T) {
	cases := map[string]struct {
		change func(*query.Capacity)
		within string
		status int
	}{
		"lasts":                 {func(*query.Capacity) {}, "24d", 0},
		"the range starts soon": {func(*query.Capacity) {}, "624h", 1},
		"full":                  {func(c *query.Capacity) { c.Instances[0].CPU.Outlook.State = query.OutlookFull }, "1d", 1},
		"unknown":               {func(c *query.Capacity) { c.Instances[0].CPU.Outlook.State = query.OutlookUnknown }, "1d", 1},
		"no policy":             {func(c *query.Capacity) { c.Instances[0].CPU.Outlook.State = query.OutlookNoPolicy }, "1d", 1},
		"a silent node":         {func(c *query.Capacity) { c.Silent = map[string]string{"n2": "down"} }, "1d", 1},
		"a stopped server":      {func(c *query.Capacity) { c.Unmeasured = []string{"shop/orders-1"} }, "1d", 1},
		"a wrong namespace":     {func(c *query.Capacity) { *c = query.Capacity{} }, "1d", 1},
		"beyond the forecasts":  {func(*query.Capacity) {}, "366d", 2},
		"no period":             {func(*query.Capacity) {}, "0d", 2},
	}

	for name, test := range cases {
		var c controller
		c.reply.Instances = []query.InstanceCapacity{steady("shop", "orders-0")}
		c.reply.Volumes = []query.VolumeCapacity{filling()}
		test.change(&c.reply)

		_, _, err := c.run(t, "capacity", "--fail-within", test.within, "-o", "json")
		require.Equal(t, test.status, plugintest.ExitStatus(err), name)
	}
}

func TestAdviceStartsWithTheLargestSavings(t *testing.T) {
	orders := steady("shop", "orders-0")
	orders.AdvisedMillicores = 1500
	orders.Partner = "shop/cards-0/pg"
	orders.PartnerShare = 0.31

	big := steady("shop", "big-0")
	big.AdvisedMemoryBytes = gibibyte

	small := steady("shop", "small-0")
	small.AdvisedMemoryBytes = 5 * gibibyte

	other := steady("else", "ledger-0")
	other.AdvisedMillicores = 100

	// The role mooring-doctor is bound only in Mooring's namespace.
	c := controller{forbidden: "shop"}
	c.reply.Instances = []query.InstanceCapacity{small, orders, other, big, steady("shop", "right-0")}
	c.reply.Silent = map[string]string{"n3": "down"}

	out, errs, err := c.run(t, "advise")
	require.NoError(t, err)
	require.Regexp(t,
		`(?s)big-0 +n1 +- +- +4Gi +1Gi +-.*orders-0 +n1 +2 +1500m +- +- +shop/cards-0/pg \(31%\).*small-0 +n1 +- +- +4Gi +5Gi.*`+
			`possible savings: CPU 500m, memory 3Gi; instances that need more: 1`, out)
	require.NotRegexp(t, "ledger|right", out)
	require.Contains(t, errs, "not responding: n3")

	out, _, err = c.run(t, "advise", "-A", "-o", "json")
	require.NoError(t, err)

	var advice capacity.Advice
	require.NoError(t, json.Unmarshal([]byte(out), &advice))
	require.Len(t, advice.Items, 4)
	require.EqualValues(t, 2, advice.Items[0].CPU.Limit)
	require.EqualValues(t, 0.1, advice.Items[0].CPU.Advised)
	require.Contains(t, advice.Silent, "n3")

	c.reply.Instances = nil
	_, _, err = c.run(t, "advise")
	require.Equal(t, 1, plugintest.ExitStatus(err))
}

func TestAdviseSaysThatItLacksData(t *testing.T) {
	young := steady("shop", "orders-0")
	young.MissingHours = 150

	var c controller
	c.reply.Instances = []query.InstanceCapacity{young}

	out, errs, err := c.run(t, "advise")
	require.NoError(t, err)
	require.Equal(t, "No advice yet.\n", out)
	require.Contains(t, errs, "Less than a week of data for 1 of 1 instance")
	require.Contains(t, errs, "150 hours")
}
