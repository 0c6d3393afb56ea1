package trend

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"reflect"
	"slices"
	"time"
)

// maxStrings is the size from which a packer starts a new table, so that old strings are freed with their steps.
const maxStrings = 1024

// PackedStep has the fields of a step that are not zero, as variable-length integers. That takes a fifth of the memory.
type PackedStep struct {
	Start   time.Time
	length  time.Duration
	numbers []byte
	strings *stringTable
	// opaque has the values that cannot be taken apart, such as times and addresses.
	opaque []any
}

func (p *PackedStep) End() time.Time { return p.Start.Add(p.length) }

// stringTable numbers the digests and names that the steps of an instance repeat.
type stringTable struct {
	all []string
	// sorted has the indexes of all, in the order of their strings.
	sorted []uint32
}

func (t *stringTable) number(s string) uint64 {
	at, ok := slices.BinarySearchFunc(t.sorted, s, func(i uint32, s string) int { return cmp.Compare(t.all[i], s) })
	if !ok {
		t.sorted = slices.Insert(t.sorted, at, uint32(len(t.all)))
		t.all = append(t.all, s)
	}
	return uint64(t.sorted[at])
}

// layout says how the values of a type are packed. Its kind is reflect.Invalid if they are opaque.
type layout struct {
	kind reflect.Kind
	// parts has the fields of a struct, or the element of a pointer, slice or array.
	parts []layout
}

var summaryLayout = layoutOf(reflect.TypeFor[Summary]())

func layoutOf(t reflect.Type) layout {
	const maxFields = 64 // a mask has a bit for each
	l := layout{kind: t.Kind()}
	switch zero := reflect.Zero(t); {
	case zero.CanInt():
		l.kind = reflect.Int
	case zero.CanUint():
		l.kind = reflect.Uint
	case l.kind == reflect.Pointer, l.kind == reflect.Slice, l.kind == reflect.Array:
		l.parts = []layout{layoutOf(t.Elem())}
	case l.kind == reflect.Struct:
		for field := range t.Fields() {
			if !field.IsExported() || len(l.parts) == maxFields {
				return layout{}
			}
			l.parts = append(l.parts, layoutOf(field.Type))
		}
	}
	return l
}

// Packer packs the steps of one instance. The zero value is ready for use.
type Packer struct {
	strings *stringTable
	// size is that of the latest step.
	size int
}

func (k *Packer) Pack(s Summary) *PackedStep {
	if k.strings == nil || len(k.strings.all) >= maxStrings {
		k.strings = &stringTable{}
	}

	p := &PackedStep{Start: s.Start, length: s.Length, strings: k.strings, numbers: make([]byte, 0, k.size)}
	// The long lists follow the totals, so that a reader can stop before them.
	lists := Summary{Digests: s.Digests, Templates: s.Templates, NamedLoad: s.NamedLoad, Supplies: s.Supplies, Clients: s.Clients}
	s.Clients = nil
	s.Digests = nil
	s.Templates = nil
	s.NamedLoad = nil
	s.Supplies = nil
	s.Start = time.Time{}
	s.Length = 0
	part := reflect.ValueOf(&s).Elem()
	p.write(&summaryLayout, part)
	s = lists
	p.write(&summaryLayout, part)
	p.numbers, k.size = slices.Clone(p.numbers), len(p.numbers)
	return p
}

func (p *PackedStep) writeNumber(n uint64) { p.numbers = binary.AppendUvarint(p.numbers, n) }

func (p *PackedStep) writeBool(b bool) {
	if b {
		p.writeNumber(1)
	} else {
		p.writeNumber(0)
	}
}

func (p *PackedStep) write(l *layout, v reflect.Value) {
	switch l.kind {
	case reflect.Bool:
		p.writeBool(v.Bool())
	case reflect.Int:
		p.numbers = binary.AppendVarint(p.numbers, v.Int())
	case reflect.Uint:
		p.writeNumber(v.Uint())
	case reflect.Float64:
		p.writeNumber(math.Float64bits(v.Float()))
	case reflect.String:
		p.writeNumber(p.strings.number(v.String()))
	case reflect.Pointer:
		p.writeBool(!v.IsNil())
		if !v.IsNil() {
			p.write(&l.parts[0], v.Elem())
		}
	case reflect.Slice, reflect.Array:
		p.writeNumber(uint64(v.Len()))
		for i := range v.Len() {
			p.write(&l.parts[0], v.Index(i))
		}
	case reflect.Struct:
		p.writeFields(l, v)
	default:
		p.opaque = append(p.opaque, v.Interface())
	}
}

func (p *PackedStep) writeFields(l *layout, v reflect.Value) {
	var mask uint64
	for i := range l.parts {
		if !v.Field(i).IsZero() {
			mask |= 1 << i
		}
	}
	p.writeNumber(mask)
	for ; mask != 0; mask &= mask - 1 {
		i := bits.TrailingZeros64(mask)
		p.write(&l.parts[i], v.Field(i))
	}
}

// AppendUnpacked appends steps to a list.
func AppendUnpacked(all []Summary, steps ...*PackedStep) []Summary {
	all = slices.Grow(all, len(steps))
	for _, p := range steps {
		all = p.AppendTo(all, true)
	}
	return all
}

func (p *PackedStep) AppendTo(all []Summary, withLists bool) []Summary {
	all = append(all, Summary{Start: p.Start, Length: p.length})
	u := unpacker{PackedStep: *p}
	s := reflect.ValueOf(&all[len(all)-1]).Elem()
	u.read(&summaryLayout, s)
	if withLists {
		u.read(&summaryLayout, s)
	}
	return all
}

// unpacker reads a step. Unlike a shrinking slice, an offset needs no write barrier.
type unpacker struct {
	PackedStep
	offset int
}

func (u *unpacker) number() uint64 {
	n, length := binary.Uvarint(u.numbers[u.offset:])
	u.offset += length
	return n
}

func (u *unpacker) read(l *layout, v reflect.Value) {
	switch l.kind {
	case reflect.Bool:
		v.SetBool(u.number() != 0)
	case reflect.Int:
		n, length := binary.Varint(u.numbers[u.offset:])
		u.offset += length
		v.SetInt(n)
	case reflect.Uint:
		v.SetUint(u.number())
	case reflect.Float64:
		v.SetFloat(math.Float64frombits(u.number()))
	case reflect.String:
		v.SetString(u.strings.all[u.number()])
	case reflect.Pointer:
		if u.number() != 0 {
			v.Set(reflect.New(v.Type().Elem()))
			u.read(&l.parts[0], v.Elem())
		}
	case reflect.Slice, reflect.Array:
		n := int(u.number())
		if l.kind == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range n {
			u.read(&l.parts[0], v.Index(i))
		}
	case reflect.Struct:
		for mask := u.number(); mask != 0; mask &= mask - 1 {
			i := bits.TrailingZeros64(mask)
			u.read(&l.parts[i], v.Field(i))
		}
	default:
		v.Set(reflect.ValueOf(u.opaque[0]))
		u.opaque = u.opaque[1:]
	}
}
