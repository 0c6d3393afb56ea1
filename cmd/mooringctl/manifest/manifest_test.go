package manifest

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/deploy"
)

const drill = `apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: drill, namespace: shop}
spec:
  target:
    policy: orders
  fault:
    networkDelay: {delay: 300ms}
  duration: 1m
`

const drillJSON = `{
	"apiVersion": "mooring.dev\/v1alpha1", "kind": "ChaosExperiment",
	"metadata": {"name": "drill", "annotations": {"note": "\ud83d\ude00"}},
	"spec": {"target": {"policy": "orders", "count": 1}, "fault": {"freeze": {}}, "duration": "1m"}
}
`

func toUTF16(order binary.AppendByteOrder, text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

// check returns the first error of a file.
func check(text string) error {
	documents, err := Parse("drill.yaml", []byte(text))
	for _, d := range documents {
		if _, err := d.Decode(); err != nil {
			return err
		}
	}
	return err
}

func TestEveryDocumentIsRead(t *testing.T) {
	two := drill + "---\n" + drill
	item := "- " + strings.ReplaceAll(strings.TrimSpace(drill), "\n", "\n  ") + "\n"
	for name, text := range map[string]string{
		"documents":          two,
		"empty documents":    "---\n# comment\n---\n" + two + "---\n",
		"List":               "apiVersion: v1\nkind: List\nitems:\n" + item + item,
		"CRLF":               strings.ReplaceAll(two, "\n", "\r\n"),
		"byte order marks":   "\ufeff" + drill + "---\n\ufeff" + drill,
		"UTF-16LE":           toUTF16(binary.LittleEndian, "\ufeff"+two),
		"UTF-16BE":           toUTF16(binary.BigEndian, "\ufeff"+two),
		"UTF-16 without BOM": toUTF16(binary.LittleEndian, two),
		"JSON stream":        drillJSON + drillJSON,
		"JSON List":          `{"apiVersion": "v1", "kind": "List", "items": [` + drillJSON + "," + drillJSON + "]}",
		"merge key":          "apiVersion: v1\nkind: List\nitems:\n- &first\n " + item[1:] + "- <<: *first\n",
		"status":             two + "status: {phase: FromANewerVersion}\n",
	} {
		t.Run(name, func(t *testing.T) {
			documents, err := Read("-", strings.NewReader(text))
			require.NoError(t, err)
			require.Len(t, documents, 2)
			for _, d := range documents {
				object, err := d.Decode()
				require.NoError(t, err)
				require.Equal(t, "ChaosExperiment/drill", d.String())
				require.Equal(t, "orders", object.(*v1alpha1.ChaosExperiment).Spec.Target.Policy)
			}
		})
	}
}

func TestErrorsNameTheLineFieldValueAndAcceptedForm(t *testing.T) {
	edit := func(old, replacement string) string { return strings.Replace(drill, old, replacement, 1) }
	resource := func(kind, spec string) string {
		return "apiVersion: mooring.dev/v1alpha1\nkind: " + kind + "\nmetadata: {name: x}\nspec:\n  " + spec + "\n"
	}
	schedule := func(fields string) string {
		return resource("ChaosSchedule", fields+"\n  experiment: {target: {policy: p}, fault: {freeze: {}}, duration: 5s}")
	}
	for _, row := range []struct{ text, want string }{
		{edit("1m", "30"), `:9: spec.duration: 30 needs a unit, such as 30s`},
		{edit("1m", "5min"), `:9: spec.duration: "5min" is not a duration: use the units ms, s, m and h, such as 90s or 1h30m`},
		{edit("1m", "48h"), `:9: spec.duration: "48h" must be from 1s to 24h`},
		{drill + "---\n" + edit("300ms", "2"), `:18: spec.fault.networkDelay.delay: 2 needs a unit, such as 2s`},
		{strings.Replace(drillJSON, `"1m"`, "30", 1), `:4: spec.duration: 30 needs a unit, such as 30s`},
		{edit("  duration: 1m\n", ""), `:4: spec.duration: this field is required`},
		{edit("policy:", "polcy:"), `:6: spec.target.polcy: unknown field: did you mean policy?`},
		{edit("namespace:", "namspace:"), `:3: metadata.namspace: unknown field: did you mean namespace?`},
		{edit("namespace: shop", "labels: {a.b/c: 1.10}"), `:3: metadata.labels.a.b/c: 1.1 must be a string: put the value in quotes`},
		{edit("name: drill, ", ""), `:3: metadata.name: this field is required`},
		{
			edit("300ms", "1s, peers: [web]"),
			`:8: spec.fault.networkDelay.peers[0]: "web" must be an IP address or a CIDR range, such as 10.1.0.0/16`,
		},
		{edit("300ms", "1s, ports: [70000]"), `:8: spec.fault.networkDelay.ports[0]: 70000 must be less than or equal to 65535`},
		{edit("300ms", "1s, peerNamespace: web"), `:8: spec.fault.networkDelay: peerNamespace requires peerPods or peerService`},
		{drill + "  Duration: 1h\n", `:10: spec.Duration: unknown field: did you mean duration?`},
		{
			resource("DatabasePolicy", "selector: {matchLabels: {shard: 1}}"),
			`:5: spec.selector.matchLabels.shard: 1 must be a string: put the value in quotes`,
		},
		{drill + "  duration: 1h\n", `:10: duplicate key "duration", first used on line 9: remove one of them`},
		{drill + drill, `:10: duplicate key "apiVersion", first used on line 1: separate resources with a line that contains only ---`},
		{edit("v1alpha1", "v1"), `:1: apiVersion: "mooring.dev/v1" must be mooring.dev/v1alpha1`},
		{edit("ChaosExperiment", "chaosexperiment"), `:2: kind: "chaosexperiment" must be ChaosExperiment, with this capitalization`},
		{drill + "# caf\xe9\n", `:10: the text is not UTF-8 or UTF-16: save the file as UTF-8`},
		{drill + "---\n[a]\n", `:11: expected a Kubernetes resource with the fields apiVersion and kind`},
		{"apiVersion: v1\nkind: List\nitem: []\n", `:3: item: unknown field: the resources of a List belong in items`},
		{
			"```yaml\n" + drill,
			`:1: invalid YAML or JSON: found character that cannot start any token; remove the Markdown code fence on line 1`,
		},
		{
			"a: b\nc:\u00a0d\ne: f\n",
			`:2: invalid YAML or JSON: could not find expected ':'; replace the non-breaking space on line 2 with a normal space`,
		},
		{"# nothing\n", `: the input contains no resources`},
		{"a: b\nc: d: e\n", `:2: invalid YAML or JSON: mapping values are not allowed in this context`},
		{
			resource("DatabasePolicy", "selector: {matchLabels: {app: db}}\n  engine: PostgreSQL"),
			`:6: spec.engine: "PostgreSQL" must be postgresql, in lower case`,
		},
		{
			schedule("schedule: 61 3 * * *"),
			`:5: spec.schedule: "61 3 * * *" is not a valid cron expression: end of range (61) above maximum (59): 61`,
		},
		{
			schedule("schedule: '@daily'\n  timeZone: Berlin"),
			`:6: spec.timeZone: "Berlin" must be an IANA time zone, such as Europe/Berlin`,
		},
	} {
		t.Run(row.want, func(t *testing.T) { require.EqualError(t, check(row.text), "drill.yaml"+row.want) })
	}
}

func TestUnambiguousSpellingsAreAcceptedWithAWarning(t *testing.T) {
	const resize = "apiVersion: mooring.dev/v1alpha1\nkind: InstanceResize\nmetadata: {name: x}\n" +
		"spec: {target: {policy: orders}, resources: {cpu: %s}}\n"
	const workflow = "apiVersion: mooring.dev/v1alpha1\nkind: ChaosWorkflow\nmetadata: {name: x}\n" +
		"spec:\n  experiments: [{name: a, template: t, policy: p, set: {percent: %s}}]\n  steps: [{name: s, run: [a]}]\n"
	edit := func(old, replacement string) string { return strings.Replace(drill, old, replacement, 1) }
	labels := edit("orders", "orders\n    selector: {matchLabels: {a: %s}}")
	for _, row := range []struct{ format, loose, strict, warning string }{
		{resize, "0.5", `"0.5"`, `:4: spec.resources.cpu: 0.5 must be in quotes because it is not a whole number: write "0.5"`},
		{edit("networkDelay: {delay: 300ms}", "networkLoss: {percent: %s}"), "0.00010", `"0.0001"`, ":8: spec.fault.networkLoss.percent: "},
		{workflow, "10", `"10"`, ":5: spec.experiments[0].set.percent: 10 must be a string"},
		{labels, "true", `"true"`, ":7: spec.target.selector.matchLabels.a: true must be a string"},
		{edit("shop", "%s"), "2024", `"2024"`, ":3: metadata.namespace: 2024 must be a string"},
		{edit("networkDelay", "%s"), "NetworkDelay", "networkDelay", ":8: spec.fault.NetworkDelay: unknown field"},
	} {
		decode := func(value string) (any, []string) {
			documents, err := Parse("drill.yaml", fmt.Appendf(nil, row.format, value))
			require.NoError(t, err)
			object, err := documents[0].Decode()
			require.NoError(t, err)
			return object, documents[0].Warnings()
		}
		want, warnings := decode(row.strict)
		require.Empty(t, warnings)
		got, warnings := decode(row.loose)
		require.Equal(t, want, got)
		require.Len(t, warnings, 1)
		require.Contains(t, warnings[0], "drill.yaml"+row.warning)
	}
}

func TestSchemaAndRuleErrorsAreReportedTogether(t *testing.T) {
	text := strings.NewReplacer("name: drill", "name: Bad_Name", "orders", "orders\n    role: standby\n    count: -1").Replace(drill)
	err := check(text + "  guards: [{maxP99: banana}]\n")
	require.Error(t, err)
	lines := strings.Split(err.Error(), "\n")
	require.Len(t, lines, 4)
	for i, want := range []string{
		`:3: metadata.name: "Bad_Name" must consist of lower-case letters`,
		`:7: spec.target.role: "standby" must be one of primary, replica`,
		`:8: spec.target.count: -1 must be a number from 1`,
		`:12: spec.guards[0].maxP99: "banana" must be a duration such as 50ms`,
	} {
		require.Contains(t, lines[i], want)
	}
}

func TestEveryKindHasAValidExample(t *testing.T) {
	paths, err := filepath.Glob("../../../deploy/examples/*.yaml")
	require.NoError(t, err)
	paths = append(paths, "../../../deploy/scenarios/replica-behind.yaml")
	kinds := map[string]bool{"DiagnosticQuery": true, "DatabaseSize": true} // users do not write these
	for _, path := range paths {
		documents, err := Read(path, nil)
		require.NoError(t, err)
		for _, d := range documents {
			_, err := d.Decode()
			require.NoError(t, err)
			kinds[d.Kind] = true
		}
	}

	crds, err := fs.Glob(deploy.Manifests(), "crds/mooring.dev_*.yaml")
	require.NoError(t, err)
	require.Len(t, kinds, len(crds))
}

// endless is a pipe that never closes.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	return len(p), nil
}

func TestReadingStopsAtTheSizeLimit(t *testing.T) {
	var pipe endless
	_, err := Read("-", &pipe)
	require.ErrorContains(t, err, "<stdin>: the input is larger than 8 MiB")
	require.Equal(t, MaxSize+1, pipe.read)
}

func TestAliasExpansionIsBounded(t *testing.T) {
	text := "a0: &a0 [x, x]\n"
	for i := 1; i < 40; i++ {
		text += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i, i-1)
	}
	require.ErrorContains(t, check(text), "YAML aliases expand to more than 8 MiB")
	require.ErrorContains(t, check("a: &a [*a]\n"), "nested more than 100 levels")
}
