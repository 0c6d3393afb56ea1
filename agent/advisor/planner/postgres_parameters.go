package planner

import (
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// postgresQuery is a text whose parameters are numbered without gaps.
type postgresQuery struct {
	text       string
	parameters int
}

// postgresTypes has the built-in types that drivers declare for parameters, by their fixed OIDs (pg_type.dat).
var postgresTypes = map[uint32]string{
	16: "bool", 17: "bytea", 20: "int8", 21: "int2", 23: "int4", 25: "text", 700: "float4", 701: "float8", 1005: "int2[]",
	1007: "int4[]", 1009: "text[]", 1015: "varchar[]", 1016: "int8[]", 1043: "varchar", 1082: "date", 1083: "time",
	1114: "timestamp", 1184: "timestamptz", 1186: "interval", 1700: "numeric", 2950: "uuid", 2951: "uuid[]", 3802: "jsonb",
}

// parameterized numbers the parameters of a query, and casts them as the client did. In a normalized text, they are
// question marks, and can stand for typed literals such as date '2027-01-01'.
func parameterized(query sqlshape.Tokens, s Statement) postgresQuery {
	query = query.Clone()
	numbers := map[string]int{}
	for i, token := range query.List {
		name, ok := parameterName(token, i, s)
		if !ok {
			continue
		}

		if numbers[name] == 0 {
			numbers[name] = len(numbers) + 1
		}
		text := "$" + strconv.Itoa(numbers[name])

		if declared := declaredType(name, s.Types); declared != "" {
			text = "(" + text + "::" + declared + ")"
		}

		before := query.At(i - 1)
		isTypedLiteral := before.Is("date", "time", "timestamp", "timestamptz", "interval") && !query.At(i-2).Is("::")
		if isTypedLiteral {
			text += "::" + before.Text
			query.List[i-1].Text = ""
		}

		query.List[i].Text = text
		query.List[i].Spaced = true
	}
	return postgresQuery{text: query.String(), parameters: len(numbers)}
}

// parameterName returns a name that is equal for tokens with the same value, or false if a token is to stay as it is.
func parameterName(token sqltext.Token, position int, s Statement) (string, bool) {
	switch {
	case token.Kind == sqltext.Literal:
		return token.Text, strings.Contains(token.Text, ";") // mooring.explain rejects any semicolon
	case token.Kind != sqltext.Parameter:
		return "", false
	case token.Text == "?":
		return strconv.Itoa(position), s.Sample == "" // in a client's text, it is an operator of jsonb
	}
	return token.Text, true
}

// declaredType returns the type that the client has declared for a parameter such as $1, or "".
func declaredType(parameter string, types []uint32) string {
	digits, ok := strings.CutPrefix(parameter, "$")
	if !ok {
		return ""
	}

	number, err := strconv.Atoi(digits)
	if err != nil || number < 1 || number > len(types) {
		return ""
	}
	return postgresTypes[types[number-1]]
}
