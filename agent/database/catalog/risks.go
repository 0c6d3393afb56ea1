package catalog

import "time"

// Risks has the facts about what can run out, or be left behind.
type Risks struct {
	Sequences []Sequence
	// References has the foreign keys of PostgreSQL. Other engines create an index for each.
	References []Reference
	Slots      []Slot
	// Prepared has the transactions that wait for the second phase of their commit.
	Prepared []PreparedTransaction
	// Schemas has the databases of MySQL that belong to applications.
	Schemas []string
}

// Storage describes how a table's rows are stored.
type Storage struct {
	// Volatile is Unlogged or a storage engine if a crash can empty or corrupt the table, and otherwise "".
	Volatile string
	// DeadRows counts the row versions that wait for a vacuum.
	DeadRows      int64
	AutovacuumOff bool
	// XIDAge is the number of transactions since the oldest one that is not frozen.
	XIDAge int64
	// BuildingIndex is true if it has an invalid index, and a session is building one of its indexes.
	BuildingIndex bool
	// RowSpace and IndexSpace are zero unless the table or one of its indexes is large.
	RowSpace   Space
	IndexSpace Space
}

// Unlogged is the Volatile of a table in PostgreSQL.
const Unlogged = "unlogged"

// Space is the size of some files, and the estimated part that their contents do not need.
type Space struct {
	Bytes     int64
	FreeBytes int64
}

// Sequence is a sequence of PostgreSQL, or the counter of an AUTO_INCREMENT column. The latter has its table's name.
type Sequence struct {
	Database string
	Name
	// Type is the narrowest of its own type and those of its columns.
	Type string
	// Capped is true if it ends at a limit of its own, before the end of Type.
	Capped bool
	// Range is the distance from its first to its last possible value, and Left that from its current value.
	Range float64
	Left  float64
	// Columns receive its values, directly or through a foreign key, and are narrower than bigint.
	Columns []SequenceColumn
}

// SequenceColumn is a column that limits a Sequence.
type SequenceColumn struct {
	Name
	Column string
	Type   string
	// Entangled is true if a statement that changes only its type would fail, or lose a part of its definition.
	Entangled bool
}

// Reference is a foreign key.
type Reference struct {
	Database string
	From     Name
	To       Name
	Name     string
	Columns  []string
	// Indexed is true if a valid index of From finds the rows that have a key.
	Indexed bool
}

// Slot is a replication slot of PostgreSQL.
type Slot struct {
	Name string
	// Database is empty for a physical slot.
	Database string
	Active   bool
	// RetainedBytes is the log that the server keeps for it.
	RetainedBytes int64
}

// PreparedTransaction is a transaction of a two-phase commit.
type PreparedTransaction struct {
	// ID is the global identifier in PostgreSQL, and InnoDB's own number in MySQL.
	ID       string
	Database string
	Age      time.Duration
}

// integerRange returns the lowest and the highest value of a type of PostgreSQL or MySQL.
func integerRange(name string, unsigned bool) (lowest, highest float64, isInteger bool) {
	bits := map[string]int{"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "integer": 32, "bigint": 64}[name]
	if bits == 0 {
		return 0, 0, false
	}

	half := float64(uint64(1) << (bits - 1))
	if unsigned {
		return 0, 2*half - 1, true
	}
	return -half, half - 1, true
}
