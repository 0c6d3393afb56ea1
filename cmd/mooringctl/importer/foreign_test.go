package importer_test

import (
	"bytes"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
)

var update = flag.Bool("update", false, "write what was printed into testdata")

// run runs `chaos import` on text. That is the only user of the package, and its output is what
// counts.
func run(t testing.TB, text string, args ...string) (stdout, stderr string, err error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file.yaml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	var out, errs bytes.Buffer
	cmd := commands.Command("kubectl mooring", "v1", &out, &errs)
	cmd.SetArgs(append([]string{"chaos", "import", "-f", file, "--policy", "orders"}, args...))
	err = cmd.ExecuteContext(t.Context())
	return out.String(), strings.ReplaceAll(errs.String(), file, "file.yaml"), err
}

// TestFiles imports the files of testdata. Beside each is what is printed, with the notes before
// it as comments.
func TestFiles(t *testing.T) {
	files, err := filepath.Glob("testdata/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			out, notes, err := run(t, string(text), "--duration", "60s", "--container", "postgres", "--data-dir",
				"/var/lib/postgresql/data/",
				"--skip-unsupported", "--allow-wider", "--accept-damage", "--memory-limit", "4Gi")
			require.NoError(t, err)
			accepts(t, out)
			got := out
			if notes != "" {
				got = "# " + strings.ReplaceAll(strings.TrimSpace(notes), "\n", "\n# ") + "\n" + out
			}

			golden := strings.TrimSuffix(file, ".yaml") + ".golden"
			if *update {
				require.NoError(t, os.WriteFile(golden, []byte(got), 0o644))
			}

			want, err := os.ReadFile(golden)
			require.NoError(t, err)
			require.Equal(t, string(want), got)
		})
	}
}

// accepts fails the test for output that the API server would reject.
func accepts(t require.TestingT, text string) {
	documents, err := manifest.Parse("output", []byte(text))
	require.NoError(t, err, text)
	for _, d := range documents {
		_, err := d.Decode()
		require.NoError(t, err, text)
	}
}

// mesh is an object of Chaos Mesh that lacks nothing but what a test is about.
func mesh(kind, spec string) string {
	return "apiVersion: chaos-mesh.org/v1alpha1\nkind: " + kind +
		"\nmetadata: {name: x, namespace: shop}\nspec: {mode: one, duration: 30s, selector: {labelSelectors: {app: db}}, " + spec + "}\n"
}

// blade is the same of ChaosBlade, with matchers as NAME=VALUE.
func blade(scenario string, matchers ...string) string {
	words := strings.Fields(scenario)
	text := "apiVersion: chaosblade.io/v1alpha1\nkind: ChaosBlade\nmetadata: {name: x}\nspec:\n  experiments:\n  - scope: " + words[0] +
		"\n    target: " + words[1] + "\n    action: " + words[2] + "\n    matchers:\n"
	for _, m := range append(matchers, "timeout=30") {
		name, value, _ := strings.Cut(m, "=")
		text += "    - {name: " + name + ", value: ['" + value + "']}\n"
	}
	return text
}

func TestImportErrorsGiveAReason(t *testing.T) {
	const delay = "action: delay, delay: {latency: 5ms}"
	const io = "volumePath: /data, action: "
	for name, row := range map[string]struct{ text, says string }{
		"an empty file":        {"", "no resources"},
		"only comments":        {"# nothing\n---\n# here\n", "no resources"},
		"no YAML":              {"a: b: c", "invalid YAML"},
		"a list of words":      {"[a, b]", "expected a Kubernetes resource"},
		"a member given twice": {"kind: A\nkind: B\n", `duplicate key "kind"`},
		"another kind":         {"apiVersion: v1\nkind: Pod\n", "Pod of v1 is not supported"},
		"a clock offset": {
			mesh("TimeChaos", "timeOffset: -10m"), "clockSkew, can cause permanent damage: pass --accept-damage",
		},
		"another version": {"apiVersion: chaos-mesh.org/v2\nkind: PodChaos\n", "chaos-mesh.org/v2"},
		"no spec": {
			"apiVersion: chaos-mesh.org/v1alpha1\nkind: PodChaos\nmetadata: {name: x}\n", `spec.mode: "" must be one,`,
		},
		"a spec of text": {
			"apiVersion: chaos-mesh.org/v1alpha1\nkind: PodChaos\nmetadata: {name: x}\nspec: soon\n", "spec: must be a mapping",
		},
		"no name": {
			"apiVersion: chaos-mesh.org/v1alpha1\nkind: PodChaos\nspec: {action: pod-kill, mode: one, duration: 5s}\n", "metadata.name",
		},
		"a pause": {
			strings.Replace(mesh("NetworkChaos", delay), "namespace: shop", "annotations: {experiment.chaos-mesh.org/pause: 'true'}", 1),
			"paused",
		},
		"no end":          {strings.Replace(mesh("NetworkChaos", delay), "duration: 30s, ", "", 1), "pass --duration"},
		"an end at once":  {strings.Replace(mesh("NetworkChaos", delay), "30s", "30ms", 1), "at least 1s"},
		"an unknown mode": {strings.Replace(mesh("NetworkChaos", delay), "mode: one", "mode: some", 1), `"some" must be one`},
		"none of them": {
			strings.Replace(mesh("NetworkChaos", delay), "mode: one", "mode: fixed, value: '0'", 1), "from 1 to 1000000",
		},
		"more than all": {
			strings.Replace(mesh("NetworkChaos", delay), "mode: one", "mode: fixed-percent, value: '120'", 1), "from 1 to 100",
		},
		"pods by node": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors", "nodes: [n1], labelSelectors", 1), "spec.selector.nodes",
		},
		"pods by what is unknown": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors", "moods: [bad], labelSelectors", 1), "spec.selector.moods",
		},
		"pods that failed": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors", "podPhaseSelectors: [Failed], labelSelectors", 1),
			"only running instances",
		},
		"pods of two namespaces": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors", "namespaces: [a, b], labelSelectors", 1), "--namespace",
		},
		"a label that is none": {strings.Replace(mesh("NetworkChaos", delay), "app: db", "app: d/b/", 1), "selector"},
		"an expression that is none": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors: {app: db}", "expressionSelectors: [{key: a, near: b}]", 1),
			"expressionSelectors[0].near: unknown field",
		},
		"another cluster": {mesh("NetworkChaos", delay+", remoteCluster: east"), "remote clusters are not supported"},
		"a random share": {
			strings.Replace(mesh("NetworkChaos", delay), "mode: one", "mode: random-max-percent, value: '50'", 1), "use fixed-percent",
		},
		"pods of which there are none": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors", "pods: {shop: []}, labelSelectors", 1),
			"no pods are listed for namespace shop",
		},
		"not on the host's network": {
			strings.Replace(mesh("NetworkChaos", delay), "labelSelectors", "fieldSelectors: {spec.hostNetwork: 'false'}, labelSelectors",
				1), "spec.hostNetwork",
		},
		"another interface":          {mesh("NetworkChaos", delay+", device: net1"), "interface net1"},
		"a sidecar":                  {mesh("PodChaos", "action: container-kill, containerNames: [metrics]"), "--container metrics"},
		"another volume":             {mesh("IOChaos", "volumePath: /backup, action: fault, errno: 5"), `mounted at "/backup"`},
		"a folder without its files": {mesh("IOChaos", io+"fault, errno: 5, path: /data"), "add /**/*"},
		"a fault of nothing":         {mesh("NetworkChaos", "action: delay"), "at least one of"},
		"two faults that do nothing": {
			mesh("NetworkChaos", "action: netem, loss: {loss: '0'}, corrupt: {corrupt: '0'}"), "has no effect",
		},
		"an unknown action":     {mesh("NetworkChaos", "action: explode"), `"explode"`},
		"a delay of nonsense":   {mesh("NetworkChaos", "action: delay, delay: {latency: much}"), `"delay" of net-delay is "much"`},
		"no share":              {mesh("NetworkChaos", "action: loss, loss: {loss: '0'}"), "a percentage such as"},
		"a rate without a unit": {mesh("NetworkChaos", "action: bandwidth, bandwidth: {rate: 5}"), "such as 1mbps"},
		"a gap": {
			mesh("NetworkChaos", "action: delay, delay: {latency: 5ms, reorder: {reorder: '5', gap: 3}}"), "set gap to 1",
		},
		"a host's name": {
			mesh("NetworkChaos", delay+", externalTargets: [example.com]"), `"example.com" must be an IP address`,
		},
		"the word any as a host": {mesh("NetworkChaos", delay+", externalTargets: [any]"), `"any" must be an IP address`},
		"one peer of several": {
			mesh("NetworkChaos", delay+", target: {mode: one, selector: {labelSelectors: {app: db}}}"), "spec.target",
		},
		"a direction of nonsense":     {mesh("NetworkChaos", delay+", direction: up"), `"up"`},
		"an error that Mooring lacks": {mesh("IOChaos", io+"fault, errno: 12"), `"12" is not supported`},
		"attributes":                  {mesh("IOChaos", io+"attrOverride, attr: {perm: 72}"), "use latency, fault or mistake"},
		"wrong bytes":                 {mesh("IOChaos", io+"mistake, mistake: {filling: zero}"), "accept"},
		"half of the openings":        {mesh("IOChaos", io+"fault, errno: 2, percent: 50"), "all operations instead of 50%"},
		"a slow file":                 {mesh("IOChaos", io+"latency, delay: 5ms, path: /data/a"), "the whole volume"},
		"a pattern":                   {mesh("IOChaos", io+"fault, errno: 5, path: '/data/*.ibd'"), "one file or one directory"},
		"a file elsewhere":            {mesh("IOChaos", io+"fault, errno: 5, path: /data/../etc/passwd"), "below the data directory"},
		"a file of no volume":         {mesh("IOChaos", "action: fault, errno: 5, path: /data/a"), "specify the mount path"},
		"a file called any":           {mesh("IOChaos", io+"fault, errno: 5, path: /data/any"), "one file or one directory"},
		"only fsync":                  {mesh("IOChaos", io+"fault, errno: 5, methods: [fsync]"), "add READ or WRITE"},
		"stress-ng":                   {mesh("StressChaos", "stressngStressors: --fork 3"), "stress-ng arguments are not supported"},
		"no stress":                   {mesh("StressChaos", "stressors: {}"), "specify cpu, memory or both"},
		"memory in bytes":             {mesh("StressChaos", "stressors: {memory: {workers: 1, size: 2GB}}"), "pass --memory-limit"},
		"a pod that takes a day":      {mesh("PodChaos", "action: pod-kill, gracePeriod: 86400"), "from 0 to 3600"},
		"no experiments": {
			"apiVersion: chaosblade.io/v1alpha1\nkind: ChaosBlade\nmetadata: {name: x}\n", "at least one experiment",
		},
		"a node":                       {blade("node cpu fullload", "names=n1"), `"cpu fullload" with scope "node" is not supported`},
		"a scenario that is not there": {blade("pod jvm oom", "names=a"), `"jvm oom" with scope "pod" is not supported`},
		"no pods":                      {blade("pod cpu fullload"), "specify names or labels"},
		"a label without a value":      {blade("pod cpu fullload", "labels=app"), "KEY=VALUE"},
		"groups of pods":               {blade("pod cpu fullload", "names=a", "evict-group=app"), "evict-group"},
		"a matcher given twice":        {blade("pod cpu fullload", "names=a", "names=b"), "unique name"},
		"all ports but one": {
			blade("pod network delay", "names=a", "time=5", "exclude-port=22"), "exclusions are not supported",
		},
		"too many ports":             {blade("pod network delay", "names=a", "time=5", "local-port=1000-2000"), "up to 16"},
		"only UDP":                   {blade("pod network delay", "names=a", "time=5", "protocol=udp"), "one protocol"},
		"no time":                    {blade("pod network delay", "names=a"), `requires the parameter "delay"`},
		"a drop without a direction": {blade("pod network drop", "names=a", "source-ip=10.1.1.1"), "in or out"},
		"so much of a disk":          {blade("pod disk fill", "names=a", "size=500"), "specify reserve"},
		"another disk":               {blade("pod disk fill", "names=a", "path=/tmp", "percent=100"), `mounted at "/tmp"`},
		"an exporter":                {blade("pod process kill", "names=a", "process=mysqld_exporter"), "must be a database server"},
		"all processes but one": {
			blade("pod process kill", "names=a", "process=mysqld", "exclude-process=backup"), "exclude-process",
		},
		"another process": {blade("pod process kill", "names=a", "process=sshd"), `"sshd" must be a database server`},
		"a signal that stops": {
			blade("pod process kill", "names=a", "process=mysqld", "signal=19"), `"19" is not a supported signal`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			out, notes, err := run(t, row.text, "--data-dir", "/data")
			require.ErrorContains(t, err, row.says)
			require.Empty(t, out)
			require.Empty(t, notes)
			var status interface{ ExitStatus() int }
			require.ErrorAs(t, err, &status)
			require.Equal(t, 2, status.ExitStatus())
		})
	}
}

func TestTheNamespaceCanBeChosen(t *testing.T) {
	text := mesh("PodChaos", "action: container-kill")
	out, _, err := run(t, text, "-n", "shop")
	require.NoError(t, err)
	require.Contains(t, out, "namespace: shop")
	_, _, err = run(t, text, "-n", "other")
	require.ErrorContains(t, err, "in namespace shop, but --namespace is other")
	both := strings.Replace(text, "labelSelectors: {app: db}", "pods: {a: [p, q], b: [r]}", 1)
	out, notes, err := run(t, both, "-n", "b")
	require.NoError(t, err)
	require.Contains(t, out, "namespace: b")
	require.NotContains(t, out, "- p")
	require.Contains(t, notes, "only the pods in namespace b")
}

// seeds are the objects of testdata.
func seeds(t testing.TB) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.yaml")
	require.NoError(t, err)
	var all []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		all = append(all, strings.Split(string(text), "\n---\n")...)
	}
	return all
}

// TestImportedResourcesAreValid puts nonsense into good files. What comes of that may be
// refused, and otherwise has to be what the API server takes.
func TestImportedResourcesAreValid(t *testing.T) {
	good := seeds(t)
	// As YAML, which makes each a new value.
	nonsense := []string{
		"null", "''", "any", "none", "all", "'0'", "'-1'", "1e9", "'0.5'", "'100'", "'1000000'", "99999999999999999999", "5ms", "2h", "-3s",
		"'a,b'", "a=b", "'a,a'", "x y", "É", "'::1'", "10.0.0.0/8", "'::ffff:10.1.1.1'",
		"open", "read", "in", "out", "both", "fixed", "fixed-percent", "partition", "netem", "80%", "'@daily'", "'* * * * *'", "/data", "/",
		"../..", strings.Repeat("a", 300), "7", "0.25", "true",
		"[]", "[a, a]", "[null]", "{}", "{a: b}", "{A b: [c]}",
	}
	rapid.Check(t, func(r *rapid.T) {
		var o any
		require.NoError(r, yaml.Unmarshal([]byte(rapid.SampledFrom(good).Draw(r, "file")), &o))
		for range rapid.IntRange(1, 3).Draw(r, "changes") {
			spoil(r, o, nonsense)
		}
		text, err := yaml.Marshal(o)
		require.NoError(r, err)
		if out, _, err := run(t, string(text), "--duration", "60s", "--container", "postgres", "--data-dir",
			"/var/lib/postgresql/data"); err == nil {
			accepts(r, out)
		}
	})
}

// spoil replaces something in a tree of YAML, somewhere down from its top.
func spoil(r *rapid.T, o any, nonsense []string) {
	for {
		var next any
		var set func(any)
		switch v := o.(type) {
		case map[string]any:
			if len(v) == 0 {
				return
			}
			key := rapid.SampledFrom(slices.Sorted(maps.Keys(v))).Draw(r, "member")
			next = v[key]
			set = func(x any) { v[key] = x }
		case []any:
			if len(v) == 0 {
				return
			}
			i := rapid.IntRange(0, len(v)-1).Draw(r, "item")
			next = v[i]
			set = func(x any) { v[i] = x }
		default:
			return
		}

		_, members := next.(map[string]any)
		_, items := next.([]any)
		if !members && !items || rapid.IntRange(0, 9).Draw(r, "stop") == 0 {
			var x any
			require.NoError(r, yaml.Unmarshal([]byte(rapid.SampledFrom(nonsense).Draw(r, "nonsense")), &x))
			set(x)
			return
		}
		o = next
	}
}

// FuzzImport looks for bytes that end the program, or that become what the API server would not
// take. As so much code is watched, give it -fuzzminimizetime 1x.
func FuzzImport(f *testing.F) {
	for _, text := range seeds(f) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if out, _, err := run(t, text, "--duration", "60s"); err == nil {
			accepts(t, out)
		}
	})
}
