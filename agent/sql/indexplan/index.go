package indexplan

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"
)

// TableName returns the table with its schema and database.
func (x Index) TableName() string {
	return strings.TrimPrefix(x.Database+"."+x.Schema+"."+x.Table, ".")
}

// String returns the name of the index in the audit and in exemptions.
func (x Index) String() string { return x.TableName() + "." + x.Name }

// Hash stands for the index in the lists of an agentpb.IndexSurvey. A collision can only keep an index.
func (x Index) Hash() uint32 { return crc32.ChecksumIEEE([]byte(x.String())) }

// InDatabase adds a comment that says where a statement has to run, if that matters.
func (x Index) InDatabase(statement string) string {
	if x.Database == "" || statement == "" {
		return statement
	}
	return fmt.Sprintf("%s -- in database %q", statement, x.Database)
}

// named returns another index of the same table.
func (x Index) named(name string) Index {
	x.Name = name
	return x
}

func (x Index) compare(other Index) int {
	return cmp.Or(
		cmp.Compare(x.Database, other.Database),
		cmp.Compare(x.Schema, other.Schema),
		cmp.Compare(x.Table, other.Table),
		cmp.Compare(x.Name, other.Name),
	)
}
