package faultspec

import (
	"errors"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const none = "none"

// field converts between one field of a resource and the text of a parameter.
type field struct {
	// get returns false if the parameter is omitted.
	get func() (string, bool)
	// set is nil if the kind has no such parameter.
	set   func(string) error
	clear func()
}

// fields are indexed by parameter name.
type fields map[string]field

// convert binds p. The zero value omits the parameter.
func convert[T any](p *T, format func(T) string, parse func(string) (T, error)) field {
	return field{
		get: func() (string, bool) {
			if reflect.ValueOf(p).Elem().IsZero() {
				return "", false
			}
			return format(*p), true
		},
		set: func(s string) error {
			v, err := parse(s)
			if err == nil {
				*p = v
			}
			return err
		},
		clear: func() { *p = *new(T) },
	}
}

// optional is convert for a pointer field.
func optional[T any](p **T, format func(T) string, parse func(string) (T, error)) field {
	return convert(p, func(v *T) string { return format(*v) }, func(s string) (*T, error) {
		v, err := parse(s)
		return &v, err
	})
}

// zeroAs sends the zero value as s instead of omitting the parameter.
func (f field) zeroAs(s string) field {
	get := f.get
	f.get = func() (string, bool) {
		if v, ok := get(); ok {
			return v, true
		}
		return s, true
	}
	return f
}

// clearedBy makes a keyword reset the field to its zero value.
func (f field) clearedBy(keyword string) field {
	set := f.set
	f.set = func(s string) error {
		if s != keyword {
			return set(s)
		}
		f.clear()
		return nil
	}
	return f
}

// unsupported marks a field that the kind has only because it shares a type with other kinds. Of still returns its
// value, so that validation rejects it.
func (f field) unsupported() field {
	f.set = nil
	return f
}

// controllerOnly marks a field that can be set but is not sent to the agent.
func (f field) controllerOnly() field {
	f.get = func() (string, bool) { return "", false }
	return f
}

func text[T ~string](p *T) field {
	return convert(p, func(v T) string { return string(v) }, func(s string) (T, error) { return T(s), nil })
}

func path(p *string) field      { return text(p).clearedBy("any") }
func directory(p *string) field { return text(p).clearedBy("data") }

// enum is capitalized in the resource and lowercase as a parameter.
func enum[T ~string](p *T) field {
	return convert(p, lower, func(s string) (T, error) { return capitalize[T](s), nil })
}

func lower[T ~string](v T) string { return strings.ToLower(string(v)) }

func capitalize[T ~string](s string) T {
	n := min(1, len(s))
	return T(strings.ToUpper(s[:n]) + s[n:])
}

func accept(p *v1alpha1.AcceptedDamage) field {
	return convert(p, lower, func(s string) (v1alpha1.AcceptedDamage, error) {
		return capitalize[v1alpha1.AcceptedDamage](s), nil
	}).clearedBy(none)
}

func dnsCode(p *v1alpha1.DNSCode) field {
	return convert(p, lower, func(s string) (v1alpha1.DNSCode, error) {
		for _, code := range []v1alpha1.DNSCode{v1alpha1.DNSServFail, v1alpha1.DNSNXDomain, v1alpha1.DNSRefused, v1alpha1.DNSTimeout} {
			if lower(code) == s {
				return code, nil
			}
		}
		return "", errors.New("use servfail, nxdomain, refused or timeout")
	})
}

func boolean(p *bool) field { return convert(p, strconv.FormatBool, strconv.ParseBool) }

func optionalBool(p **bool) field {
	return optional(p, strconv.FormatBool, func(s string) (bool, error) {
		if s != "true" && s != "false" {
			return false, errors.New("use true or false")
		}
		return s == "true", nil
	})
}

func yesNo(p *bool) field {
	return convert(p, func(bool) string { return "yes" }, func(s string) (bool, error) { return s == "yes", nil })
}

func integer[T int32 | int64](p *T) field {
	return convert(p, formatInt, func(s string) (T, error) {
		n, err := strconv.ParseInt(s, 10, 64)
		if err == nil && int64(T(n)) != n {
			err = strconv.ErrRange
		}
		return T(n), err
	}).clearedBy(none)
}

func formatInt[T int32 | int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// byteRate is an integer that can be given as a quantity, such as 10Mi.
func byteRate(p *int64) field {
	return convert(p, formatInt, func(s string) (int64, error) {
		q, err := resource.ParseQuantity(s)
		return q.Value(), err
	})
}

func quantity(p *resource.Quantity) field {
	return convert(p, decimal, resource.ParseQuantity).zeroAs("0")
}

func optionalQuantity(p **resource.Quantity) field {
	return optional(p, decimal, resource.ParseQuantity)
}

// decimal formats a quantity without a suffix, because Kubernetes turns 0.5 into 500m. No parameter takes more than
// four decimal places.
func decimal(q resource.Quantity) string {
	if n, ok := q.AsInt64(); ok {
		return formatInt(n)
	}
	return strconv.FormatFloat(math.Round(q.AsApproximateFloat64()*1e6)/1e6, 'f', -1, 64)
}

func duration(p *metav1.Duration) field {
	return convert(&p.Duration, time.Duration.String, time.ParseDuration).zeroAs("0s")
}

// optionalDuration passes an invalid value on, so that chaos.Validate reports it.
func optionalDuration(p **crdtypes.Duration) field {
	return optional(p, func(v crdtypes.Duration) string {
		if d, err := v.Parse(); err == nil {
			return d.String()
		}
		return string(v)
	}, func(s string) (crdtypes.Duration, error) {
		d, err := time.ParseDuration(s)
		return crdtypes.DurationOf(d), err
	})
}

// seconds is an integer in the resource and a duration as a parameter.
func seconds(p **int64) field {
	return optional(p, func(n int64) string { return (time.Duration(n) * time.Second).String() }, func(s string) (int64, error) {
		d, err := time.ParseDuration(s)
		if err == nil && d%time.Second != 0 {
			err = errors.New("must be a whole number of seconds")
		}
		return int64(d / time.Second), err
	})
}

func selector(p **metav1.LabelSelector) field {
	return convert(p, metav1.FormatLabelSelector, metav1.ParseToLabelSelector)
}

// list is comma-separated. An empty list omits the parameter, and the keyword any clears it.
func list[T any](p *[]T, format func(T) string, parse func(string) (T, error)) field {
	return field{
		get: func() (string, bool) {
			var items []string
			for _, v := range *p {
				items = append(items, format(v))
			}
			return strings.Join(items, ","), len(items) > 0
		},
		set: func(s string) error {
			var values []T
			for item := range strings.SplitSeq(s, ",") {
				v, err := parse(item)
				if err != nil {
					return err
				}
				values = append(values, v)
			}
			*p = values
			return nil
		},
		clear: func() { *p = nil },
	}.clearedBy("any")
}

func addresses(p *[]string) field {
	return list(p, func(v string) string { return v }, func(s string) (string, error) { return s, nil })
}

func ports(p *[]int32) field {
	return list(p, formatInt, func(s string) (int32, error) {
		n, err := strconv.ParseInt(s, 10, 32)
		return int32(n), err
	})
}

// arguments are comma-separated NAME=VALUE pairs.
func arguments(p *map[string]v1alpha1.CommandArgument) field {
	return field{
		get: func() (string, bool) {
			var pairs []string
			for _, name := range slices.Sorted(maps.Keys(*p)) {
				pairs = append(pairs, name+"="+string((*p)[name]))
			}
			return strings.Join(pairs, ","), len(pairs) > 0
		},
		set: func(s string) error {
			*p = map[string]v1alpha1.CommandArgument{}
			for pair := range strings.SplitSeq(s, ",") {
				name, value, _ := strings.Cut(pair, "=")
				(*p)[name] = v1alpha1.CommandArgument(value)
			}
			return nil
		},
		clear: func() { *p = nil },
	}
}
