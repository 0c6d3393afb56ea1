package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// allUses lists the tables of a complete text as describeUses does. "+" marks a list that may lack some.
func allUses(d Dialect, text string) string {
	uses := UsesOf(d, normalizedOf(d|Complete, []byte(text)))
	if omitted, ok := OmittedUses(d|Complete, []byte(text), false); ok {
		uses = omitted.Tables
	}
	if uses.Incomplete() {
		return describeUses(uses) + "+"
	}
	return describeUses(uses)
}

func TestEveryTableIsNamedOrMissing(t *testing.T) {
	for d, cases := range map[Dialect]map[string]string{
		PostgreSQL: {
			"INSERT INTO a VALUES (1), (2), (1 + (SELECT n FROM s.cards))":             "a:w s.cards:r",
			"SELECT * FROM (VALUES (1), ((TABLE cards))) v":                            "cards:r",
			"SELECT ARRAY[[1], [(SELECT n FROM cards)]]":                               "cards:r",
			"SELECT * FROM value":                                                      "value:r",
			`DROP SCHEMA IF EXISTS a, "B" CASCADE`:                                     "B.*:d a.*:d",
			"ALTER SCHEMA a RENAME TO b":                                               "a.*:d b.*:d",
			"ALTER TABLE cards SET SCHEMA b":                                           "b.cards:d cards:d",
			"REVOKE ALL ON ALL TABLES IN SCHEMA a, b FROM ann":                         "a.*:d b.*:d",
			"GRANT USAGE ON SCHEMA a TO ann":                                           "a.*:d",
			"ALTER DEFAULT PRIVILEGES IN SCHEMA a GRANT SELECT ON TABLES TO ann":       "a.*:d",
			"CREATE PUBLICATION p FOR ALL TABLES":                                      "*:d",
			"CREATE PUBLICATION p FOR TABLES IN SCHEMA a":                              "a.*:d",
			"DROP DATABASE shop":                                                       "*:d",
			"CREATE SCHEMA a":                                                          "",
			"TRUNCATE a CASCADE":                                                       "a:wd+",
			"DROP OWNED BY ann":                                                        "+",
			"DO $$ BEGIN PERFORM * FROM cards; END $$":                                 "+",
			`SELECT 'a\'; SELECT * FROM cards; --'`:                                    "+",
			"INSERT INTO a VALUES (1), (q'[']'); SELECT * FROM cards; SELECT q'[']' )": "a:w+",
		},
		MySQL: {
			"DROP DATABASE billing":                                           "billing.*:d",
			"GRANT SELECT ON `bill\\_ing`.* TO 'ann'@'%'":                     "bill_ing.*:d",
			"GRANT ALL ON *.* TO ann":                                         "*:d",
			"GRANT ALL ON `bill%`.* TO ann":                                   "*:d",
			"SELECT * FROM {oj cards LEFT JOIN a ON 1}":                       "a:r cards:r",
			"INSERT INTO a VALUES ROW(1), ROW((SELECT n FROM cards))":         "a:w cards:r",
			`INSERT INTO a VALUES ('it\'s'), ((SELECT n FROM cards))`:         "a:w cards:r",
			`INSERT INTO a VALUES ('it\'s'), ('a table')`:                     "a:w",
			"LOAD DATA INFILE 'x' INTO TABLE a SET b = (SELECT n FROM cards)": "a:w cards:r",
			"EXECUTE IMMEDIATE 'SELECT * FROM cards'":                         "+",
		},
	} {
		for text, want := range cases {
			assert.Equal(t, want, allUses(d, text), text)
		}
	}
}

func TestEveryCollectionIsNamedOrMissing(t *testing.T) {
	pipeline := func(stage string) string { return arr("pipeline", sub("0", stage)) }
	aggregate := func(stage string) string { return doc(str("aggregate", "a"), pipeline(stage)) }
	lookup := sub("$lookup", str("from", "cards"))
	for command, want := range map[string]string{
		aggregate(sub("$match", str("from", "ann"))): "a:r",
		aggregate(lookup): "a:r cards:r",
		aggregate(sub("$graphLookup", str("from", "cards"))):                        "a:r cards:r",
		aggregate(str("$unionWith", "cards")):                                       "a:r cards:r",
		aggregate(sub("$unionWith", str("coll", "b"), pipeline(lookup))):            "a:r b:r cards:r",
		aggregate(sub("$facet", arr("x", sub("0", lookup)))):                        "a:r cards:r",
		aggregate(sub("$lookup", pipeline(arr("$documents")))):                      "a:r",
		aggregate(str("$out", "cards")):                                             "a:r cards:w",
		aggregate(sub("$merge", sub("into", str("db", "d"), str("coll", "cards")))): "a:r cards:w",
		aggregate(lookup)[:60]:                                                      "a:r+",
		doc(sub("explain", str("aggregate", "a"), pipeline(lookup))):                "a:r cards:r",
		doc(sub("explain", str("find", "cards"))):                                   "cards:r",
		doc(i32("aggregate", 1), pipeline(sub("$changeStream"))):                    "*:r",
		doc(i32("aggregate", 1), pipeline(sub("$currentOp"))):                       "",
		doc(str("create", "v"), str("viewOn", "cards")):                             "cards:r v:d",
		doc(str("mapReduce", "a"), sub("out", str("replace", "cards"))):             "a:r cards:w",
		doc(str("renameCollection", "d.cards"), str("to", "d.b")):                   "b:d cards:d",
		doc(i32("bulkWrite", 1), arr("nsInfo", sub("0", str("ns", "d.cards")))):     "cards:w",
		doc(i32("bulkWrite", 1)):                                                    "+",
		doc(i32("dropDatabase", 1)):                                                 "*:d",
		doc(arr("applyOps")):                                                        "+",
		doc(i32("replSetRequestVotes", 1)):                                          "",
	} {
		assert.Equal(t, want, allUses(MongoDB, command), "%q", command)
	}
}

func TestASchemaMatchesItsTables(t *testing.T) {
	schema := TableUse{Schema: "billing", Name: everyTable}
	for pattern, want := range map[string]bool{"billing.cards": true, "cards": true, "b*.c*": true, "public.cards": false} {
		assert.Equal(t, want, schema.Matches(pattern), pattern)
	}
}

func TestRelations(t *testing.T) {
	a := TableUse{Name: "a"}
	b := TableUse{Schema: "s", Name: "b"}
	for text, want := range map[string][]Relation{
		"CREATE TABLE IF NOT EXISTS a PARTITION OF s.b DEFAULT":         {{Table: a, Parent: b}},
		"BEGIN; ALTER TABLE ONLY s.b ATTACH PARTITION a DEFAULT":        {{Table: a, Parent: b}},
		"ALTER TABLE a INHERIT s.b":                                     {{Table: a, Parent: b}},
		"CREATE TABLE a (x int REFERENCES c) INHERITS (s.b, d)":         {{Table: a, Parent: b}, {Table: a, Parent: TableUse{Name: "d"}}},
		"CREATE MATERIALIZED VIEW IF NOT EXISTS s.b AS SELECT x FROM a": {{Table: a, Parent: b, View: true}},
		"CREATE TABLE a (x int REFERENCES c) PARTITION BY LIST(x)":      nil,
		"ALTER TABLE s.b DETACH PARTITION a":                            nil,
	} {
		assert.Equal(t, want, Relations(PostgreSQL, norm(PostgreSQL, text)), text)
	}
}
