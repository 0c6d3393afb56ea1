package main

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSum(t *testing.T) {
	const metrics = "# HELP a_total x\na_total{verb=\"PUT\",code=\"200\"} 2\na_total{verb=\"PUT\",code=\"409\"} 1e1\na_total{verb=\"GET\"} 7\na_total_more 100\nb 3.5\n"
	require.InDelta(t, 12, sum(metrics, "a_total", `verb="PUT"`), 0)
	require.InDelta(t, 19, sum(metrics, "a_total"), 0)
	require.InDelta(t, 3.5, sum(metrics, "b"), 0)
	require.Zero(t, sum(metrics, "c"))
}

func TestWrongUsage(t *testing.T) {
	for _, args := range [][]string{{"--nodes", "3"}, {"--rows", "start,many"}, {"--quiet", "1ms"}, {"--events", "-1"}, {"now"}} {
		var out, err bytes.Buffer
		require.Equal(t, 2, run(args, &out, &err), "%v", args)
		require.Contains(t, err.String(), "scale: ", "%v", args)
	}
}

func TestClustersAreSpreadOverNodes(t *testing.T) {
	c := newCrowd(100, 5, 0)
	require.Len(t, c.databases, 500)
	nodes := map[string]int{}
	clusters := map[string]map[string]bool{}
	for _, p := range c.databases {
		nodes[p.Spec.NodeName]++
		name := p.Labels["cluster"]
		if clusters[name] == nil {
			clusters[name] = map[string]bool{}
		}
		clusters[name][p.Spec.NodeName] = true
	}

	for node, n := range nodes {
		require.Equal(t, 5, n, node)
	}

	for name, on := range clusters {
		require.Len(t, on, clusterSize, name)
	}

	addresses := map[string]bool{}
	for _, n := range newCrowd(20000, 1, 0).nodes {
		addresses[n.address] = true
	}
	require.Len(t, addresses, 20000)
}

// The controller rejects every resize on a node whose capacity is all requested.
func TestNodesHaveCapacityForResizes(t *testing.T) {
	o, err := parse([]string{"--kills", "100"}, io.Discard)
	require.NoError(t, err)
	c := newSmallCrowd(o.nodes)
	pods := slices.Clone(c.databases)
	for i := range c.others * len(c.nodes) {
		pods = append(pods, c.bystander(i))
	}

	millicores := map[string]int64{}
	memory := map[string]int64{}
	for _, p := range pods {
		requests := p.Spec.Containers[0].Resources.Requests
		millicores[p.Spec.NodeName] += requests.Cpu().MilliValue()
		memory[p.Spec.NodeName] += requests.Memory().Value()
	}

	for _, n := range c.nodes {
		require.Less(t, millicores[n.name], int64(1000*nodeCPUs), n.name)
		require.Less(t, memory[n.name], int64(nodeMemory), n.name)
	}
}
