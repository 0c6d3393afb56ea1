package indexadvice

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	maxKeys = 4
	// maxHashDuplicates is the number of rows with one value that fit on a page of a hash index.
	maxHashDuplicates = 300
	// joinSaving is the part of a Read's work that an index for a join is assumed to save.
	joinSaving = 0.9
)

// candidate has indexes that help only together, as those for the alternatives of an OR do.
type candidate struct {
	indexes []Index
	// read is nil for a foreign key.
	read *Read
	// work is that of one run of the Read with the indexes. It is unknown for a join.
	work float64
	// saving is the estimated part of the statement's time that they save.
	saving float64
	// likely is true if it is worth a suggestion on a server without hypothetical indexes.
	likely bool
	// joined is true if it finds rows for those of another table.
	joined bool
}

// builder collects the candidates of one Read.
type builder struct {
	*Query
	read    *Read
	filters []filter
	all     []candidate
}

// candidatesFor returns the indexes that could serve a Read, the most promising first. Some may exist.
func (q *Query) candidatesFor(r *Read) []candidate {
	if q.isTooFast(r) || q.partialIndexInUse(r) != nil {
		return nil
	}

	b := builder{Query: q, read: r, filters: q.filters(r)}
	if !r.Full && r.Runs <= 1 && q.work(r, b.filters) < minExamined {
		return nil
	}

	// Columns with few values come last, so that other statements can use the index too.
	values := b.keys(func(f filter) bool {
		return f.narrows() && f.search == exact && !isFlag(r.Table, f.key) && !b.misleads(f)
	})
	equal := appendNew(values, b.keys(func(f filter) bool { return f.narrows() && f.search == exact })...)
	single := b.keys(func(f filter) bool { return f.narrows() && f.search == exact && f.isSingle() })
	single = slices.DeleteFunc(slices.Clone(equal), func(k catalog.Key) bool { return !containsAll(single, []catalog.Key{k}) })

	driven := q.drivenJoins(r)
	for _, keys := range driven {
		likely := len(values) == 0 || r.isRescanned() || q.startsFromIndex(r)
		b.addJoin(likely && r.isCostly(), keys, equal)
	}
	for _, order := range q.orders(r) {
		b.addOrder(len(single) > 0 || len(driven) == 0, single, order, equal)
	}

	ranges := b.ranges()
	leading := equal
	if slices.Equal(equal, b.keys(b.misleads)) {
		leading = nil
	}
	for _, key := range ranges {
		b.addBTree(true, leading, key)
	}
	b.addBTree(true, equal)
	for _, f := range b.filters {
		if x, ok := b.indexFor(f); ok && f.narrows() && (x.Method != BTree || x.OnlyNulls) {
			b.add(true, x)
		}
	}
	b.addAlternatives()

	// Only a server with hypothetical indexes chooses one of these.
	joins := b.keys(func(f filter) bool { return f.search == joined && !f.alternative })
	for _, key := range slices.Concat(b.keys(func(f filter) bool { return f.narrows() && f.search == exact }), joins) {
		b.addBTree(false, []catalog.Key{key})
	}
	for _, key := range ranges {
		b.addBTree(false, nil, key)
	}
	for _, order := range q.orders(r) {
		b.addBTree(false, nil, order...)
	}
	return b.all
}

// misleads reports whether an index that starts with a filter's column could slow down other statements. MySQL and
// MariaDB prefer it to a scan even for a value that most rows have.
func (b *builder) misleads(f filter) bool {
	share, _ := b.share(b.read, f)
	isCommon := b.read.shares != nil && share*fetchWork > maxWork
	return b.Dialect.isInnoDB() && f.narrows() && f.search == exact && isCommon && !isIndexed(b.read.Table, f.key)
}

// keys returns those of the wanted filters that a B-tree can hold.
func (b *builder) keys(wanted func(filter) bool) []catalog.Key {
	return slices.DeleteFunc(keysOf(b.filters, wanted), func(k catalog.Key) bool {
		_, fits := b.Dialect.BTree(b.read.Table, []catalog.Key{k}, 1)
		return !fits
	})
}

// ranges returns the keys that a B-tree can search from one value to another.
func (b *builder) ranges() (keys []catalog.Key) {
	for _, f := range b.filters {
		x, ok := b.indexFor(f)
		if ok && f.narrows() && f.search != exact && x.Method == BTree {
			keys = appendNew(keys, x.Keys[0])
		}
	}
	return keys
}

// fitting returns a B-tree on the keys. If they are too long together, it leaves out the last of the equal ones.
func (b *builder) fitting(equal []catalog.Key, rest ...catalog.Key) (Index, bool) {
	for n := min(len(equal), maxKeys); n >= 0; n-- {
		keys := appendNew(equal[:n], rest...)
		if x, ok := b.Dialect.BTree(b.read.Table, keys[:min(len(keys), maxKeys)], n); ok {
			return x, true
		}
	}
	return Index{}, false
}

func (b *builder) addBTree(eligible bool, equal []catalog.Key, rest ...catalog.Key) {
	if x, ok := b.fitting(equal, rest...); ok {
		b.add(eligible, x)
	}
}

// addOrder ends the index with the columns that have lists of values, so that it rejects rows without fetching them.
func (b *builder) addOrder(eligible bool, single, order, equal []catalog.Key) {
	keys := appendNew(appendNew(single, order...), equal...)
	x, ok := b.Dialect.BTree(b.read.Table, keys, len(single))
	if ok && len(keys) <= maxKeys && b.Dialect == Postgres {
		b.add(eligible, x)
		return
	}
	b.addBTree(eligible, single, order...)
}

func (b *builder) add(eligible bool, x Index) {
	b.addWithWork(eligible, b.workWith(b.read, x, b.filters), x)
}

func (b *builder) addWithWork(eligible bool, work float64, indexes ...Index) {
	saving := b.saving(b.read, b.filters, work)
	share := saving
	if b.read.isCostly() {
		share /= b.weight(b.read)
	}

	isLong := b.work(b.read, b.filters) >= minExamined || b.read.Runs > 1
	b.all = append(b.all, candidate{
		indexes: indexes,
		read:    b.read,
		work:    work,
		saving:  saving,
		likely:  eligible && isLong && share >= 1-maxWork,
	})
}

func (b *builder) addJoin(likely bool, keys, equal []catalog.Key) {
	x, ok := b.joinIndex(b.read.Table, keys)
	if !ok || b.read.joinsByCommonValues(keys) {
		return
	}
	if x.Method == BTree {
		x, _ = b.fitting(appendNew(x.Keys, equal...))
	}

	b.all = append(b.all, candidate{
		indexes: []Index{x},
		read:    b.read,
		saving:  joinSaving * b.weight(b.read),
		likely:  likely,
		joined:  true,
	})
}

// addAlternatives adds an index for each branch of an OR. They help only if none is left out.
func (b *builder) addAlternatives() {
	var each []Index
	var share float64
	complete := !b.hasForeignBranch()
	for _, f := range b.filters {
		if !f.alternative || f.search == joined {
			continue
		}

		x, ok := b.indexFor(f)
		if !ok {
			complete = false
			continue
		}
		own, _ := b.share(b.read, f)
		share += own
		if !slices.ContainsFunc(each, func(other Index) bool { return other.Serves(x) }) {
			each = append(each, x)
		}
	}
	if len(each) == 0 || len(each) > maxKeys {
		return
	}

	if matches, ok := b.matches(b.read); ok {
		share = max(share, matches)
	}
	b.addWithWork(complete, share*b.read.rows()*fetchWork, each...)
}

// hasForeignBranch reports whether the Read has only one branch of an OR, whose others need all of its rows.
func (b *builder) hasForeignBranch() bool {
	branches := 0
	for _, f := range b.filters {
		if f.alternative && f.search != joined {
			branches++
		}
	}
	return branches == 1 && !b.Structure.Optional
}

// indexFor returns an index of one key that serves a filter, and that no value of its column can break.
func (b *builder) indexFor(f filter) (Index, bool) {
	table := b.read.Table
	column, _ := table.Column(f.key.Column)
	isPlainText := slices.Contains([]string{"text", "varchar", ""}, column.Type) || f.key.Function != "" && column.Type != "collated"

	key := f.key
	key.Pattern = f.search == prefix && b.Dialect == Postgres
	x, fits := b.Dialect.BTree(table, []catalog.Key{key}, 0)
	if f.search == exact {
		x.Equal = 1
	}

	switch f.search {
	case exact:
		if !fits && b.Dialect == Postgres {
			return b.lookupOfLongValues(f, isPlainText)
		}
		return x, fits
	case prefix:
		if !fits && b.Dialect == Postgres {
			x.Method = Radix
			return x, isPlainText
		}
		return x, fits && (b.Dialect != Postgres || isPlainText || column.Type == "bpchar")
	case ranged:
		return x, fits
	case unequal:
		share, certain := b.share(b.read, f)
		return x, fits && certain && share*fetchWork <= maxWork && b.serves(x, key, f)
	case pattern, substring:
		x.Method = Trigram
		return x, table.TrigramSchema != "" && isPlainText
	case contains:
		x.Method = Containment
		return x, slices.Contains([]string{"jsonb", "tsvector", "array"}, column.Type)
	}
	return x, false
}

// hashedTypes have a hash function in all versions of PostgreSQL.
var hashedTypes = []string{"text", "varchar", "bpchar", "citext", "bytea", "collated"}

// lookupOfLongValues returns an index of PostgreSQL for the equality of values that can be too long for a B-tree.
func (b *builder) lookupOfLongValues(f filter, isPlainText bool) (Index, bool) {
	x := Index{Table: b.read.Table, Keys: []catalog.Key{f.key}, Equal: 1}
	column, _ := x.Table.Column(f.key.Column)
	typical, known := b.read.shares[question{column: column.Name}]
	isRare := known && typical*b.read.rows() <= maxHashDuplicates

	switch {
	case f.isNull():
		x.OnlyNulls = true
	case isRare && slices.Contains(hashedTypes, column.Type):
		x.Method = Hash
	case isPlainText:
		x.Method = Radix
	default:
		return x, false
	}
	return x, true
}

// missing returns the candidate without the indexes that exist.
func (c candidate) missing() candidate {
	c.indexes = slices.DeleteFunc(slices.Clone(c.indexes), func(x Index) bool { return x.Existing() != nil })
	return c
}

// candidates returns the missing indexes that could serve the plan.
func (q *Query) candidates() (all []candidate) {
	possible := q.unindexedJoins()
	for _, r := range q.expensive() {
		possible = append(possible, q.candidatesFor(r)...)
	}

	for _, c := range possible {
		c = c.missing()
		isListed := slices.ContainsFunc(all, func(other candidate) bool { return slices.EqualFunc(other.indexes, c.indexes, Index.equals) })
		if len(c.indexes) > 0 && !isListed {
			all = append(all, c)
		}
	}
	return all
}

// mostLikely can return indexes that exist, because a worse one would not help either.
func (q *Query) mostLikely(r *Read) (best candidate, found bool) {
	// Differences below this much work do not show.
	const negligible = 100
	primary := r.Table.PrimaryKey()
	for _, c := range q.candidatesFor(r) {
		// An order on the primary key, or a join that the server starts here, says nothing about how else the table is filtered.
		byPrimary := len(primary) > 0 && sameColumn(c.indexes[0].Keys[0], primary[0])
		incidental := byPrimary || c.joined && r.Full && !r.isRescanned()
		if !c.likely || incidental && len(c.missing().indexes) == 0 {
			continue
		}

		switch {
		case !found, c.work+negligible < maxWork*(best.work+negligible):
			best = c
			found = true
		case best.joined && !c.joined && !r.isRescanned() && q.findsFewRows(r, c):
			best = c
		}
	}
	return best, found
}

// findsFewRows reports whether a candidate is known to find so few rows that a join should start with them.
func (q *Query) findsFewRows(r *Read, c candidate) bool {
	const fewRows = 100
	filters := q.filters(r)
	isDoubtful := slices.ContainsFunc(filters, func(f filter) bool { return f.predicates[0].Outer && f.narrows() })
	return r.shares != nil && !isDoubtful && q.isSteady(c) && c.work <= fewRows*fetchWork
}
