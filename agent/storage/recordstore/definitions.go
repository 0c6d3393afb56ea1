package recordstore

// maxNumber limits the definitions of one type in a segment. No writer reaches it.
const maxNumber = 2 * maxDefinitions

// definitions has those of one type in a segment, by their numbers.
type definitions[T any] struct {
	all []definition[T]
	// adrift is true while the number of the next definition is unknown.
	adrift bool
}

type definition[T any] struct {
	value T
	// intact is false if it was in a damaged frame.
	intact bool
}

func (d *definitions[T]) reset() { *d = definitions[T]{all: d.all[:0]} }

func (d *definitions[T]) add(value T) {
	if !d.adrift && len(d.all) < maxNumber {
		d.all = append(d.all, definition[T]{value: value, intact: true})
	}
}

// seek sets the number of the next definition.
func (d *definitions[T]) seek(number uint16) {
	d.adrift = int(number) < len(d.all) || number > maxNumber
	for !d.adrift && len(d.all) < int(number) {
		d.all = append(d.all, definition[T]{})
	}
}

// at returns nil for a definition that is lost. The result is valid until the next reset.
func (d *definitions[T]) at(number uint64) *T {
	if number >= uint64(len(d.all)) || !d.all[number].intact {
		return nil
	}
	return &d.all[number].value
}

// maxInterned limits the bytes of a stringPool.
const maxInterned = 1 << 20

// stringPool has the strings that a search has read. Each segment repeats most definitions of the one before, and
// allocating them again would be most of the work.
type stringPool struct {
	all   map[string]string
	bytes int
}

func (p *stringPool) of(data []byte) string {
	if s, ok := p.all[string(data)]; ok {
		return s
	}

	if p.all == nil || p.bytes >= maxInterned {
		*p = stringPool{all: map[string]string{}}
	}

	const entryBytes = 48
	s := string(data)
	p.all[s] = s
	p.bytes += len(s) + entryBytes
	return s
}
