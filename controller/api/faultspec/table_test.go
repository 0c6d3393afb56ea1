package faultspec

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func resourceKinds() []chaos.Kind {
	return slices.DeleteFunc(chaos.Kinds(), func(k chaos.Kind) bool { return k.OutsidePods })
}

func build(t *testing.T, kind string, params map[string]string) *v1alpha1.Fault {
	t.Helper()
	f, ok := New(kind)
	require.True(t, ok, "%s has no row in the table", kind)
	for name, value := range params {
		require.NoError(t, Set(&f, name, value), "%s=%s", name, value)
	}
	return &f
}

// stored returns f after it was written to and read from the API server.
func stored(t *testing.T, f *v1alpha1.Fault) *v1alpha1.Fault {
	t.Helper()
	data, err := json.Marshal(f)
	require.NoError(t, err)
	var read v1alpha1.Fault
	require.NoError(t, json.Unmarshal(data, &read))
	return &read
}

// canonical removes differences in notation, such as 1m and 1m0s, or 1Ki and 1024.
func canonical(params map[string]string) map[string]string {
	out := maps.Clone(params)
	for name, value := range params {
		if d, err := time.ParseDuration(value); err == nil && value != "0" {
			out[name] = d.String()
		} else if q, err := resource.ParseQuantity(value); err == nil {
			out[name] = q.AsDec().String()
		}
	}
	return out
}

// effective adds the defaults that the agent applies.
func effective(k chaos.Kind, params map[string]string) map[string]string {
	all := map[string]string{}
	for _, p := range k.Params {
		all[p.Name] = p.Default
	}
	maps.Copy(all, params)
	return canonical(all)
}

func TestRoundTrip(t *testing.T) {
	for _, k := range resourceKinds() {
		t.Run(k.Name, func(t *testing.T) {
			examples := map[string]string{}
			required := map[string]string{}
			for _, p := range k.Params {
				examples[p.Name] = p.Example
				if p.Required {
					required[p.Name] = p.Example
				}
			}

			cases := []map[string]string{examples, required}
			// One optional parameter at a time finds two parameters that are bound to the same field.
			for _, p := range k.Params {
				one := maps.Clone(required)
				one[p.Name] = p.Example
				cases = append(cases, one)
			}

			for _, params := range cases {
				f := stored(t, build(t, k.Name, params))
				kind, got := Of(f)
				require.Equal(t, k.Name, kind)
				require.Equal(t, effective(k, params), effective(k, got))
				_, again := Of(build(t, kind, got))
				require.Equal(t, got, again)
			}
		})
	}
}

func TestTableCoversCatalogAndResource(t *testing.T) {
	var f v1alpha1.Fault
	members := map[uintptr]bool{}
	for _, m := range table(&f) {
		members[m.pointer.Addr().Pointer()] = true
	}
	require.Len(t, members, reflect.TypeOf(f).NumField(), "each member of Fault needs a row")
	require.Len(t, table(&f), len(members), "two rows have the same member")
	require.Len(t, resourceKinds(), len(members))

	for _, k := range resourceKinds() {
		f := build(t, k.Name, nil)
		m, _ := memberOf(f)
		_, all := fieldsOf(f)
		leaves := slices.DeleteFunc(reflect.VisibleFields(m.pointer.Type().Elem()), func(f reflect.StructField) bool { return f.Anonymous })
		require.Len(t, all, len(leaves), "each field of %s needs a parameter", m.pointer.Type())
	}
}

func TestKeywordsClearFields(t *testing.T) {
	for _, c := range []struct{ kind, name, value, keyword string }{
		{"net-delay", "peers", "10.0.0.1,10.0.0.2", "any"},
		{"net-delay", "ports", "5432,5433", "any"},
		{"net-impair", "delay", "1s", "none"},
		{"net-impair", "loss", "5", "none"},
		{"net-impair", "rate", "1Mi", "none"},
		{"io-error", "path", "base", "any"},
		{"file-missing", "accept", "damage", "none"},
		{"disk-fill", "directory", "log", "data"},
		{"disk-throttle", "rbps", "1048576", "none"},
		{"pod-kill", "grace", "0s", "as-it-is"},
		{"custom-command", "arguments", "a=1,b=2", "none"},
	} {
		f := build(t, c.kind, map[string]string{c.name: c.value})
		require.NotEqual(t, build(t, c.kind, nil), f, c)
		require.NoError(t, Set(f, c.name, c.keyword))
		require.Equal(t, build(t, c.kind, nil), f, c)
	}
}

func TestSetRejectsBadInput(t *testing.T) {
	for _, c := range []struct{ kind, name, value, want string }{
		{"freeze", "delay", "1s", "no such parameter"},
		{"dns-delay", "ports", "53", "no such parameter"},
		{"node-isolate", "sync", "false", "no such parameter"},
		{"disk-corruption", "directory", "log", "no such parameter"},
		{"net-delay", "delay", "soon", "invalid duration"},
		{"net-delay", "ports", "5432,pg", "invalid syntax"},
		{"net-loss", "percent", "5%", "quantities must match"},
		{"thread-limit", "spare", "4294967297", "out of range"},
		{"dns-error", "code", "NXDOMAIN", "use servfail, nxdomain, refused or timeout"},
		{"pod-kill", "grace", "1500ms", "whole number of seconds"},
	} {
		f := build(t, c.kind, nil)
		require.ErrorContains(t, Set(f, c.name, c.value), c.want, c)
		require.Equal(t, build(t, c.kind, nil), f, c)
	}
}

func TestUnsupportedFieldsReachValidation(t *testing.T) {
	kind, params := Of(&v1alpha1.Fault{NodePowerOff: &v1alpha1.NodeFault{Sync: new(false)}})
	err := chaos.Validate(chaos.Spec{UID: "u", Instance: "i", Kind: kind, Params: params, Duration: 10 * time.Minute})
	require.ErrorContains(t, err, `unknown parameter "sync"`)
}

func TestPeerSelectionStaysInController(t *testing.T) {
	f := build(t, "net-partition", map[string]string{"peer-pods": "app=web", "peer-namespace": "shop", "ports": "5432"})
	require.Same(t, &f.NetworkPartition.NetworkTraffic, Traffic(f))
	require.Equal(t, "with pods app=web of namespace shop", Peers(f))
	require.Equal(t, "net-partition ports=5432", Line(Of(f)))
	require.Nil(t, Traffic(build(t, "dns-error", nil)))
	require.Nil(t, Traffic(&v1alpha1.Fault{}))
}
