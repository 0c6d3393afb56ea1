// Package faultspec converts between the fault in a custom resource and the kind and parameters that agents take, and
// expands templates. It is pure, so that the CLI can explain exactly what the controller will do.
package faultspec

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// ErrUnknownParam is returned by Set for a parameter that the fault does not have.
var ErrUnknownParam = errors.New("no such parameter")

// Of returns the kind of f and its parameters as agents take them. The kind is empty if no member of f is set.
func Of(f *v1alpha1.Fault) (kind string, params map[string]string) {
	kind, all := fieldsOf(f)
	params = map[string]string{}
	for name, field := range all {
		if value, ok := field.get(); ok {
			params[name] = value
		}
	}
	return kind, params
}

// New returns a fault of the given kind without parameters. It returns false if resources have no such kind.
func New(kind string) (v1alpha1.Fault, bool) {
	var f v1alpha1.Fault
	for _, m := range table(&f) {
		if m.kind == kind {
			m.pointer.Set(reflect.New(m.pointer.Type().Elem()))
			if m.defaults != nil {
				m.pointer.Elem().Set(reflect.ValueOf(m.defaults))
			}
			return f, true
		}
	}
	return f, false
}

// Set parses a parameter into its field of f. It checks only the syntax: the API server checks the range.
func Set(f *v1alpha1.Fault, name, value string) error {
	_, all := fieldsOf(f)
	if set := all[name].set; set != nil {
		return set(value)
	}
	return ErrUnknownParam
}

// Traffic returns the peers and ports that a network fault is limited to, and nil for any other fault.
func Traffic(f *v1alpha1.Fault) *v1alpha1.NetworkTraffic {
	if m, ok := memberOf(f); ok {
		return m.traffic()
	}
	return nil
}

// member is a row of the table, bound to one Fault.
type member struct {
	kind string
	// pointer is the member of the Fault, such as NetworkDelay.
	pointer reflect.Value
	// fields requires that the pointer is not nil.
	fields func() fields
	// defaults is the value that New starts with, or nil for the zero value.
	defaults any
}

func bind[T any](kind string, p **T, params func(*T) fields) member {
	return member{kind: kind, pointer: reflect.ValueOf(p).Elem(), fields: func() fields {
		if params == nil {
			return fields{}
		}
		return params(*p)
	}}
}

func (m member) withDefaults(value any) member {
	m.defaults = value
	return m
}

func (m member) traffic() *v1alpha1.NetworkTraffic {
	if embedded := m.pointer.Elem().FieldByName("NetworkTraffic"); embedded.IsValid() {
		return embedded.Addr().Interface().(*v1alpha1.NetworkTraffic)
	}
	return nil
}

// memberOf returns the member of f that is set. The API server allows exactly one.
func memberOf(f *v1alpha1.Fault) (member, bool) {
	for _, m := range table(f) {
		if !m.pointer.IsNil() {
			return m, true
		}
	}
	return member{}, false
}

func fieldsOf(f *v1alpha1.Fault) (kind string, all fields) {
	m, ok := memberOf(f)
	if !ok {
		return "", nil
	}
	all = m.fields()
	if t := m.traffic(); t != nil {
		maps.Copy(all, trafficFields(t))
	}
	return m.kind, all
}

// Peers describes the peers that the controller selects for a network fault, or returns "" if it selects
// none.
func Peers(f *v1alpha1.Fault) string {
	t := Traffic(f)
	switch {
	case t == nil:
		return ""
	case t.Replication:
		return "replication"
	case t.OtherSites == v1alpha1.SitePeersInstances:
		return "with instances in other sites"
	case t.OtherSites != "":
		return "with other sites"
	case t.PeerPods != nil:
		return "with pods " + metav1.FormatLabelSelector(t.PeerPods) + namespaceSuffix(t)
	case t.PeerService != "":
		return "with service " + t.PeerService + namespaceSuffix(t)
	case t.PeerRole != "":
		return "with each " + string(t.PeerRole)
	}
	return ""
}

// namespaceSuffix describes the peers' namespace if the fault specifies one.
func namespaceSuffix(t *v1alpha1.NetworkTraffic) string {
	if t.PeerNamespace == "" {
		return ""
	}
	return " of namespace " + t.PeerNamespace
}

// Line summarizes a fault in one line, such as "net-delay delay=300ms".
func Line(kind string, params map[string]string) string {
	words := []string{kind}
	for _, name := range slices.Sorted(maps.Keys(params)) {
		words = append(words, name+"="+params[name])
	}
	return strings.Join(words, " ")
}
