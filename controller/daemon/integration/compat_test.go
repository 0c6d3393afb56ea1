package integration

import (
	"context"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// compatRegisterer keeps the collectors, because a registry shows a vector only after its first use.
type compatRegisterer struct {
	prometheus.Registerer
	collectors []prometheus.Collector
}

func (r *compatRegisterer) MustRegister(all ...prometheus.Collector) {
	r.collectors = append(r.collectors, all...)
}

// compatReader lists one object with every field set, so that every gauge has a value.
type compatReader struct{ client.Reader }

func (compatReader) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return nil
}

func (compatReader) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	contract.Fill(list)
	if resizes, ok := list.(*v1alpha1.InstanceResizeList); ok {
		resizes.Items[0].Status.Phase = v1alpha1.ResizeRunning
	}
	return nil
}

func TestCompatMetrics(t *testing.T) {
	var declared compatRegisterer
	newWorld(t).fresh(func(d *wiring.Dependencies) { d.Registry = &declared })
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(declared.collectors...)
	registry.MustRegister(wiring.NewGauges(func() client.Reader { return compatReader{} }, func() int { return 1 },
		func() map[string]int { return nil }, func(map[string]bool) int { return 1 }, time.Now))
	for _, c := range declared.collectors {
		if use := reflect.ValueOf(c).MethodByName("GetMetricWithLabelValues"); use.IsValid() {
			// The call fails until it has one value for each label.
			for values := []reflect.Value{}; !use.Call(values)[1].IsNil(); {
				values = append(values, reflect.ValueOf("value"))
			}
		}
	}

	families, err := registry.Gather()
	require.NoError(t, err)
	var facts []string
	for _, f := range families {
		facts = append(facts, f.GetName()+" "+strings.ToLower(f.GetType().String()))
		for _, label := range f.GetMetric()[0].GetLabel() {
			facts = append(facts, f.GetName()+" label "+label.GetName())
		}
	}
	contract.Check(t, "metrics", facts)
}

func TestCompatStoredObjects(t *testing.T) {
	for kind, typ := range wiring.NewScheme().KnownTypes(v1alpha1.GroupVersion()) {
		if _, ok := reflect.New(typ).Interface().(client.Object); !ok {
			continue
		}
		if kind == "DiagnosticQuery" {
			continue // it is deleted after a minute, whether or not it can be decoded
		}

		contract.Fixture(t, kind+".yaml", func(t *testing.T, dir string) {
			o := reflect.New(typ).Interface().(client.Object)
			contract.Fill(o)
			o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion().WithKind(kind))
			text, err := yaml.Marshal(o)
			require.NoError(t, err)
			contract.Write(t, dir, kind+".yaml", text)
		}, func(t *testing.T, dir string) {
			stored, err := yaml.YAMLToJSON(contract.Read(t, dir, kind+".yaml"))
			require.NoError(t, err)
			o := compatObject(t, stored)
			require.IsType(t, reflect.New(typ).Interface(), o)
			require.Equal(t, "orders", o.(client.Object).GetName())
		})
	}
}

// compatCluster returns the objects that a release has stored in a real API server, by name.
func compatCluster(t *testing.T, dir string) map[string]runtime.Object {
	var list struct{ Items []json.RawMessage }
	require.NoError(t, yaml.Unmarshal(contract.Read(t, dir, "cluster.yaml"), &list))

	objects := map[string]runtime.Object{}
	for _, stored := range list.Items {
		o := compatObject(t, stored)
		objects[o.(client.Object).GetName()] = o
	}
	return objects
}

func TestCompatObjectsOfThePreviousRelease(t *testing.T) {
	objects := compatCluster(t, "testdata/release-v0.9.0")
	require.Equal(t, v1alpha1.ResizeDone, objects["grow"].(*v1alpha1.InstanceResize).Status.Phase)
	require.Equal(t, "frozen-replica-report-ce2a15ec", objects["frozen-replica"].(*v1alpha1.ChaosExperiment).Status.Report)
	require.IsType(t, &v1alpha1.DatabaseSize{}, objects["orders"])
}

func TestCompatObjectsOfARealDrill(t *testing.T) {
	objects := compatCluster(t, "testdata/release-v0.8.0")
	require.Len(t, objects, 9)
	require.Equal(t, new(false), objects["orders"].(*v1alpha1.DatabasePolicy).Spec.Statements.TLSText)
	require.Equal(t, v1alpha1.ResizeDone, objects["grow"].(*v1alpha1.InstanceResize).Status.Phase)
	require.Equal(t, "small-drill-report-b40d82d2", objects["small-drill"].(*v1alpha1.ChaosWorkflow).Status.Report)
}

func TestCompatObjectsOfARealCluster(t *testing.T) {
	objects := compatCluster(t, "testdata/release-v0.3.0")
	require.Len(t, objects, 13)
	require.Equal(t, "pay-1", objects["pay"].(*v1alpha1.DatabasePolicy).Status.Instances[0].Pod)
	require.Equal(t, "net-delay-wwd7m-report-d0eca232", objects["net-delay-wwd7m"].(*v1alpha1.ChaosExperiment).Status.Report)
	require.Equal(t, "pay", objects["pay-85ck2"].(*v1alpha1.InstanceResize).Spec.Target.Policy)
}

// compatObject decodes an object as the controller's client does.
func compatObject(t *testing.T, stored []byte) runtime.Object {
	var untyped unstructured.Unstructured
	require.NoError(t, untyped.UnmarshalJSON(stored))
	require.NoError(t, wiring.CheckDecodable(&untyped), "the controller would replace this object's status")
	o, _, err := serializer.NewCodecFactory(wiring.NewScheme(), serializer.EnableStrict).UniversalDeserializer().Decode(stored, nil, nil)
	require.NoError(t, err)
	contract.Whole(t, stored, o)
	return o
}
