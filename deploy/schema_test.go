package deploy

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	crdvalidation "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
)

// definition is a CustomResourceDefinition, ready to judge objects as the API
// server does.
type definition struct {
	structural *schema.Structural
	schema     validation.SchemaValidator
	rules      *cel.Validator
}

// compiledDefinitions saves compiling the validation rules for each test.
var compiledDefinitions map[string]definition

// definitions returns those of crds/, by kind.
func definitions(t *testing.T) map[string]definition {
	t.Helper()
	if compiledDefinitions != nil {
		return compiledDefinitions
	}

	all := map[string]definition{}
	for _, o := range kustomize(t, "crds") {
		v1, ok := typed(t, o).(*apiextensionsv1.CustomResourceDefinition)
		require.True(t, ok)
		apiextensionsv1.SetDefaults_CustomResourceDefinition(v1)
		crd := &apiextensions.CustomResourceDefinition{}
		require.NoError(t, apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(v1, crd, nil))
		require.Empty(t, crdvalidation.ValidateCustomResourceDefinition(t.Context(), crd), "the API server would not take %s", o.name())
		props := crd.Spec.Versions[0].Schema
		if props == nil {
			props = crd.Spec.Validation
		}

		s, err := schema.NewStructural(props.OpenAPIV3Schema)
		require.NoError(t, err)
		v, _, err := validation.NewSchemaValidator(props.OpenAPIV3Schema)
		require.NoError(t, err)
		all[crd.Spec.Names.Kind] = definition{s, v, cel.NewValidator(s, true, celconfig.PerCallLimit)}
	}

	compiledDefinitions = all
	return all
}

// judge returns what the API server would have against an object, nil when it
// would take it; old is the object before an update.
func (d definition) judge(t *testing.T, text string, old map[string]any) (map[string]any, field.ErrorList) {
	t.Helper()
	b, err := yaml.YAMLToJSONStrict([]byte(text))
	require.NoError(t, err)
	var o map[string]any
	require.NoError(t, json.Unmarshal(b, &o))
	var errs field.ErrorList
	unknown := pruning.PruneWithOptions(o, d.structural, true, schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	for _, path := range unknown {
		errs = append(errs, field.Invalid(field.NewPath(path), nil, "unknown field"))
	}

	defaulting.Default(o, d.structural)
	if old == nil {
		errs = append(errs, validation.ValidateCustomResource(nil, o, d.schema)...)
	} else {
		errs = append(errs, validation.ValidateCustomResourceUpdate(nil, o, old, d.schema)...)
	}

	errs = append(errs, listtype.ValidateListSetsAndMaps(nil, d.structural, o)...)
	if len(errs) == 0 {
		// A missing old object is a nil any, not a nil map in one.
		var before any
		if old != nil {
			before = old
		}
		more, _ := d.rules.Validate(t.Context(), nil, d.structural, o, before, celconfig.RuntimeCELCostBudget)
		errs = more
	}
	return o, errs
}

func TestExamplesAreTaken(t *testing.T) {
	all := definitions(t)
	kinds := map[string]bool{"DiagnosticQuery": true, "DatabaseSize": true} // users do not write these
	for _, path := range append(files(t, "examples", "*.yaml"), scenarios(t)...) {
		var o object
		require.NoError(t, yaml.Unmarshal([]byte(read(t, path)), &o))
		typed(t, o)
		kind := o.text("kind")
		kinds[kind] = true
		_, errs := all[kind].judge(t, read(t, path), nil)
		require.Empty(t, errs, filepath.Base(path))
	}
	require.Len(t, kinds, len(all), "each kind has an example")
}

func TestEveryKindHasAShortNameOfItsOwn(t *testing.T) {
	seen := map[string]string{}
	for _, o := range kustomize(t, "crds") {
		short := find[*apiextensionsv1.CustomResourceDefinition](t, []object{o}, o.name()).Spec.Names.ShortNames
		require.NotEmpty(t, short, o.name())
		for _, s := range short {
			require.Empty(t, seen[s], "%s has it as well", s)
			seen[s] = o.name()
		}
	}
}

func TestSchemaRejectsInvalidObjects(t *testing.T) {
	definitions := definitions(t)
	var all map[string][]struct {
		Is, Says, Name string
		Spec           map[string]any
	}
	require.NoError(t, yaml.UnmarshalStrict([]byte(read(t, "testdata/refused.yaml")), &all))
	for kind, bad := range all {
		for _, o := range bad {
			t.Run(o.Is, func(t *testing.T) {
				text, err := json.Marshal(object{
					"apiVersion": "mooring.dev/v1alpha1", "kind": kind, "metadata": object{"name": cmp.Or(o.Name, "x")}, "spec": o.Spec,
				})
				require.NoError(t, err)
				_, errs := definitions[kind].judge(t, string(text), nil)
				require.NotEmpty(t, errs)
				require.Contains(t, errs.ToAggregate().Error(), o.Says)
			})
		}
	}
}

// What the bounds of TestSchemaRejectsInvalidObjects must not shut out.
func TestSchemaAcceptsValidObjects(t *testing.T) {
	all := definitions(t)
	for kind, specs := range map[string][]string{
		"DatabasePolicy": {
			"{selector: {}, engine: redis, container: '', chaos: {maxDuration: 24h, maxAffected: 1000000}}",
			"{selector: {}, engine: redis, container: redis-0, chaos: {maxDuration: 1s, maxAffected: 100%}}",
			"{selector: {}, engine: percona, probe: {secretRef: {name: a.b-c}, write: {mode: Replicated, period: 1h}}}",
			"{selector: {}, engine: valkey, probe: {secretRef: {name: a}, read: {period: 1h}}}",
			"{selector: {}, engine: mariadb, probe: {socketUser: mooring, tls: Disable}}",
			"{selector: {}, engine: mysql, probe: {secretRef: {name: a}, database: " + strings.Repeat("库", 21) + "}}",
			"{selector: {}, engine: mysql, probe: {secretRef: {name: a}, database: 'with a space'}}",
			"{selector: {}, engine: mysql, statements: {top: 0, text: 'Off', slowThreshold: 0s, audit: [session, read, write, ddl, all]}}",
			"{selector: {}, engine: mysql, statements: {top: 500, slowThreshold: 24h, foldNumberedTables: true}}",
			"{selector: {}, engine: mysql, sessions: {longTransaction: 0s, loadMetrics: [user, client], expected: {}}}",
			"{selector: {}, engine: mysql, sessions: {expected: {users: [app], networks: [10.2.0.0/16, 'fd00::/8']}}}",
			"{selector: {}, engine: mysql, objective: {latency: 20ms, target: 99.95%}}",
			"{selector: {}, engine: mysql, alerts: {cpuPercent: 80, memoryPercent: 100, connectionsPercent: 1}}",
			"{selector: {}, engine: mysql, inspection: {limits: {tableSize: 2Gi}, forbid: [Views], unusedAfter: 2160h, " +
				"expectedSettings: {sync_binlog: '1'}, exemptions: [{check: views, object: 'shop.v_*', reason: legacy}]}}",
			"{selector: {}, engine: mysql, numa: Pack}",
			"{selector: {}, engine: mysql-gateway, database: cards, gateway: {executable: dbproxy, port: 8880}}",
			"{selector: {}, engine: mysql, limits: {readIOPS: 10, writeBandwidth: 2Gi, egress: 1M}}",
			"{selector: {}, engine: mysql, numa: Spread}",
			"{selector: {}, engine: mysql, numa: MinimalNodes}",
			"{selector: {}, engine: mysql, numa: Apart}",
			"{selector: {}, engine: mysql, numa: Pack, cores: OneThread}",
			"{selector: {}, engine: mysql, cores: Shared}",
		},
		"ChaosExperiment": {
			"{target: {policy: p}, fault: {networkDelay: {delay: 1m, jitter: 1m}}, duration: 24h}",
			"{target: {policy: p}, fault: {networkDelay: {delay: 1us, jitter: 0s}}, duration: 1s}",
			"{target: {policy: p}, fault: {networkPartition: {peerNamespace: shop, peerService: web}}, duration: 1s}",
			"{target: {policy: p}, fault: {networkLoss: {percent: 500m}}, duration: 1s}",
			"{target: {policy: p}, fault: {networkImpair: {delay: 1m, jitter: 1m, loss: 1, duplicate: 500m, corrupt: '0.1', reorder: 100, bytesPerSecond: 1024, ports: [5432]}}, duration: 1s}",
			"{target: {policy: p}, fault: {ioError: {percent: 50}}, duration: 1s}",
			"{target: {policy: p}, fault: {processKill: {signal: USR2}}, duration: 1s}",
			"{target: {policy: p}, fault: {processHang: {process: 'postgres: checkpointer'}}, duration: 1s}",
			"{target: {policy: p}, fault: {schedulingDelay: {delay: 1s, every: 10s}}, duration: 1s}",
			"{target: {policy: p}, fault: {freeze: {}}, duration: 1m, guards: [{maxP99: 300%}, {maxP99: 50ms, for: 1m}, {maxErrors: 0.5%}, {maxErrors: 100%}]}",
			"{target: {policy: p}, fault: {freeze: {}}, duration: 1m, guards: [{minRate: 10}, {minRate: 50%, of: Targets}, {maxReplicationDelay: 10s}]}",
		},
		"ChaosWorkflow": {
			"{experiments: [{name: a, template: t, policy: p, set: {statement: select 1, delay: 5s}}], steps: [{name: s, run: [a], timeout: 10m}]}",
			"{experiments: [{name: a, template: t, policy: p}], steps: [{name: s, parallel: [{name: b, run: [a], timeout: 1h}, {name: c, pause: 1m}, {name: d, settled: {policy: p}}]}, {name: t, parallel: [{name: e, run: [a]}, {name: f, run: [a]}]}]}",
		},
		"InstanceResize": {
			"{target: {policy: p}, resources: {cpu: 1500m, memory: 4Gi}, timeout: 1s}",
			"{target: {policy: p}, resources: {cpu: 2, memory: '129e6'}, timeout: 24h}",
			"{target: {policy: p}, resources: {memory: 1E}}",
			"{target: {policy: p}, resources: {memory: 1Gi}, cache: Follow}",
		},
	} {
		for _, spec := range specs {
			_, errs := all[kind].judge(t, "apiVersion: mooring.dev/v1alpha1\nkind: "+kind+"\nmetadata: {name: x}\nspec:\n  "+spec, nil)
			require.Empty(t, errs, spec)
		}
	}
}

func TestNamesInAnInspectionAreChecked(t *testing.T) {
	policy := definitions(t)["DatabasePolicy"]
	for inspection, valid := range map[string]bool{
		`{expectedSettings: {auto_explain.log_min_duration: "1", maxmemory-policy: noeviction, DateStyle: ISO}}`: true,
		`{rackLabel: example.com/rack, cityLabel: city}`:                                                         true,
		`{expectedSettings: {"": "1"}}`:                                                                          false,
		`{expectedSettings: {"a b'; --": "1"}}`:                                                                  false,
		`{rackLabel: not a label}`:                                                                               false,
		`{cityLabel: a/b/c}`:                                                                                     false,
	} {
		spec := "{selector: {}, engine: mysql, inspection: " + inspection + "}"
		_, errs := policy.judge(t, "apiVersion: mooring.dev/v1alpha1\nkind: DatabasePolicy\nmetadata: {name: x}\nspec:\n  "+spec, nil)
		require.Equal(t, valid, len(errs) == 0, "%s: %v", inspection, errs)
	}
}

// A probe that is taken and never made would look like a database that is well.
func TestProbesAreForTheEnginesThatAgentsProbe(t *testing.T) {
	policy := definitions(t)["DatabasePolicy"]
	for _, f := range state.Engines() {
		_, errs := policy.judge(t, "apiVersion: mooring.dev/v1alpha1\nkind: DatabasePolicy\nmetadata: {name: x}\nspec:\n"+
			"  {selector: {}, engine: "+string(f.Engine)+", probe: {secretRef: {name: a}}}", nil)
		if activeprobe.Able(f.Engine) {
			require.Empty(t, errs, f.Engine)
		} else {
			require.Regexp(t, `not supported for [\w, -]*\b`+string(f.Engine), errs.ToAggregate(), f.Engine)
		}
	}
}

func TestImmutableSpecFields(t *testing.T) {
	all := definitions(t)
	example := read(t, "examples/slow-replica.yaml")
	was, errs := all["ChaosExperiment"].judge(t, example, nil)
	require.Empty(t, errs)
	_, errs = all["ChaosExperiment"].judge(t, strings.Replace(example, "spec:", "spec:\n  suspend: true\n  priority: 5", 1), was)
	require.Empty(t, errs)
	_, errs = all["ChaosExperiment"].judge(t, strings.Replace(example, "spec:", "spec:\n  startingDeadline: 1h", 1), was)
	require.NotEmpty(t, errs, "how long it waits can be changed")
	for _, field := range []string{"startAt: '2027-03-06T22:00:00Z'", "allowWiderOutage: true"} {
		with := strings.Replace(example, "spec:", "spec:\n  "+field, 1)
		_, errs = all["ChaosExperiment"].judge(t, with, nil)
		require.Empty(t, errs)
		_, errs = all["ChaosExperiment"].judge(t, with, was)
		require.ErrorContains(t, errs.ToAggregate(), "the spec cannot be changed", field)
	}

	scheduled := strings.Replace(read(t, "examples/nightly-drill.yaml"), "  experiment:",
		"  experiment:\n    startAt: '2027-03-06T22:00:00Z'", 1)
	_, errs = all["ChaosSchedule"].judge(t, scheduled, nil)
	require.ErrorContains(t, errs.ToAggregate(), "startAt applies only to a single experiment")
	aborted := strings.Replace(example, "duration: 20s", "duration: 20s\n  abort: true", 1)
	abortedObject, errs := all["ChaosExperiment"].judge(t, aborted, was)
	require.Empty(t, errs, "abort can be set")
	_, errs = all["ChaosExperiment"].judge(t, example, abortedObject)
	require.NotEmpty(t, errs, "abort can be taken back")
	for old, changed := range map[string]string{
		"duration: 20s":    "duration: 30s",
		"role: replica":    "role: primary",
		"delay: 300ms":     "delay: 301ms",
		"    jitter: 20ms": "",
		"policy: orders":   "policy: ledger",
		"spec:":            "spec:\n  dryRun: true",
		"  duration:":      "  guards: [{maxErrors: 1%}]\n  duration:",
		"  target:":        "  onAgentRestart: Resume\n  target:",
		"  fault:":         "  scenario: {proves: p, expect: e, emergency: [s]}\n  fault:",
		"  duration: 20s":  "  onContainerRestart: Resume\n  duration: 20s",
	} {
		require.Contains(t, example, old)
		_, errs = all["ChaosExperiment"].judge(t, strings.Replace(example, old, changed, 1), was)
		require.NotEmpty(t, errs, "%q could be made %q", old, changed)
	}

	example = read(t, "examples/instanceresize.yaml")
	was, errs = all["InstanceResize"].judge(t, example, nil)
	require.Empty(t, errs)
	_, errs = all["InstanceResize"].judge(t, strings.Replace(example, "2Gi", "3Gi", 1), was)
	require.NotEmpty(t, errs, "a resize can be changed")
	_, errs = all["InstanceResize"].judge(t, strings.Replace(example, "spec:", "spec:\n  approval: Each", 1), was)
	require.NotEmpty(t, errs, "who has to say yes can be changed")
	approved, errs := all["InstanceResize"].judge(t,
		strings.Replace(example, "spec:", "spec:\n  suspend: true\n  approved: [orders-1]", 1), was)
	require.Empty(t, errs)
	_, errs = all["InstanceResize"].judge(t, strings.Replace(example, "spec:", "spec:\n  approved: [orders-1, orders-0]", 1), approved)
	require.Empty(t, errs)
	_, errs = all["InstanceResize"].judge(t, strings.Replace(example, "spec:", "spec:\n  approved: [orders-0]", 1), approved)
	require.ErrorContains(t, errs.ToAggregate(), "approval cannot be removed")
	abortedObject, errs = all["InstanceResize"].judge(t, strings.Replace(example, "spec:", "spec:\n  abort: true", 1), was)
	require.Empty(t, errs)
	_, errs = all["InstanceResize"].judge(t, example, abortedObject)
	require.ErrorContains(t, errs.ToAggregate(), "abort cannot be unset")
}

func TestDefaultsAreFilledIn(t *testing.T) {
	o, errs := definitions(t)["ChaosExperiment"].judge(t, read(t, "examples/slow-replica.yaml"), nil)
	require.Empty(t, errs)
	require.Equal(t, "Recover", object(o).text("spec", "onControlLoss"))
	require.Equal(t, "End", object(o).text("spec", "onAgentRestart"))
	require.Equal(t, "End", object(o).text("spec", "onContainerRestart"))
	require.EqualValues(t, 1, object(o).at("spec", "target", "count"))
}
