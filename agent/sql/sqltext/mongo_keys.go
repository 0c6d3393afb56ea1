package sqltext

import "bytes"

// commonFieldWords are the words from which schemas build the names of nested fields, and those of the stages' options.
var commonFieldWords = set(`account active address age amount area as at attributes author balance billing body branch by
	card category channel city class code color comment comments company config contact content coordinates cost count
	country created currency current customer data date day default deleted delivery description detail details device
	discount doc email enabled end error event expires expiry field first flag flags foreign format from geo group hash
	height hour id ids index info input is item items key kind label lang language last lat length level line lng locale
	location lon max member members message meta metadata method min mode modified month name next no number on order
	owner parent path payment period phone position postal postcode price primary priority product profile provider qty
	quantity range rank rate rating reason ref region result role roles score seq settings shipping size sku source start
	state stats status street subject sum tag tags target tax tenant text tier time timestamp timezone title to total
	ts type unit updated url user uuid valid value values verified version weight width year zip zone`)

// shownKey returns the key of a field as a normalized text has it. An application can use data as the keys of a
// subdocument, as in members.ann. So below the top level, a key is shown only if it consists of common words. nested
// is true if the key is inside the value of another field.
func shownKey(key []byte, nested bool) []byte {
	if !nested && bytes.IndexByte(key, '.') < 0 {
		return key
	}

	parts := bytes.Split(key, []byte{'.'})
	for i, part := range parts {
		isOperator := i == 0 && bytes.HasPrefix(part, []byte{'$'})
		if (nested || i > 0) && !isOperator && !isCommonField(part) {
			parts[i] = []byte(placeholder)
		}
	}
	return bytes.Join(parts, []byte{'.'})
}

// isCommonField reports whether a name consists of common words, as in zip_code or createdAt.
func isCommonField(name []byte) bool {
	start := 0
	for i := 0; i <= len(name); i++ {
		separates := i == len(name) || name[i] == '_'
		startsWord := !separates && i > 0 && name[i]-'A' < 26 && name[i-1]-'a' < 26
		if !separates && !startsWord {
			continue
		}
		if i > start && !commonFieldWords[string(lower(nil, name[start:i]))] {
			return false
		}

		start = i
		if separates {
			start++
		}
	}
	return true
}

// nestsKeys reports whether the keys inside a field's value are below the top level of a document. nested says the same
// of the field's own key.
func nestsKeys(key []byte, nested bool, depth int) bool {
	const inStatement = 2 // of a bulk write
	switch {
	case string(key) == "$match":
		return false
	case bytes.HasPrefix(key, []byte{'$'}):
		return nested
	}
	return nested || depth != inStatement || !mongoShaped[string(key)]
}
