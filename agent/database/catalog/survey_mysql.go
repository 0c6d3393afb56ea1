package catalog

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

const (
	mysqlSettingsQuery = `/* mooring */ SHOW GLOBAL VARIABLES WHERE Variable_name IN (%s)
OR Variable_name IN (%s) AND Value REGEXP '^(ON|OFF|YES|NO|-?[0-9.]+)$'`
	mysqlSessionsQuery = `/* mooring */ SELECT DISTINCT USER, IF(HOST LIKE '%%:%%',
LEFT(HOST, CHAR_LENGTH(HOST) - CHAR_LENGTH(SUBSTRING_INDEX(HOST, ':', -1))), '') FROM information_schema.PROCESSLIST
WHERE ID <> CONNECTION_ID() AND HOST <> '' AND COMMAND NOT IN ('Daemon', 'Connect') AND USER NOT LIKE '%% user' LIMIT %d`
	mysqlAccountsQuery = `/* mooring */ SELECT name, host, can_login, no_password, superuser, roles FROM mooring.accounts LIMIT %d`
	mysqlRoutinesQuery = `/* mooring */ SELECT mooring.routines()`
	mysqlSchemasQuery  = `/* mooring */ SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE LOWER(SCHEMA_NAME) NOT IN
('mysql', 'sys', 'information_schema', 'performance_schema', 'metrics_schema', 'mooring', 'mysql_innodb_cluster_metadata',
'sys_operator', '_vt') AND SCHEMA_NAME NOT LIKE '#%%' ORDER BY 1 LIMIT %d`
	// MariaDB answers this from the directory, without opening a table.
	mysqlNamesQuery = `/* mooring */ SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? ORDER BY 1 LIMIT %d, %d`
	namesPerPage    = 10_000
)

// These take a schema and the names of some of its tables. The first column is the table.
const (
	mysqlPage      = ` WHERE TABLE_SCHEMA = ? AND TABLE_NAME IN (%s)`
	mysqlPageSizes = `SELECT TABLE_NAME, TABLE_TYPE, TABLE_ROWS, DATA_LENGTH + INDEX_LENGTH, CREATE_OPTIONS,
ENGINE, ROW_FORMAT, DATA_FREE, AUTO_INCREMENT
FROM information_schema.TABLES` + mysqlPage
	mysqlPageKeys = `SELECT TABLE_NAME, INDEX_NAME, COLUMN_NAME, NON_UNIQUE, INDEX_TYPE, CONCAT_WS(' ', COLLATION, SUB_PART), HIDDEN
FROM information_schema.STATISTICS` + mysqlPage + ` ORDER BY TABLE_NAME, INDEX_NAME, SEQ_IN_INDEX`
	mysqlPageReferences = `SELECT TABLE_NAME, CONSTRAINT_NAME, COLUMN_NAME,
REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE` + mysqlPage + `
AND REFERENCED_TABLE_NAME IS NOT NULL AND ORDINAL_POSITION = 1`
)

// mysqlModifiedQueries return SCHEMA/TABLE and the changed rows.
var mysqlModifiedQueries = map[state.Engine]string{
	state.MySQL:   `SELECT NAME, MODIFIED_COUNTER FROM information_schema.INNODB_TABLESTATS WHERE MODIFIED_COUNTER >= 1000`,
	state.MariaDB: `SELECT NAME, MODIFIED_COUNTER FROM information_schema.INNODB_SYS_TABLESTATS WHERE MODIFIED_COUNTER >= 1000`,
	state.TiDB: `SELECT CONCAT(t.TABLE_SCHEMA, '/', t.TABLE_NAME), m.modify_count FROM mysql.stats_meta m
JOIN information_schema.TABLES t ON t.TIDB_TABLE_ID = m.table_id WHERE m.modify_count >= 1000`,
}

// TiDB's own version follows that of the MySQL which it imitates.
var mysqlVersion = regexp.MustCompile(`^(?:.*TiDB-v)?([0-9.]*[0-9])`)

func placeholders(n int) string { return strings.TrimSuffix(strings.Repeat("?, ", n), ", ") }

// variable is a row of SHOW VARIABLES or SHOW STATUS.
type variable struct {
	Name  string
	Value string
}

func mysqlSettings(s *survey) error {
	names := append(s.listedNames(), "version")
	more := append(s.moreNames(), "")
	query := fmt.Sprintf(mysqlSettingsQuery, placeholders(len(names)), placeholders(len(more)))
	rows, err := reply.Query[variable](s, slices.Concat([]string{query}, names, more)...)
	for _, row := range rows {
		if row.Name != "version" {
			s.addSetting(row.Name, Setting{Value: row.Value})
			continue
		}
		if m := mysqlVersion.FindStringSubmatch(row.Value); m != nil {
			s.Version = m[1]
		}
		if strings.Contains(row.Value, "MariaDB") { // it may have been declared as mysql
			s.Engine = state.MariaDB
		}
	}
	return err
}

func mysqlSessions(s *survey) error {
	type sessionRow struct {
		User string
		Host string
	}
	rows, err := reply.Query[sessionRow](s, fmt.Sprintf(mysqlSessionsQuery, maxSessions+1))
	for _, row := range rows {
		s.addSession(row.User, "", strings.Replace(withoutPort(row.Host), "localhost", "127.0.0.1", 1), row.Host == "")
	}
	return err
}

func surveyMySQL(s *survey) {
	s.read(Accounts, mysqlAccounts)
	if s.Engine != state.TiDB {
		s.read(Privileges, mysqlPrivileges)
		s.read(Prepared, mysqlPrepared)
	}
	if s.Engine != state.TiDB && (slices.Contains(s.Features, Triggers) || slices.Contains(s.Features, Procedures)) {
		s.read(Routines, mysqlRoutines)
	}

	t := &mysqlTables{survey: s, memory: s.Budget.Memory(), pageSize: firstPage, referenced: map[Name][]string{}}
	s.read(IndexUse, t.chooseScans)
	s.read(Tables, t.readSchemas)
	t.relate()
	if gap, incomplete := s.Gaps[Tables]; incomplete && s.Engine != state.TiDB { // InnoDB's view opens all tables
		s.Gaps[Modified] = gap
		s.Gaps[Hints] = gap
		return
	}

	s.read(Hints, mysqlHints)
	s.read(Modified, mysqlModified)
}

// sees fails without a request that the server denies, because a denial counts as an error of the instance.
func (s *survey) sees(schema, table string) error {
	columns, err := s.Ask(mysqlColumns, schema, table)
	if err == nil && columns.Len() == 0 {
		return errDenied
	}
	return err
}

func mysqlAccounts(s *survey) error {
	if err := s.sees("mooring", "accounts"); err != nil {
		return err
	}

	type accountRow struct {
		Name       string
		Host       string
		CanLogin   bool
		NoPassword bool
		Superuser  bool
		Roles      string
	}
	rows, err := reply.Query[accountRow](s, fmt.Sprintf(mysqlAccountsQuery, maxAccounts+1))
	for _, row := range rows {
		err = s.addAccount(Account{
			Name: row.Name, Host: row.Host, CanLogin: row.CanLogin, NoPassword: row.NoPassword, Superuser: row.Superuser,
			Roles: strings.Split(row.Roles, "\n"),
		})
	}
	return err
}

func mysqlRoutines(s *survey) error {
	all, err := reply.QueryRow[[][4]string](s, mysqlRoutinesQuery)
	if err != nil {
		return err
	}

	for _, r := range all {
		o := Object{Feature: Procedures, Kind: r[0], Schema: r[1], Table: r[2], Name: r[3]}
		if o.Kind == "TRIGGER" {
			o.Feature = Triggers
		}
		s.addObject(o)
	}
	return nil
}

var (
	innoDBPartition = regexp.MustCompile(`#[pP]#.*`)
	innoDBEscape    = regexp.MustCompile(`@[0-9a-f]{4}`)
)

// innoDBTable returns the table of a name such as my@002dshop/orders#p#p0.
func innoDBTable(name string) string {
	return innoDBEscape.ReplaceAllStringFunc(innoDBPartition.ReplaceAllString(name, ""), func(escape string) string {
		code, _ := strconv.ParseUint(escape[1:], 16, 16) // the pattern admits only digits
		return string(rune(code))
	})
}

func mysqlModified(s *survey) error {
	query := mysqlModifiedQueries[s.Engine]
	if s.Engine == state.MySQL && !AtLeast(s.Version, 8) {
		query = mysqlModifiedQueries[state.MariaDB]
	}

	type modifiedRow struct {
		Table string
		Rows  string
	}
	rows, err := reply.Query[modifiedRow](s, fmt.Sprintf("/* mooring */ %s LIMIT %d", query, maxObjects))
	counts := map[string]int64{}
	for _, row := range rows {
		counts[innoDBTable(row.Table)] += countOf(row.Rows)
	}

	for _, t := range s.Tables {
		t.Modified = counts[t.Schema+"/"+t.Table]
	}
	return err
}

// mysqlTables reads the tables in pages, so that no request holds the server's dictionary for long.
type mysqlTables struct {
	*survey
	// scans reads the use of the page's indexes. It is nil if the server does not count that.
	scans func() ([]scansRow, error)
	// memory is what further tables may add to the server's caches. pageSize is the number of tables in the next page.
	memory   int64
	pageSize int
	// referenced has the columns to which foreign keys refer.
	referenced map[Name][]string
	// The page has some tables of one schema.
	schema string
	names  []string
	byName map[string]*Table
}

func (t *mysqlTables) readSchemas(s *survey) error {
	// Without a global privilege, the server hides tables instead of denying the request.
	if err := s.sees("mysql", "db"); err != nil {
		return err
	}
	if s.Engine == state.MySQL && AtLeast(s.Version, 8) { // otherwise sizes are a day old, and reading them writes a cache
		if _, err := s.Ask("/* mooring */ SET SESSION information_schema_stats_expiry = 0"); err != nil {
			return err
		}
	}

	schemas, err := reply.Query[string](s, fmt.Sprintf(mysqlSchemasQuery, maxTables+1))
	if len(schemas) > maxTables {
		return tooMany(maxTables, "schemas")
	}

	s.Risks.Schemas = schemas
	for _, schema := range schemas {
		t.schema = schema
		if err := t.readSchema(); err != nil {
			return err
		}
	}
	return err
}

func (t *mysqlTables) readSchema() error {
	for offset := 0; ; offset += namesPerPage {
		if offset > maxTables {
			return tooMany(maxTables, "tables")
		}

		rows, err := reply.Query[string](t, fmt.Sprintf(mysqlNamesQuery, offset, namesPerPage), t.schema)
		for names := rows; len(names) > 0; names = names[len(t.names):] {
			if err := t.choosePage(names); err != nil {
				return err
			}
			err := t.readPage()
			if f, ok := errors.AsType[*activeprobe.Failure](err); ok && f.Answered && f.Reason == activeprobe.ReasonTimeout {
				t.read(Tables, func(*survey) error { return errLockedTable })
			} else if err != nil {
				return err
			}
		}

		if len(rows) < namesPerPage {
			return err
		}
	}
}

// queryPage returns the rows of a query for the tables of the page.
func queryPage[T any](t *mysqlTables, query string) ([]T, error) {
	query = "/* mooring */ " + fmt.Sprintf(query, placeholders(len(t.names)))
	rows, err := t.Ask(slices.Concat([]string{query, t.schema}, t.names)...)
	if err != nil {
		return nil, err
	}
	tables, err := reply.All[string](rows)
	if err != nil {
		return nil, err
	}
	all, err := reply.All[T](rows)
	if err != nil {
		return nil, err
	}

	var inPage []T
	for i, table := range tables {
		if slices.Contains(t.names, table) { // the server's comparison can ignore letter case
			inPage = append(inPage, all[i])
		}
	}
	return inPage, nil
}

var errLockedTable = cutBy("some tables are locked or too slow to open, and were skipped", "inspect again when no DDL is running")

func (t *mysqlTables) readPage() error {
	t.byName = map[string]*Table{}
	rows, err := queryPage[mysqlTableRow](t, mysqlPageSizes)
	for _, row := range rows {
		switch row.Type {
		case "VIEW":
			t.addObject(Object{Feature: Views, Kind: "VIEW", Schema: t.schema, Name: row.Table})
		case "BASE TABLE", "SYSTEM VERSIONED":
			t.byName[row.Table] = &Table{
				Name: Name{t.schema, row.Table}, Rows: countOf(row.Rows), DataBytes: max(0, countOf(row.Bytes)),
				Partitioned: strings.Contains(row.Options, "partitioned"), Keyless: true, Storage: row.storage(),
			}
		}
	}

	addCounters := func() error { return t.addCounters(rows) }
	for _, add := range []func() error{t.addIndexes, t.addReferences, addCounters} {
		if err == nil {
			err = add()
		}
	}
	if t.scans != nil {
		t.read(IndexUse, t.addScans)
	}

	for _, name := range t.names {
		if table := t.byName[name]; table != nil && err == nil {
			err = t.addTable(table)
		}
	}
	return err
}

// hidden returns the expression for an index that the optimizer ignores.
func (t *mysqlTables) hidden() string {
	switch {
	case t.Engine == state.MariaDB && AtLeast(t.Version, 10, 6):
		return "IGNORED = 'YES'"
	case t.Engine == state.TiDB, t.Engine == state.MySQL && AtLeast(t.Version, 8):
		return "IS_VISIBLE = 'NO'"
	}
	return "0"
}

func (t *mysqlTables) addIndexes() error {
	type keyRow struct {
		Table     string
		Index     string
		Column    string
		NonUnique bool
		Method    string
		Form      string
		Hidden    bool
	}
	rows, err := queryPage[keyRow](t, strings.Replace(mysqlPageKeys, "HIDDEN", t.hidden(), 1))
	for _, row := range rows {
		table := t.byName[row.Table]
		name := row.Index
		column := row.Column
		method := row.Method
		if table == nil {
			continue
		}
		if table.index(name) == nil {
			table.Keyless = table.Keyless && name != "PRIMARY"
			table.Indexes = append(table.Indexes, Index{
				Name: name, Primary: name == "PRIMARY", Fixed: name == "PRIMARY", Unique: !row.NonUnique, Invalid: row.Hidden,
				// The server does not count the use of other kinds.
				Ordered: method == "BTREE", Variant: method, Needed: method != "BTREE",
			})
		}

		x := table.index(name)
		x.Parts = append(x.Parts, column+"\x00"+row.Form)
		x.Keys = append(x.Keys, Key{Column: column})
		if column == "" || column == "NULL" { // its expression can contain literals, so it is not read
			x.Variant = name
			x.HasStatistics = true
		}
	}
	return err
}

func (t *mysqlTables) addReferences() error {
	type referenceRow struct {
		Table      string
		Constraint string
		Column     string
		ToSchema   string
		ToTable    string
		ToColumn   string
	}
	rows, err := queryPage[referenceRow](t, mysqlPageReferences)
	for _, row := range rows {
		table := t.byName[row.Table]
		if table == nil {
			continue
		}
		t.addObject(Object{Feature: ForeignKeys, Kind: "FOREIGN KEY", Schema: t.schema, Table: row.Table, Name: row.Constraint})
		table.needIndexesOn(row.Column)

		to := Name{row.ToSchema, row.ToTable}
		if !slices.Contains(t.referenced[to], row.ToColumn) {
			t.referenced[to] = append(t.referenced[to], row.ToColumn)
		}
	}
	return err
}

// index returns nil if the table has none of that name. t may be nil.
func (t *Table) index(name string) *Index {
	for i := 0; t != nil && i < len(t.Indexes); i++ {
		if strings.EqualFold(t.Indexes[i].Name, name) {
			return &t.Indexes[i]
		}
	}
	return nil
}
