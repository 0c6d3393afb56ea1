package contract

import (
	"encoding/json"
	"hash/crc32"
	"net/netip"
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Time is the value of every time in a Filled value.
var Time = time.Date(2025, time.March, 3, 10, 0, 0, 0, time.UTC)

// Filled returns a T in which every exported field is set. A string is the name of its field, and a number
// is derived from that name, so values stay the same when fields are added. A map or slice has one element.
func Filled[T any]() *T {
	v := new(T)
	Fill(v)
	return v
}

// Fill is Filled for the value that pointer points to.
func Fill(pointer any) { fill(reflect.ValueOf(pointer).Elem(), "value", map[reflect.Type]int{}) }

// samples has a value for each type that encodes itself.
var samples = []any{
	Time, metav1.NewTime(Time), metav1.NewMicroTime(Time), metav1.Duration{Duration: 90 * time.Second},
	metav1.ObjectMeta{Namespace: "db", Name: "orders"}, resource.MustParse("2Gi"), intstr.FromString("50%"),
	netip.MustParseAddr("203.0.113.1"), netip.MustParsePrefix("203.0.113.0/24"), netip.MustParseAddrPort("203.0.113.1:5432"),
	json.RawMessage(`{"raw":true}`),
}

// fill sets v. open counts the enclosing values by type, which ends a recursive type after two levels.
func fill(v reflect.Value, name string, open map[reflect.Type]int) {
	for _, sample := range samples {
		if reflect.TypeOf(sample) == v.Type() {
			v.Set(reflect.ValueOf(sample))
			return
		}
	}
	if k := v.Kind(); (k == reflect.Pointer || k == reflect.Slice || k == reflect.Map) && open[v.Type().Elem()] > 1 {
		return
	}

	number := crc32.ChecksumIEEE([]byte(name))%100 + 2
	switch kind := v.Kind(); {
	case v.CanInt():
		v.SetInt(int64(number))
	case v.CanUint():
		v.SetUint(uint64(number))
	case v.CanFloat():
		v.SetFloat(float64(number) + 0.5)
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(name)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), name, open)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), name, open)
	case kind == reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), name, open)
		}
	case kind == reflect.Map:
		key := reflect.New(v.Type().Key()).Elem()
		item := reflect.New(v.Type().Elem()).Elem()
		fill(key, "key", open)
		fill(item, name, open)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, item)
	case kind == reflect.Struct:
		open[v.Type()]++
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous && field.Type.Kind() == reflect.Struct {
				fill(value, field.Name, open)
			}
		}
		open[v.Type()]--
	}
}
