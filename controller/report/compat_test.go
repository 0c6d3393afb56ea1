package report

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// The JSON file in a report archive has the same content, so these tests cover it too.
func TestCompatStoredReports(t *testing.T) {
	contract.Fixture(t, "experiment", func(t *testing.T, dir string) {
		r := contract.Filled[Report]()
		r.Version = version
		_, data, err := r.Pack(Pages.Experiment)
		require.NoError(t, err)
		compatStore(t, filepath.Join(dir, "experiment"), data)
	}, func(t *testing.T, dir string) {
		r := compatReport(t, compatLoad(t, filepath.Join(dir, "experiment")))
		require.Equal(t, "Pod", r.Targets[0].Pod)
		require.Equal(t, contract.Time, r.Began)
	})

	contract.Fixture(t, "workflow", func(t *testing.T, dir string) {
		d := contract.Filled[Drill]()
		d.Version = version
		data, err := d.Pack(Pages.Workflow)
		require.NoError(t, err)
		compatStore(t, filepath.Join(dir, "workflow"), data)
	}, func(t *testing.T, dir string) {
		data := compatLoad(t, filepath.Join(dir, "workflow"))
		d, err := ReadDrill(data)
		require.NoError(t, err)
		compatWhole(t, data, d)
		require.Equal(t, "RequestedBy", d.RequestedBy)
		require.NoError(t, Pages.Workflow(d, io.Discard))
	})
}

// The fixture has an experiment with its canary's status, and its report. Unlike filled values, they are consistent.
func TestCompatFailover(t *testing.T) {
	contract.Fixture(t, "failover", func(t *testing.T, dir string) {
		e := failover()
		splitBrain(e)
		r := reportWith(e, slowed(0))
		e.Status.Verdict = r.Status()
		_, data, err := r.Pack(Pages.Experiment)
		require.NoError(t, err)
		data["experiment.yaml"], err = yaml.Marshal(e)
		require.NoError(t, err)
		compatStore(t, filepath.Join(dir, "failover"), data)
	}, func(t *testing.T, dir string) {
		data := compatLoad(t, filepath.Join(dir, "failover"))
		stored, err := yaml.YAMLToJSON(data["experiment.yaml"])
		require.NoError(t, err)
		e := &v1alpha1.ChaosExperiment{}
		require.NoError(t, yaml.UnmarshalStrict(stored, e))
		contract.Whole(t, stored, e)
		require.Equal(t, e.Status.Verdict.Canary, CanaryOf(e).Result)

		r := compatReport(t, data)
		require.EqualValues(t, "18.4s", *r.Status().RecoveryTime)
		require.True(t, r.Status().SplitBrain)
		require.Contains(t, pageOf(t, r), "the pod became unready")
	})
}

func TestCompatReportOfARealExperiment(t *testing.T) {
	for release, want := range map[string]string{"release-v0.3.0": "net-delay-wwd7m pay-1", "release-v0.9.0": "frozen-replica orders-1"} {
		var stored corev1.ConfigMap
		require.NoError(t, yaml.UnmarshalStrict(contract.Read(t, "testdata/"+release, "configmap.yaml"), &stored))

		r := compatReport(t, stored.BinaryData)
		require.Equal(t, want, r.Name+" "+r.Targets[0].Pod)
	}
}

func TestCompatReportsOfARealDrill(t *testing.T) {
	var stored corev1.ConfigMapList
	require.NoError(t, yaml.UnmarshalStrict(contract.Read(t, "testdata/release-v0.8.0", "configmaps.yaml"), &stored))
	require.Len(t, stored.Items, 2)

	d, err := ReadDrill(stored.Items[0].BinaryData)
	require.NoError(t, err)
	compatWhole(t, stored.Items[0].BinaryData, d)
	require.Equal(t, "admin", d.RequestedBy)
	require.NoError(t, Pages.Workflow(d, io.Discard))

	r := compatReport(t, stored.Items[1].BinaryData)
	require.Equal(t, "orders-2", r.Targets[0].Pod)
}

func compatReport(t *testing.T, data map[string][]byte) *Report {
	r, err := Read(data)
	require.NoError(t, err)
	compatWhole(t, data, r)
	require.NoError(t, Pages.Experiment(r, io.Discard))
	return r
}

func compatWhole(t *testing.T, data map[string][]byte, loaded any) {
	text, err := Unpack(data, JSONKey)
	require.NoError(t, err)
	contract.Whole(t, text, loaded)
	page, err := Unpack(data, HTMLKey)
	require.NoError(t, err)
	require.Contains(t, string(page), "</html>")
}

// compatStore writes a file for each key of a ConfigMap.
func compatStore(t *testing.T, dir string, data map[string][]byte) {
	require.NoError(t, os.Mkdir(dir, 0o755))
	for key, value := range data {
		contract.Write(t, dir, key, value)
	}
}

func compatLoad(t *testing.T, dir string) map[string][]byte {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	data := map[string][]byte{}
	for _, e := range entries {
		data[e.Name()] = contract.Read(t, dir, e.Name())
	}
	return data
}
