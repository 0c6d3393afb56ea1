package rules

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// identifier quotes and joins the parts of a name.
func (in *Input) identifier(parts ...string) string {
	return sqlshape.Quote(sqlshape.DialectOf(in.Engine), parts...)
}

// account returns an account's name in SQL.
func (in *Input) account(a catalog.Account) string {
	isMariaDBRole := in.Engine == state.MariaDB && a.Host == "" && !a.CanLogin
	if in.Engine == state.PostgreSQL || isMariaDBRole {
		return in.identifier(a.Name)
	}
	return in.identifier(a.Name) + "@" + in.identifier(a.Host)
}

// withSource adds the place in the operator's resource that would undo a change in the server.
func (in *Input) withSource(remedy, key string) string {
	if source := in.Policy.GetSources()[key]; source != "" {
		return remedy + "; if it comes from " + source + ", change it there"
	}
	return remedy
}

var (
	bareValue = regexp.MustCompile(`^(-?[0-9.]+|(?i:on|off|true|false))$`)
	// needRestart has the listed settings that a statement cannot change: in Redis, or in both MySQL and MariaDB.
	// ALTER SYSTEM would store the libraries as one name, and PostgreSQL would not start.
	needRestart = strings.Fields(`enforce_gtid_consistency gtid_mode innodb_autoinc_lock_mode innodb_doublewrite innodb_flush_method
		innodb_force_recovery innodb_log_buffer_size innodb_log_file_size innodb_page_size log_bin log_slave_updates
		lower_case_table_names open_files_limit performance_schema skip_name_resolve slave_skip_errors tls_version
		cluster-enabled databases io-threads shared_preload_libraries`)
)

// set returns the statement or step that changes a setting.
func (in *Input) set(name, value string) string {
	literal := "'" + strings.ReplaceAll(value, "'", "''") + "'"
	inFile := fmt.Sprintf("set %s to %s in the configuration file, and restart", name, literal)
	switch sources := in.Policy.GetSources(); {
	case sources[name] != "": // the field has a syntax of its own
		return fmt.Sprintf("configure %s in %s, from which the operator derives it", name, sources[name])
	case sources["settings"] != "":
		return fmt.Sprintf("set %s to %s in %s", name, literal, sources["settings"])
	case in.Settings[name].CommandLine:
		return fmt.Sprintf("set %s to %s in the server's arguments, which override its configuration, and restart", name, literal)
	case slices.Contains(needRestart, name):
		return inFile
	case in.Engine == state.PostgreSQL && in.Settings[name].Restart:
		return fmt.Sprintf("ALTER SYSTEM SET %s = %s; -- then restart", name, literal)
	case in.Engine == state.PostgreSQL:
		return fmt.Sprintf("ALTER SYSTEM SET %s = %s; SELECT pg_reload_conf();", name, literal)
	case in.Engine == state.Redis:
		return fmt.Sprintf("CONFIG SET %s %s", name, indexddl.JSON(value))
	case in.Engine == state.MongoDB && !strings.Contains(name, ".") && bareValue.MatchString(value):
		return fmt.Sprintf(`db.adminCommand({"setParameter": 1, %s: %s})`, indexddl.JSON(name), value)
	case in.Engine == state.MongoDB:
		return inFile
	}

	if bareValue.MatchString(value) {
		literal = value
	} else if bytes, ok := parseSize(in.inServerForm(name, value)); ok && name != "tidb_server_memory_limit" {
		literal = strconv.FormatInt(bytes, 10)
	}
	if in.Engine == state.MySQL && catalog.AtLeast(in.Version, 8) {
		return fmt.Sprintf("SET PERSIST %s = %s;", name, literal)
	}
	return fmt.Sprintf("SET GLOBAL %s = %s;", name, literal)
}

// settingsRemedy says how a change lasts.
func (in *Input) settingsRemedy() string {
	switch {
	case in.Policy.GetSources()["settings"] != "":
		return "change the operator's resource, because the operator overwrites the server's own configuration"
	case in.Engine == state.PostgreSQL, in.Engine == state.MySQL && catalog.AtLeast(in.Version, 8):
		return "change the setting on every member"
	case in.Engine == state.TiDB:
		return "change the setting on one server, which stores it for all"
	}
	return "change the setting on every member, and also in its configuration file"
}
