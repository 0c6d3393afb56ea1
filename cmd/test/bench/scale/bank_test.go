package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

func TestTheBankHasThePromisedSize(t *testing.T) {
	require.Equal(t, "1000 nodes, 33000 pods, 5000 instances", usual.at(1000).String())
	require.Equal(t, "5000 nodes, 150000 pods, 25000 instances", large.at(1000).String())
	require.Equal(t, "1000 nodes, 33000 pods, 15000 instances", dense.at(1000).String())

	b := newBank(usual.at(1000))
	require.Equal(t, 33000, len(b.databases)+(b.others+1)*len(b.nodes))
	require.Len(t, b.divisions, 2)
	require.Equal(t, 2000, pastResizes*len(b.divisions[0]))
	require.Len(t, (&measurement{crowd: b.crowd}).lag(0).Spec.Target.Pods, broken)

	instances := map[string]int{}
	for _, pod := range b.databases {
		instances[pod.Namespace]++
	}
	require.Equal(t, 1000, instances["division-01"])
	require.Equal(t, 25, instances[namespace(b.policies-1)])
}

func TestTheModelsAndTheManifestCanBeRead(t *testing.T) {
	all, err := parseModels()
	require.NoError(t, err)
	require.Len(t, all.Pod.Spec.Containers, 2)

	shipped, err := shippedResources()
	require.NoError(t, err)
	require.Positive(t, shipped.Requests.Cpu().MilliValue())
	require.Positive(t, shipped.Limits.Memory().Value())
}

func TestRenewalsThatStopAreLate(t *testing.T) {
	m := &measurement{figures: &lab.Figures{}}
	var r renewals
	require.Equal(t, 1, m.countLate("none", r.take(), faultRenewal))

	r.record("fault")
	r.last["fault"] = time.Now().Add(-time.Minute)
	require.Equal(t, 1, m.countLate("stopped", r.take(), faultRenewal))
	require.Zero(t, m.countLate("regular", []time.Duration{faultRenewal, faultRenewal + time.Second}, faultRenewal))
}
