package catalog

// Details has what index advice needs of a table besides its columns and indexes.
type Details struct {
	// ParentSchema is the schema of Parent.
	ParentSchema string
	// Partitions lists all tables below a partitioned table of PostgreSQL, each after its parent. They have no columns.
	Partitions []Table
	// Level is 1 for a direct partition in that list.
	Level int

	// RowSecurity is true if PostgreSQL applies policies to its rows.
	RowSecurity bool
	// FullScans counts PostgreSQL's sequential scans of it.
	FullScans int64
	// ReferencedBy lists the foreign keys of PostgreSQL that refer to it, those of the largest tables first.
	ReferencedBy []Referrer
	// TrigramSchema is the schema of the extension pg_trgm, or "" if the database lacks it.
	TrigramSchema string

	// MaxKeyBytes limits all keys of an index in MySQL together, or is 0 for the default.
	MaxKeyBytes int
	// MaxPartBytes limits each of them, or is 0 for no further limit.
	MaxPartBytes int
	// IgnoresDescending is true if the server stores all keys in ascending order.
	IgnoresDescending bool
	// BlockingEngine names its storage engine if that cannot build an index while writes continue.
	BlockingEngine string
}

// Referrer is a foreign key of the table Name.
type Referrer struct {
	Name
	Columns []string
	// Referenced has the columns of the other table.
	Referenced []string
	// Cascades is true for ON DELETE CASCADE, and UpdateCascades for ON UPDATE CASCADE.
	Cascades       bool
	UpdateCascades bool
}

// IndexDetails has what index advice needs of an index of PostgreSQL besides its keys.
type IndexDetails struct {
	// Method is the access method.
	Method string
	// Restricted has the columns in the condition of a partial index.
	Restricted []string
	// Plain is true if its method, columns and directions are all of its definition.
	Plain bool
	// Attached names the index of the parent table to which it belongs, or is "".
	Attached string
}

// Has reports whether a name is that of the table or of one of its partitions.
func (t *Table) Has(name Name) bool { return t.Name == name || t.PartitionNamed(name) != nil }

// PartitionNamed returns nil if the table has no such partition.
func (t *Table) PartitionNamed(name Name) *Table {
	for i := range t.Partitions {
		if t.Partitions[i].Name == name {
			return &t.Partitions[i]
		}
	}
	return nil
}
