package topology

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

type props = apiextensions.JSONSchemaProps

// record is an object that has to have some fields, and may have others.
func record(required []string, fields map[string]props) props {
	return props{Type: "object", Required: required, Properties: fields}
}

func listOf(item props) props {
	return props{Type: "array", Items: &apiextensions.JSONSchemaPropsOrArray{Schema: &item}}
}

// published are the fields that the definition of NodeResourceTopology in v1alpha2 has, by the CRD
// that scheduler-plugins installs (manifests/noderesourcetopology/crd.yaml).
func published() *props {
	text := props{Type: "string"}
	number := props{Type: "integer", Format: "int64"}
	quantity := props{XIntOrString: true, Pattern: `^[0-9]+(\.[0-9]+)?([KMGTPE]i|[numkMGTPE])?$`} // of those that are not negative
	attributes := listOf(record([]string{"name", "value"}, map[string]props{"name": text, "value": text}))
	p := record([]string{"zones"}, map[string]props{
		"apiVersion": text, "kind": text, "metadata": {Type: "object"}, "topologyPolicies": listOf(text), "attributes": attributes,
		"zones": listOf(record([]string{"name", "type"}, map[string]props{
			"name": text, "type": text, "parent": text, "attributes": attributes,
			"costs": listOf(record([]string{"name", "value"}, map[string]props{"name": text, "value": number})),
			"resources": listOf(record([]string{"name", "capacity", "allocatable", "available"}, map[string]props{
				"name": text, "capacity": quantity, "allocatable": quantity, "available": quantity,
			})),
		})),
	})
	return &p
}

func TestTopologiesMatchTheirSchema(t *testing.T) {
	structural, err := schema.NewStructural(published())
	require.NoError(t, err)
	judge, _, err := validation.NewSchemaValidator(published())
	require.NoError(t, err)
	for name, nodes := range map[string][]*agentpb.NumaNode{
		"two nodes": {
			{
				Id:         0,
				Cpus:       "0-3",
				TotalBytes: 8<<30 + 1,
				Distances:  []int32{10, 21},
				HugePages:  []*agentpb.HugePages{{PageBytes: 2 << 20, TotalBytes: 1 << 30}},
			}, {Id: 1, Cpus: "4-7", TotalBytes: 8 << 30, Distances: []int32{21, 10}},
		},
		"memory alone": {
			{Id: 0, Cpus: "0-3", TotalBytes: 8 << 30, Distances: []int32{10, 31}}, {Id: 2, TotalBytes: 1 << 40, Distances: []int32{31, 10}},
		},
		"without distance": {{Cpus: "0", TotalBytes: 1000}},
	} {
		t.Run(name, func(t *testing.T) {
			topology := fromStatus(&agentpb.StatusReply{Nodes: nodes, Instances: []*agentpb.Instance{
				{Id: "a", Resources: &agentpb.Resources{CpuMillicores: 333, MemoryLimitBytes: 1<<29 + 7, MemoryNodes: "0"}},
			}})
			o, err := topology.object("n1")
			require.NoError(t, err)
			b, err := json.Marshal(o.Object)
			require.NoError(t, err)
			var sent map[string]any
			require.NoError(t, json.Unmarshal(b, &sent))
			unknown := pruning.PruneWithOptions(sent, structural, true, schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
			require.Empty(t, unknown)
			require.Empty(t, validation.ValidateCustomResource(nil, o.Object, judge))
		})
	}
}

func TestZoneWriterOwnsTheTopology(t *testing.T) {
	entry := func(manager, fields string) metav1.ManagedFieldsEntry {
		return metav1.ManagedFieldsEntry{Manager: manager, FieldsV1: metav1.NewFieldsV1(fields)}
	}
	o := &unstructured.Unstructured{Object: map[string]any{}}
	o.SetLabels(map[string]string{partOf: mooring})
	o.SetManagedFields([]metav1.ManagedFieldsEntry{
		entry(writer, `{"f:zones":{}}`), entry("kubectl", `{"f:metadata":{"f:annotations":{}}}`), {Manager: "none"},
	})
	require.True(t, isOurs(o))
	o.SetManagedFields([]metav1.ManagedFieldsEntry{entry("nfd-master", `{"f:attributes":{},"f:zones":{}}`)})
	require.False(t, isOurs(o))
}
