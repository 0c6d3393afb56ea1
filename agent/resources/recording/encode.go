package recording

import (
	"encoding"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// column has the successive values of one variable, which compress far better than successive snapshots. It is nil if
// all are zero. The standard encodings would lose data: JSON tags hide fields, and gob omits pointers to zero and
// ignores unknown fields.
type column struct {
	// Kind is the result of kindOf.
	Kind kind `json:"k"`
	// Deltas has the differences between successive numbers, without trailing zeros. With Texts, they are its indexes.
	Deltas string `json:"d,omitempty"`
	// Unit is a common factor that Deltas omits, or 0.
	Unit   int64              `json:"u,omitempty"`
	Texts  []string           `json:"t,omitempty"`
	Fields map[string]*column `json:"f,omitempty"`
	// Members has the elements of a collection, and Keys their keys in a map. Each text lists indexes of Members.
	Members []*column `json:"m,omitempty"`
	Keys    *column   `json:"keys,omitempty"`
}

type kind string

const (
	kindBool    kind = "bool"
	kindInteger kind = "int"
	kindFloat   kind = "float"
	kindTime    kind = "time"
	kindText    kind = "text"
	kindStruct  kind = "struct"
	kindList    kind = "list"
	kindMap     kind = "map"
)

// kindOf treats a pointer as a list of at most one element. It returns "" for what cannot be stored.
func kindOf(v reflect.Value) kind {
	switch k := v.Kind(); {
	case v.CanInt(), v.CanUint():
		return kindInteger
	case v.CanFloat():
		return kindFloat
	case k == reflect.Bool:
		return kindBool
	case k == reflect.Pointer, k == reflect.Slice, k == reflect.Array:
		return kindList
	case k == reflect.Map:
		return kindMap
	case v.Type() == reflect.TypeFor[time.Time]():
		return kindTime
	case k == reflect.String, v.Type().Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return kindText
	case k == reflect.Struct:
		return kindStruct
	}
	return ""
}

// encode takes values of one type. It panics if that type cannot be stored.
func encode(values []reflect.Value) *column {
	if !slices.ContainsFunc(values, func(v reflect.Value) bool { return !v.IsZero() }) {
		return nil
	}

	c := &column{Kind: kindOf(values[0])}
	if c.Kind == "" || !values[0].CanInterface() {
		panic(fmt.Sprintf("cannot record a field of type %s: it must be exported and contain only data", values[0].Type()))
	}

	switch c.Kind {
	case kindStruct:
		c.Fields = map[string]*column{}
		for i := range values[0].NumField() {
			if field := encode(fieldOf(values, i)); field != nil {
				c.Fields[values[0].Type().Field(i).Name] = field
			}
		}
	case kindList, kindMap:
		c.setMembers(values)
	case kindText:
		c.setTexts(each(values, textOf))
	default:
		c.setNumbers(each(values, numberOf))
	}
	return c
}

func each[From, To any](all []From, convert func(From) To) []To {
	converted := make([]To, len(all))
	for i, v := range all {
		converted[i] = convert(v)
	}
	return converted
}

func fieldOf(structs []reflect.Value, i int) []reflect.Value {
	return each(structs, func(v reflect.Value) reflect.Value { return v.Field(i) })
}

func textOf(v reflect.Value) string {
	if v.Kind() == reflect.String {
		return v.String()
	}
	text, err := v.Interface().(encoding.TextMarshaler).MarshalText()
	must(err)
	return string(text)
}

// floatScale keeps microseconds of a time in seconds, and leaves room for terabytes.
const floatScale = 1e6

func numberOf(v reflect.Value) int64 {
	switch {
	case v.IsZero():
		return 0
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return int64(v.Uint())
	case v.CanFloat():
		scaled := math.Round(v.Float() * floatScale)
		if math.IsNaN(scaled) || math.Abs(scaled) >= math.MaxInt64 {
			panic(fmt.Sprintf("cannot record the number %v: it is out of range", v))
		}
		return int64(scaled)
	case v.Kind() == reflect.Bool:
		return 1
	}

	if t := v.Interface().(time.Time); !t.IsZero() {
		return t.UnixNano()
	}
	return 0
}

func (c *column) setNumbers(numbers []int64) {
	for len(numbers) > 1 && numbers[len(numbers)-1] == numbers[len(numbers)-2] {
		numbers = numbers[:len(numbers)-1]
	}
	if unit := commonFactor(numbers); unit > 1 && len(numbers) > 1 {
		c.Unit = unit
	}

	var text []byte
	var previous int64
	for _, n := range numbers {
		text = append(strconv.AppendInt(text, (n-previous)/max(1, c.Unit), 10), ' ')
		previous = n
	}
	c.Deltas = string(text[:len(text)-1])
}

// commonFactor returns 1 if a number is negative, because a difference could then overflow.
func commonFactor(numbers []int64) (factor int64) {
	for _, n := range numbers {
		if n < 0 {
			return 1
		}
		for n != 0 {
			factor, n = n, factor%n
		}
	}
	return factor
}

func (c *column) setTexts(texts []string) {
	c.setNumbers(each(texts, func(text string) int64 {
		if !slices.Contains(c.Texts, text) {
			c.Texts = append(c.Texts, text)
		}
		return int64(slices.Index(c.Texts, text))
	}))
}

func (c *column) setMembers(collections []reflect.Value) {
	var keys []reflect.Value
	var members [][]reflect.Value
	indexes := map[string]int{}
	c.setTexts(each(collections, func(collection reflect.Value) string {
		return strings.Join(each(elementsOf(collection), func(e element) string {
			i, known := indexes[e.identity]
			if !known {
				i = len(members)
				indexes[e.identity] = i
				keys = append(keys, e.key)
				members = append(members, nil)
			}
			members[i] = append(members[i], e.value)
			return strconv.Itoa(i)
		}), " ")
	}))
	c.Members = each(members, encode)
	if c.Kind == kindMap {
		c.Keys = encode(keys)
	}
}

// element is part of a collection. Those with the same identity share a column.
type element struct {
	identity   string
	key, value reflect.Value
}

func elementsOf(v reflect.Value) (all []element) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			all = append(all, element{value: v.Elem()})
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			all = append(all, element{fmt.Sprintf("%#v", key), key, value})
		}
		slices.SortFunc(all, func(a, b element) int { return strings.Compare(a.identity, b.identity) })
	default:
		seen := map[string]int{}
		for i := range v.Len() {
			name := nameOf(v.Index(i))
			seen[name]++
			all = append(all, element{identity: name + "/" + strconv.Itoa(seen[name]), value: v.Index(i)})
		}
	}
	return all
}

// nameOf follows an element, such as a digest, when the order of its list changes.
func nameOf(v reflect.Value) string {
	if v.Kind() == reflect.Struct {
		for _, field := range []string{"ID", "Name"} {
			if name := v.FieldByName(field); name.Kind() == reflect.String {
				return name.String()
			}
		}
	}
	return ""
}
