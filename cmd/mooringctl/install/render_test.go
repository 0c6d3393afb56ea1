package install

import (
	"io/fs"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/deploy"
)

// readWorkloads detects the settings of manifests as if they were live.
func readWorkloads(t *testing.T, objects []*object) installation {
	t.Helper()
	in := installation{settings: settings{namespace: defaultNamespace, options: map[string]string{}}}
	for _, o := range objects {
		switch o.GetKind() {
		case "DaemonSet":
			in.agent = &appsv1.DaemonSet{}
			require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, in.agent))
			in.readAgent(in.agent)
		case "Deployment":
			if o.GetName() != controllerName {
				continue
			}
			in.controller = &appsv1.Deployment{}
			require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, in.controller))
			in.readController(in.controller)
		}
	}
	return in
}

func TestEveryComponentHasAFlag(t *testing.T) {
	components, err := fs.Glob(deploy.Manifests(), "components/*")
	require.NoError(t, err)
	require.NotEmpty(t, components)
	for _, component := range components {
		named := func(o Option) bool { return o.component == component || o.Default && "components/"+o.Name == component }
		require.True(t, slices.ContainsFunc(Options(), named), component)
	}
}

func TestRenderedOptionsAreDetected(t *testing.T) {
	for _, options := range []map[string]string{
		{},
		{optMetricsAuth: Enabled, optTLSByPolicy: Enabled},
		{optTLSText: "", optVerified: "", optUsers: ""},
		{optAgentOnly: Enabled, optTLSText: "", optVerified: ""},
		{
			"page": Enabled, "webhook": Enabled, "records": Enabled, optExtender: Enabled, "node-topologies": Enabled,
			"socket-logins": Enabled, optNodeFaults: "node-power-off", optPrometheus: "https://prometheus",
			optVolume: "archive", optPullSecrets: "a,b",
		},
		{optBucket: "s3://reports?endpoint=minio:9000"},
		{optAgentOnly: Enabled, optBefore130: Enabled, optBefore119: Enabled},
		{optBefore130: Enabled, optDiskDelay: Enabled},
	} {
		objects, err := Render(request(options))
		require.NoError(t, err)
		want := enabledOptions(settings{options: options})
		require.Equal(t, want, enabledOptions(readWorkloads(t, objects).settings))
	}
}

func TestAnUpgradeHasTheDefaultsUnlessTheyWereTurnedOff(t *testing.T) {
	objects, err := Render(request(nil))
	require.NoError(t, err)
	defaults := map[string]string{optUsers: Enabled, optVerified: Enabled, optTLSText: Enabled}
	require.Equal(t, defaults, enabledOptions(readWorkloads(t, objects).settings))

	upgrade := func(objects []*object, options map[string]string) map[string]string {
		wanted, err := request(options).resolve(readWorkloads(t, objects).settings)
		require.NoError(t, err)
		return enabledOptions(wanted)
	}
	// The user has removed two flags from the workloads.
	for _, o := range objects {
		for _, container := range children(child(o.Object, "spec", "template", "spec"), "containers") {
			container["args"] = slices.DeleteFunc(container["args"].([]any), func(arg any) bool {
				return arg == "--tls-text-by-default" || arg == "--record-users=:9757"
			})
		}
	}
	require.Equal(t, defaults, upgrade(objects, map[string]string{optTLSText: Enabled}))
	defaults[optTLSByPolicy] = Enabled
	require.Equal(t, defaults, upgrade(objects, nil), "an upgrade reveals no text that TLS has hidden")

	objects, err = Render(request(map[string]string{optUsers: "", optVerified: "", optTLSText: ""}))
	require.NoError(t, err)
	require.Empty(t, upgrade(objects, nil))
}

func TestRenderUsesTheNamespaceAndOpensPorts(t *testing.T) {
	r := request(map[string]string{
		optMonitoring: Enabled, "dashboards": Enabled, "webhook": Enabled, optCertManager: Enabled,
		optPrometheus: "http://prometheus:8481", optBucket: "s3://reports?endpoint=minio:9000",
	})
	r.Namespace = "platform"
	objects, err := Render(r)
	require.NoError(t, err)
	require.Equal(t, "Namespace/platform", describe(objects[0]))
	for _, o := range objects {
		data, err := o.MarshalJSON()
		require.NoError(t, err)
		require.NotContains(t, string(data), defaultNamespace, describe(o))
		if o.GetKind() == "Secret" {
			require.Equal(t, "kubernetes.io/service-account-token", o.Object["type"])
			require.NotContains(t, o.Object, "data")
		}
		if o.GetKind() == "NetworkPolicy" {
			require.Contains(t, string(data), `{"port":8481,"protocol":"TCP"},{"port":9000,"protocol":"TCP"}`)
		}
	}
}

// If this test fails, a manifest has changed, and adoptedManifest must return the release's version of the changed
// field. Otherwise adoption treats the difference as the user's change.
func TestAdoptingTheReleaseGivesTheCurrentManifests(t *testing.T) {
	release, err := releaseObjects()
	require.NoError(t, err)
	installed := readWorkloads(t, release).settings
	installed.options[optCanary] = Enabled // no workload shows these two
	installed.options["volume-expansion"] = Enabled
	wanted, err := request(nil).resolve(installed)
	require.NoError(t, err)
	current, err := render(installed)
	require.NoError(t, err)
	desired, err := render(wanted)
	require.NoError(t, err)
	for _, live := range release {
		want := find(desired, live)
		require.NotNil(t, want, "adoption would leave %s behind", describe(live))
		got, err := change{current: find(current, live), desired: want}.applyTo(live)
		require.NoError(t, err)
		got.SetAnnotations(want.GetAnnotations())
		if rules := want.Object["rules"]; rules != nil {
			// The order of rules has no effect, and neither has a rule that two components add.
			require.Subset(t, got.Object["rules"], rules, describe(live))
			require.Subset(t, rules, got.Object["rules"], describe(live))
			got.Object["rules"] = rules
		}

		if want.GetKind() == "DaemonSet" { // new flags are appended
			require.ElementsMatch(t, firstContainer(want.Object)["args"], firstContainer(got.Object)["args"])
			firstContainer(got.Object)["args"] = firstContainer(want.Object)["args"]
		}
		require.Equal(t, want, got)
	}
}

func TestAdoptionGrantsNewPermissionsButNotThoseThatTheUserRemoved(t *testing.T) {
	release, err := releaseObjects()
	require.NoError(t, err)
	role := find(release, reference(rbacV1, "ClusterRole", "", agentName))
	rules := role.Object["rules"].([]any)
	added := []any{parse(t, "{apiGroups: [example.com], resources: [widgets], verbs: [list]}")}
	live := role.DeepCopy()
	next := role.DeepCopy()
	live.Object["rules"] = rules[1:]
	next.Object["rules"] = slices.Concat(added, rules)

	got, err := change{current: next, desired: next}.applyTo(live)
	require.NoError(t, err)
	require.Equal(t, slices.Concat(rules[1:], added), got.Object["rules"])
}
