// Package marked generates SQL statements that have a marker as one of their values, and damages them as applications
// and users do. Tests search all outputs for the marker.
package marked

import (
	"math/rand/v2"
	"strings"
)

// Schema creates the table that the statements use.
const Schema = "CREATE TABLE people (name varchar(200), note varchar(200))"

// In the templates, # is the position of a value.
var (
	// operands have their values only where a server that has not answered yet cannot take them for a column.
	operands = []string{
		"INSERT INTO people VALUES (#, #)",
		"INSERT INTO people (name, note) VALUES (#, #), (#, lower(#))",
		"UPDATE people SET name = #, note = # WHERE name <> #",
		"DELETE FROM people WHERE name IN (#, #) OR note LIKE #",
		"SELECT name FROM people WHERE name BETWEEN # AND # ORDER BY note",
		"SELECT CASE WHEN name = # THEN # ELSE # END FROM people",
		"SELECT name FROM people; UPDATE people SET note = #",
		"ALTER TABLE people ALTER COLUMN note SET DEFAULT #",
	}
	others = []string{
		"SELECT #, concat(#, name) FROM people",
		"SELECT name FROM people WHERE # = name",
		"SELECT name /* # */ FROM people -- #",
	}
	postgresOnly = []string{
		"SET app.token TO #", "SET LOCAL search_path = #, #", "ALTER ROLE ann SET app.token = #", "ALTER USER ann PASSWORD #",
		"COMMENT ON TABLE people IS #",
	}
	mysqlOnly = []string{"SET @a = #, @b = #", "ALTER USER 'ann'@'%' IDENTIFIED BY #", "SET PASSWORD FOR ann = PASSWORD(#)"}
)

// Statement has the marker in one value.
type Statement struct {
	// Valid quotes all values correctly. A server rejects most Damaged texts.
	Valid, Damaged string
	// Operand is true if the marker of Damaged is still where the grammar expects a value.
	Operand bool
}

// Random returns a statement for PostgreSQL or MySQL. The marker must be a word.
func Random(random *rand.Rand, postgres bool, marker string) Statement {
	own := mysqlOnly
	if postgres {
		own = postgresOnly
	}
	group := random.IntN(4)
	template := pick(random, [][]string{operands, operands, others, own}[group])

	parts := strings.Split(template, "#")
	position := 1 + random.IntN(len(parts)-1)
	before := strings.Join(parts[:position], "'x'")
	after := strings.Join(parts[position:], "'x'")
	value := pick(random, []string{marker, "Mary " + marker, marker + ".x@example.com", "a, " + marker + ", b"})

	s := Statement{Valid: before + "'" + value + "'" + after}
	misquoted := []string{
		"'O'" + value + "'", "'O'Neill " + value + " D'Arcy'", "'" + value, value + "'", `"` + value + `"`, "`" + marker + "`", marker,
		`'O\\'` + value + "'",
	}
	switch random.IntN(8) {
	case 0: // pasted at the prompt
		s.Damaged = value
	case 1: // a quote is lost or added anywhere
		at := random.IntN(len(s.Valid))
		s.Damaged = s.Valid[:at] + pick(random, []string{"'", `"`, ""}) + s.Valid[at+random.IntN(2):]
	default:
		s.Damaged = before + pick(random, misquoted) + after
		s.Operand = group < 2
	}
	return s
}

func pick(random *rand.Rand, choices []string) string { return choices[random.IntN(len(choices))] }
