package recording

import (
	"encoding"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// decode fills zero values of one type.
func (c *column) decode(values []reflect.Value) error {
	if c == nil {
		return nil
	}
	if kindOf(values[0]) != c.Kind {
		return fmt.Errorf("a recorded %s does not fit %s: run make recordings", c.Kind, values[0].Type())
	}
	if c.Kind == kindStruct {
		return c.decodeFields(values)
	}

	numbers, err := c.numbers(len(values))
	if err != nil {
		return err
	}
	if c.Kind == kindList || c.Kind == kindMap {
		return c.decodeMembers(values, numbers)
	}

	for i, v := range values {
		if err := c.set(v, numbers[i]); err != nil {
			return err
		}
	}
	return nil
}

func parseNumbers(text string) (numbers []int64, _ error) {
	for word := range strings.FieldsSeq(text) {
		n, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

func (c *column) numbers(rows int) ([]int64, error) {
	deltas, err := parseNumbers(c.Deltas)
	numbers := make([]int64, rows)
	copy(numbers, deltas)
	var sum int64
	for i, delta := range numbers {
		sum += delta * max(1, c.Unit)
		numbers[i] = sum
	}
	return numbers, err
}

func (c *column) set(v reflect.Value, n int64) error {
	switch {
	case v.CanInt():
		v.SetInt(n)
	case v.CanUint():
		v.SetUint(uint64(n))
	case v.CanFloat():
		v.SetFloat(float64(n) / floatScale)
	case c.Kind == kindBool:
		v.SetBool(n != 0)
	case v.Kind() == reflect.String:
		v.SetString(c.Texts[n])
	case c.Kind == kindText:
		return v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(c.Texts[n]))
	case n != 0:
		v.Set(reflect.ValueOf(time.Unix(0, n).UTC()))
	}
	return nil
}

func (c *column) decodeFields(structs []reflect.Value) error {
	t := structs[0].Type()
	for name, stored := range c.Fields {
		if current, listed := formerFields[t.String()+"."+name]; listed {
			name = current
		}
		if name == "" {
			continue
		}

		field, found := t.FieldByName(name)
		if !found {
			return fmt.Errorf("the recorded field %s.%s does not exist: add it to recording.formerFields", t, name)
		}

		values := each(structs, func(v reflect.Value) reflect.Value { return v.FieldByIndex(field.Index) })
		if err := stored.decode(values); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// decodeMembers takes the index in Texts of each collection's list of members.
func (c *column) decodeMembers(collections []reflect.Value, listOf []int64) (err error) {
	lists := make([][]int64, len(c.Texts))
	for i, text := range c.Texts {
		lists[i], err = parseNumbers(text)
		if err != nil {
			return err
		}
	}

	members := make([][]reflect.Value, len(c.Members))
	for i, collection := range collections {
		list := lists[listOf[i]]
		for j, v := range allocate(collection, len(list)) {
			members[list[j]] = append(members[list[j]], v)
		}
	}

	for i, member := range c.Members {
		if err := member.decode(members[i]); err != nil {
			return err
		}
	}
	if c.Kind != kindMap {
		return nil
	}

	keys := newValues(collections[0].Type().Key(), len(members))
	if err := c.Keys.decode(keys); err != nil {
		return err
	}

	for i, collection := range collections {
		for _, m := range lists[listOf[i]] {
			collection.SetMapIndex(keys[m], members[m][0])
			members[m] = members[m][1:]
		}
	}
	return nil
}

// allocate returns n elements of a collection. Those of a map are not in it yet, because it would copy them.
func allocate(v reflect.Value, n int) []reflect.Value {
	if n == 0 {
		return nil
	}

	switch t := v.Type(); t.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return []reflect.Value{v.Elem()}
	case reflect.Map:
		v.Set(reflect.MakeMapWithSize(t, n))
		return newValues(t.Elem(), n)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, n, n))
	}

	elements := make([]reflect.Value, n)
	for i := range elements {
		elements[i] = v.Index(i)
	}
	return elements
}

func newValues(t reflect.Type, n int) []reflect.Value {
	return allocate(reflect.New(reflect.SliceOf(t)).Elem(), n)
}
