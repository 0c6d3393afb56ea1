package probes

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

var (
	directive = regexp.MustCompile(`^(?:--|#|//) (feature|check|missing|since [A-Za-z0-9., ]+): (.*)$`)
	// continued matches the start of a directive's further lines.
	continued = regexp.MustCompile(`^(?:--|#|//)   +`)
	comment   = regexp.MustCompile(`^(--|#|//|$)`)
	version   = regexp.MustCompile(`(MySQL|MariaDB) (\d+)\.(\d+)\.(\d+)`)
	// tableGrant matches a grant that a query of the table can check.
	tableGrant = regexp.MustCompile(`^GRANT SELECT ON (\w+\.\w+) TO mooring\b`)
	// functionGrant matches PostgreSQL's grant on a function, whose schema is optional.
	functionGrant = regexp.MustCompile(`^GRANT EXECUTE ON FUNCTION (?:(\w+)\.)?(\w+)(?:\(\))? TO mooring;`)
)

// functionCheck reads the catalog, because looking a name up would need a privilege on its schema.
const functionCheck = `SELECT bool_or(has_function_privilege(oid, 'EXECUTE')) FROM pg_proc
WHERE pronamespace = to_regnamespace('%s') AND proname = '%s'`

// parser builds the parts of one script.
type parser struct {
	parts []Part
	// request is that of a check whose statement is still to come.
	request string
}

// Parse divides a script into its parts. The first belongs to the given feature.
func Parse(first Feature, script string) []Part {
	p := &parser{parts: []Part{{Feature: first}}}
	for _, line := range joinDirectives(script) {
		match := directive.FindStringSubmatch(line)
		if match == nil {
			p.addLine(line)
		} else {
			p.addDirective(match[1], match[2])
		}
	}
	return p.parts
}

// joinDirectives returns the lines of a script, with each directive on one.
func joinDirectives(script string) (lines []string) {
	inDirective := false
	for line := range strings.Lines(script) {
		line = strings.TrimRight(line, "\r\n")
		if inDirective && continued.MatchString(line) {
			lines[len(lines)-1] += continued.ReplaceAllString(line, " ")
			continue
		}

		inDirective = directive.MatchString(line)
		lines = append(lines, line)
	}
	return lines
}

func (p *parser) part() *Part { return &p.parts[len(p.parts)-1] }

func (p *parser) addCheck(request, remedy string) {
	p.part().Checks = append(p.part().Checks, Check{Request: request, Remedy: remedy})
}

func (p *parser) addDirective(name, value string) {
	switch name {
	case "feature":
		p.parts = append(p.parts, Part{Feature: Feature(value)})
	case "missing":
		p.addCheck(value, "")
	case "check":
		request, remedy, complete := strings.Cut(value, " => ")
		if complete {
			p.addCheck(request, remedy)
		} else {
			p.request = request
		}
	default:
		p.part().Text += onlyFor(name, value) + ";\n"
		p.checkStatement(value, name)
	}
}

func (p *parser) addLine(line string) {
	p.part().Text += line + "\n"
	if !comment.MatchString(line) {
		p.checkStatement(line, "")
	}
}

// checkStatement adds the check of a statement, if it has one. versions is empty if all accept the statement.
func (p *parser) checkStatement(statement, versions string) {
	table := tableGrant.FindStringSubmatch(statement)
	function := functionGrant.FindStringSubmatch(statement)
	switch {
	case p.request != "":
		p.addCheck(p.request, statement)
	case table != nil:
		p.addCheck("SELECT 1 "+onlyFor(versions, "FROM "+table[1]+" LIMIT 0"), statement)
	case function != nil:
		p.addCheck(fmt.Sprintf(functionCheck, cmp.Or(function[1], "pg_catalog"), function[2]), statement)
	}
	p.request = ""
}

// onlyFor puts SQL into comments that only the listed versions execute. MariaDB ignores those for MySQL 5.7 and later.
func onlyFor(versions, sql string) string {
	if versions == "" {
		return sql
	}

	var comments []string
	for _, v := range version.FindAllStringSubmatch(versions, -1) {
		mark := "!"
		if v[1] == "MariaDB" {
			mark = "M!"
		}
		comments = append(comments, fmt.Sprintf("/*%s%s%02s%02s %s */", mark, v[2], v[3], v[4], strings.TrimSuffix(sql, ";")))
	}
	return strings.Join(comments, " ")
}
