package integration

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// raw is an API server that has objects of which some cannot be decoded.
type raw struct {
	client.Reader
	objects []unstructured.Unstructured
}

func (r raw) List(_ context.Context, l client.ObjectList, _ ...client.ListOption) error {
	all := l.(*unstructured.UnstructuredList)
	for _, o := range r.objects {
		if o.GetKind()+"List" == all.GetKind() {
			all.Items = append(all.Items, o)
		}
	}
	return nil
}

// rawObject has a status with a time as people write it.
func rawObject(kind, name, time string) unstructured.Unstructured {
	return unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.GroupVersion().String(), "kind": kind,
		"metadata": map[string]any{"namespace": "db", "name": name, "resourceVersion": "7"},
		"spec":     map[string]any{}, "status": map[string]any{"startedAt": time},
	}}
}

func TestAStatusThatCannotBeReadIsReplaced(t *testing.T) {
	const byHand = "2026-03-01T12:00:00Z"
	schemas, err := statusSchemas()
	require.NoError(t, err)
	require.Empty(t, validation.ValidateCustomResource(nil, map[string]any{"startedAt": byHand}, schemas["*v1alpha1.ChaosExperiment"]),
		"the API server takes it")

	w := newWorld(t)
	mended := map[string]v1alpha1.ChaosExperimentStatus{}
	w.hooks.SubResourcePatch = func(_ context.Context, _ client.Client, sub string, o client.Object, p client.Patch,
		_ ...client.SubResourcePatchOption) error {
		require.Equal(t, "status", sub)
		text, err := p.Data(o)
		require.NoError(t, err)
		var patch []struct {
			Op, Path string
			Value    json.RawMessage
		}
		require.NoError(t, json.Unmarshal(text, &patch))
		require.Len(t, patch, 2)
		require.Equal(t, `"7"`, string(patch[0].Value), "nothing that was written meanwhile is lost")
		var status v1alpha1.ChaosExperimentStatus
		require.NoError(t, json.Unmarshal(patch[1].Value, &status))
		mended[o.GetName()] = status
		return nil
	}
	spoilt := rawObject("ChaosExperiment", "spoilt", "2026-03-01T12:00:00.000000Z")
	spoilt.Object["spec"] = map[string]any{"duration": "soon"}
	w.r.Kube.Live = raw{
		w.kube, []unstructured.Unstructured{
			rawObject("ChaosExperiment", "sound", "2026-03-01T12:00:00.000000Z"), rawObject("ChaosExperiment", "lag", byHand), spoilt,
		},
	}
	require.ErrorContains(t, w.r.RepairAll(t.Context()), "ChaosExperiment db/spoilt must be corrected or deleted")
	require.Len(t, mended, 1)
	require.Equal(t, v1alpha1.ExperimentFailed, mended["lag"].Phase)
	requireCondition(t, mended["lag"].Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, lifecycle.ReasonForged,
		"cannot be decoded", byHand)
}
