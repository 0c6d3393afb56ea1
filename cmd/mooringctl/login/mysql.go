package login

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/deploy/probes"
)

// exampleGrant matches a statement that stands for one on each database.
var exampleGrant = regexp.MustCompile(`(?m)^(GRANT .* ON )shop(\.\* TO .*);$`)

var functionGrant = regexp.MustCompile(`(?m)^GRANT EXECUTE ON FUNCTION .*;$`)

const localAccount = "mooring@localhost"

// noImplicitAccounts keeps GRANT from creating an account without a password in MariaDB and MySQL 5.7. It also ends
// MariaDB's Oracle mode, in which blocks have another syntax.
const noImplicitAccounts = "SET SESSION sql_mode = IF(VERSION() REGEXP '^5[.]|MariaDB', 'NO_AUTO_CREATE_USER', @@sql_mode);\n"

// These precede grantOnEach for the names of databases, and for those in mysql.db, which are already escaped.
const (
	escapeNames = `-- Without partial revokes, GRANT takes _ and % in a name as wildcards.
SET @escape = CHAR(92 USING utf8mb4);
/*!80016 SET @escape = IF(@@partial_revokes, '', @escape) */;
`
	keepNames = `-- Revokes what an earlier script has granted on other databases.
SET @escape = '';
`
)

// otherGrants lists the databases with the grant for plans, except some. With LOCK TABLES, a grant is for a fault.
const otherGrants = `SELECT Db FROM mysql.db WHERE CONCAT(User, '@', Host) = REPLACE('` + localAccount + `', CHAR(96 USING ascii), '')
    AND Select_priv = 'Y' AND Show_view_priv = 'Y' AND Lock_tables_priv = 'N' AND REPLACE(Db, CHAR(92 USING ascii), '') NOT IN (%s)`

// grantOnEach takes a query of names, and the parts of a GRANT or REVOKE around the name. Only a procedure can loop.
const grantOnEach = `CREATE DATABASE IF NOT EXISTS mooring;
DROP PROCEDURE IF EXISTS mooring.grant_on_each;
DELIMITER //
CREATE PROCEDURE mooring.grant_on_each() SQL SECURITY INVOKER BEGIN
  DECLARE app VARCHAR(255) CHARACTER SET utf8mb4;
  DECLARE mark VARCHAR(1) CHARACTER SET utf8mb4 DEFAULT @escape;
  DECLARE apps CURSOR FOR %s;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
  OPEN apps;
  LOOP
    FETCH apps INTO app;
    SET app = REPLACE(REPLACE(REPLACE(app, mark, CONCAT(mark, mark)), '_', CONCAT(mark, '_')), '%%', CONCAT(mark, '%%'));
    SET @statement = CONCAT('%[4]s%[3]s', REPLACE(app, '%[3]s', '%[3]s%[3]s'), '%[3]s%[2]s');
    PREPARE grant_on_one FROM @statement;
    EXECUTE grant_on_one;
  END LOOP;
END//
DELIMITER ;
CALL mooring.grant_on_each();
DROP PROCEDURE mooring.grant_on_each;`

// forMySQL returns a script for the client mysql, which stops at the first error of its standard input.
func (s Script) forMySQL(parts []probes.Part) string {
	script := exampleGrant.ReplaceAllStringFunc(concatenate(parts), func(line string) string {
		match := exampleGrant.FindStringSubmatch(line)
		return s.grantOnDatabases(match[1], match[2])
	})

	text := s.requireDatabases() + script
	if !s.OverTCP || s.Engine == state.TiDB {
		return text
	}

	// Each copy of the script drops the functions, which revokes the earlier grants on them.
	const (
		ipv4 = "mooring@`127.0.0.1`"
		ipv6 = "mooring@`::1`"
	)
	text += strings.ReplaceAll(script, localAccount, ipv4) + strings.ReplaceAll(script, localAccount, ipv6)
	for _, grant := range functionGrant.FindAllString(script, -1) {
		text += strings.ReplaceAll(grant, localAccount, localAccount+", "+ipv4) + "\n"
	}
	return text
}

// requireDatabases fails for a misspelled name, which GRANT would accept.
func (s Script) requireDatabases() (text string) {
	for _, database := range s.Databases {
		text += "SHOW TABLES FROM `" + database + "` WHERE FALSE;\n"
	}
	return text
}

func (s Script) grantOnDatabases(before, after string) string {
	if s.Engine == state.TiDB {
		return s.grantOnTiDB(before, after)
	}

	names := "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA\n    WHERE SCHEMA_NAME NOT IN (" +
		quoted(probes.SystemDatabases(s.Engine), ", ") + ")"
	var revoke string
	if len(s.Databases) > 0 {
		names = "SELECT " + quoted(s.Databases, " UNION SELECT ")
		revoke = s.revokeOnOthers(before, after)
	}
	return revoke + escapeNames + fmt.Sprintf(grantOnEach, names, after, "`", before)
}

// revokeOnOthers lets a user narrow plans later, because their grant reads rows.
func (s Script) revokeOnOthers(before, after string) string {
	names := fmt.Sprintf(otherGrants, quoted(s.Databases, ", "))
	before = strings.Replace(before, "GRANT", "REVOKE", 1)
	after = strings.Replace(after, " TO ", " FROM ", 1)
	return keepNames + fmt.Sprintf(grantOnEach, names, after, "`", before) + "\n"
}

// grantOnTiDB needs no loop, which TiDB lacks, because its grant lets the account read no rows.
func (s Script) grantOnTiDB(before, after string) string {
	if len(s.Databases) == 0 {
		return before + "*" + after + ";"
	}

	var grants []string
	for _, database := range s.Databases {
		grants = append(grants, before+"`"+database+"`"+after+";")
	}
	return strings.Join(grants, "\n")
}
