package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOutline(t *testing.T) {
	for text, want := range map[string]string{
		`INSERT INTO people VALUES ('Mary O'Neill, Larchmont Road, insulin')`: "insert into …",
		`SELECT * FROM people WHERE name = "ann.quarles@example.com"`:         "select * from …",
		`SELECT 'it'is not null'`: "select ? …",
		"Tr0mboneKettle":          "…",
		"BEGIN READ ONLY":         "begin read only",
		"SAVEPOINT s1":            "savepoint ?",
		"COMMIT; hunter2":         "commit; …",
	} {
		assert.Equal(t, want, Outline(PostgreSQL, norm(PostgreSQL, text)), text)
	}

	assert.Equal(t, "FCALL …", Outline(Redis, norm(Redis, resp("FCALL", "hunter2", "0"))))
	assert.Equal(t, "GET ?", Outline(Redis, "GET ?"))
}

func TestGuardedKeepsOrdinaryStatements(t *testing.T) {
	for _, text := range []string{
		"update item plain set name = ? where id = ? and pg_sleep(?) is null",
		"update item set stock = stock - ?, changed = now() where id in (?)",
		`select "a"."id", sum(amount) from "a" join b on "a"."id" = b.id where c between ? and ? group by ? order by d desc limit ? for update`,
		`insert into "t"("a", "b") values (?, default, current_timestamp) on conflict(a) do update set b = excluded.b returning id`,
		"select * from ledger_? l where l.at > now() - interval ? day",
		"alter table t add column c int default ? not null",
		"/*+ seqscan(t) */ select count(*) from t where a in (select b from u)",
		"call settle(?)", "lock table t in access exclusive mode", "create user ? identified by ?",
	} {
		assert.Equal(t, text, Guarded(PostgreSQL, text))
	}
}

func TestGuardedEndsBeforeAPossibleValue(t *testing.T) {
	for text, want := range map[string]string{
		`select * from t where name = "ann" and a = ?`: "select * from t where name = …",
		"insert into t values (?, ann)":                "insert into t values (?, …",
		"select ? neill and d ?":                       "select ? …",
		`select crypt("hunter2") from t`:               "select crypt( …",
		"call pay(ann)":                                "call pay( …",
		"select pg_sleep(?); hunter2":                  "select pg_sleep(?); …",
	} {
		assert.Equal(t, want, Guarded(PostgreSQL, text))
	}
}

func TestUnterminated(t *testing.T) {
	for text, want := range map[string]bool{
		`SELECT 'O'Neill'`: true, `SELECT "a`: true, `SELECT 'it''s'`: false, `SELECT 'it\'s'`: false, `SELECT 'c:\'`: false,
		"SELECT 1 -- it's": false,
	} {
		assert.Equal(t, want, Unterminated(MySQL|Complete, []byte(text)), text)
		assert.False(t, Unterminated(MySQL, []byte(text)), "a truncated text can end anywhere")
	}
}

func TestTheValueOfASettingIsALiteral(t *testing.T) {
	for d, cases := range map[Dialect]map[string]string{
		PostgreSQL: {
			"SET app.session_token TO word":               "set app.session_token to ?",
			`SET LOCAL search_path = /* a */ "A", b, 'c'`: "set local search_path = ?",
			"ALTER DATABASE d SET app.key = word":         "alter database d set app.key = ?",
			"ALTER SYSTEM SET a TO word; SELECT a = b":    "alter system set a to ?; select a = b",
			"SET a = E'x'":                       "set a = ?",
			"SET enable_seqscan = off":           "set enable_seqscan = off",
			"SET a TO DEFAULT":                   "set a to default",
			"SET ROLE ann":                       "set role ann",
			"ALTER TABLE t SET (fillfactor = a)": "alter table t set (fillfactor = a)",
			"UPDATE t SET a = b":                 "update t set a = b",
		},
		MySQL: {
			"SET sql_mode = word, @@session.b = `word`, autocommit = ON": "set sql_mode = ?, @@session.b = ?, autocommit = on",
			"SET STATEMENT a = word FOR SELECT b = c":                    "set statement a = ? for select b = c",
			"SET a = concat(@@b, 'c'), @d = (SELECT e = f FROM t)":       "set a = concat(@@b, ?), ? = (select e = f from t)",
			"SET NAMES utf8mb4": "set names utf8mb4",
		},
	} {
		for text, want := range cases {
			assert.Equal(t, want, norm(d, text))
			assert.Equal(t, key(d, want), key(d, text), text)
		}
	}
}

func TestKeysOfSubdocumentsCanBeData(t *testing.T) {
	find := func(fields ...string) string { return doc(str("find", "rooms"), sub("filter", fields...)) }
	for command, want := range map[string]string{
		find(sub("members.carla_mbeki",
			i32("$exists", 1))): "find rooms filter: {members.?: {$exists: ?}}",
		find(sub("members",
			i32("carla", 1))): "find rooms filter: {members: {?: ?}}",
		find(sub("seen", sub("$eq", i32("carla", 1))),
			i32("x", 1)): "find rooms filter: {seen: {$eq: {?: ?}} x: ?}",
		find(i32("pins.4711.createdAt",
			1)): "find rooms filter: {pins.?.createdAt: ?}",
		find(arr("$or", sub("0", i32("address.zip_code",
			1)))): "find rooms filter: {$or: [{address.zip_code: ?}]}",
		doc(str("delete", "rooms"),
			arr("deletes", sub("0", sub("q", i32("topic", 1), i32("by.carla", 1))))): "delete rooms deletes: [{q: {topic: ? by.?: ?}}]",
	} {
		assert.Equal(t, want, norm(MongoDB, command))
	}
}

func TestAccounts(t *testing.T) {
	for d, cases := range map[Dialect]map[string]string{
		PostgreSQL: {
			"CREATE USER ann WITH PASSWORD 'hush' CREATEDB IN ROLE admins": "create user ann with password ? createdb in role admins",
			`ALTER ROLE "Ann" SUPERUSER VALID UNTIL '2027-01-01'`:          `alter role "Ann" superuser valid until ?`,
			"DROP USER IF EXISTS ann, bob":                                 "drop user if exists ann, bob",
			"ALTER USER ann RENAME TO bob":                                 "alter user ann rename to bob",
			"ALTER ROLE ann SET app.key TO hush, hush":                     "alter role ann set app.key to ?",
			`CREATE USER ann IDENTIFIED BY hush@hush`:                      "create user ann identified by ?",
			`ALTER USER ann IDENTIFIED BY "hush" REPLACE "hush"`:           "alter user ann identified by ? replace ?",
			"CREATE USER ann hush":                                         "create user ann ?",
			"CREATE USER ann PASSWORD $$hush$$; GRANT pay TO ann":          "create user ann password ?; grant pay to ann",
			"GRANT SELECT (password, a) ON s.t TO GROUP g":                 "grant select (password, a) on s.t to group g",
			"CREATE USER ann PASSWORD 'hu'sh'":                             "create user …",
		},
		MySQL: {
			"CREATE USER 'ann'@'%' IDENTIFIED BY 'hush', bob@h IDENTIFIED BY \"hush\"": "create user 'ann'@'%' identified by ?, bob@h identified by ?",
			"ALTER USER ann IDENTIFIED WITH sha2 AS 0x1234 ACCOUNT LOCK":               "alter user ann identified with sha2 as ? account lock",
			"GRANT ALL ON shop.* TO 'ann'@'%' IDENTIFIED BY hush WITH GRANT OPTION":    "grant all on shop.* to 'ann'@'%' identified by ? with grant option",
			"SET PASSWORD FOR 'ann'@'%' = PASSWORD('hush')":                            "set password for 'ann'@'%' = password(?)",
			"SET PASSWORD FOR 'ann' = 'hush'":                                          "set password for 'ann' = ?",
			`CREATE USER 'ann' IDENTIFIED BY 'a\', \'hush'`:                            "create user 'ann' identified by ? …",
			"CREATE USER ann COMMENT 'hush'":                                           "create user ann comment ?",
		},
		MongoDB: {
			doc(str("createUser", "ann"), str("pwd", "hush"), arr("roles", str("0", "read"),
				sub("1", str("role", "root"), str("db", "admin")))): "createUser ann pwd: ? roles: [read root@admin]",
		},
		Redis: {resp("ACL", "SETUSER", "ann", ">hush"): "ACL SETUSER"},
	} {
		for text, want := range cases {
			assert.True(t, Privileges(d|Complete, []byte(text)), text)
			description, source := Accounts(d|Complete, []byte(text))
			assert.Equal(t, want, description)
			assert.NotContains(t, norm(d, string(source)), "hush")
		}
	}

	for d, text := range map[Dialect]string{MySQL: "CREATE USER 'a'@'%' IDENTIFIED BY 'x'", PostgreSQL: "ALTER ROLE a LOGIN PASSWORD 'x'"} {
		_, source := Accounts(d|Complete, []byte(text))
		assert.Equal(t, key(d, text), key(d, string(source)), "stored records keep their digest")
	}
}
