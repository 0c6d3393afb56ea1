package sqlshape

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Operator is a kind of comparison.
type Operator uint8

// The operators.
const (
	Equal Operator = iota
	// In is a list of values or a subquery.
	In
	Above
	Below
	Between
	// Prefix is LIKE with a pattern that starts with a constant.
	Prefix
	// Substring is ILIKE, or LIKE with a pattern that starts with a wildcard.
	Substring
	// Join is the equality of two columns.
	Join
	// Null is IS NULL.
	Null
	// Pattern is LIKE with a parameter, which can be a Prefix or a Substring.
	Pattern
	// Unequal is <>, NOT IN or IS NOT NULL.
	Unequal
	// Contains is PostgreSQL's @>, && or @@.
	Contains
	// Other is any other condition. Its Column is the first that it names, if there is one.
	Other
	// Constant is a condition that does not depend on a row. It is not listed.
	Constant
)

// IsExact reports whether the operator compares a column with single values.
func (o Operator) IsExact() bool { return o == Equal || o == In || o == Null }

// Predicate compares a column with values or, for Join, with Other.
type Predicate struct {
	Column   Column
	Other    Column
	Operator Operator
	// Branched is true below an OR.
	Branched bool
	// Alternative is true below an OR, unless each of its branches has such a comparison.
	Alternative bool
	// Outer is true in the condition of an outer join.
	Outer bool
	// Bare is true for a column that is a condition by itself. Its Operator is Equal.
	Bare bool
	// Cast is true if the column is converted to another type first.
	Cast bool
	// Numeric is true if the first value is a number.
	Numeric bool
	// NotNull is true if the Operator Unequal stands for IS NOT NULL.
	NotNull bool
	// Sign is the index of the operator's token.
	Sign int
	// Values has the indexes of the operands that are one literal or parameter.
	Values []int
	// Test has the operator and its operands if they are constant, and no tokens otherwise. It contains literals.
	Test Tokens
}

var comparisons = map[string]Operator{
	"=": Equal, "<=>": Equal, ">": Above, ">=": Above, "<": Below, "<=": Below, "<>": Unequal, "!=": Unequal,
}

// constantWords can be part of a constant operand. The functions among them are built in, and have no side effects.
var constantWords = []string{
	"null", "true", "false", "any", "array", "binary", "date", "time", "timestamp", "timestamptz", "interval",
	"second", "minute", "hour", "day", "week", "month", "year",
	"now", "current_date", "current_timestamp", "localtimestamp", "curdate", "utc_timestamp", "unix_timestamp",
	"date_add", "date_sub", "date_trunc", "concat", "lower", "upper", "unhex",
}

// endsOperand reports whether no arithmetic or call continues at i.
func (t Tokens) endsOperand(i int) bool {
	return t.At(i).Kind == 0 || t.At(i).Kind == sqltext.Word || t.At(i).Is(")", ",")
}

// endsCondition reports whether the token at i cannot belong to the condition before it.
func (t Tokens) endsCondition(i int) bool {
	x := t.At(i)
	return x.Kind == 0 || x.Is(")", ",", "and", "or", "where") || x.Is(afterFrom...) || x.Is(joinWords...)
}

// values returns i if the operand there is one literal or parameter.
func (t Tokens) values(i int) []int {
	if kind := t.At(i).Kind; (kind == sqltext.Literal || kind == sqltext.Parameter) && t.endsOperand(i+1) {
		return []int{i}
	}
	return nil
}

// constantEnd returns the index after the operand at i, and whether that has only literals and constantWords.
func (t Tokens) constantEnd(i int) (end int, ok bool) {
	depth := 0
	inType := false
	for end = i; depth > 0 || !t.endsCondition(end); end++ {
		x := t.At(end)
		isName := x.Kind == sqltext.Word || x.Kind == sqltext.QuotedName
		inType = x.Is("::") || inType && (isName || x.Is("."))

		switch {
		case x.Is("(", "["):
			depth++
		case x.Is(")", "]"):
			depth--
		case inType, x.Kind == sqltext.Literal, x.Is(constantWords...):
		case x.Kind != sqltext.Symbol, x.Is("@", ":", ".", ";"):
			return end, false
		}
	}
	return end, end > i
}

// comparison reads a condition on one column. end is the index after its operator, or i if there is none.
func (t Tokens) comparison(i int) (p Predicate, end int) {
	if kind := t.At(i).Kind; kind == sqltext.Literal || kind == sqltext.Parameter {
		return t.reversedEquality(i)
	}

	start := t.skip(i, "not")
	p.Column, p.Sign = t.column(start)
	if p.Sign == start {
		return p, i
	}
	p.Cast = t.slice(start, p.Sign).Contains("::")

	if truth, ok := t.truthTest(p.Sign, start > i); ok {
		p.Bare = true
		p.Test = t.words("= " + truth)
		return p, p.Sign
	}
	if start > i {
		return p, i
	}

	right, ok := t.readOperator(&p)
	if !ok {
		return p, i
	}
	return p, t.readOperands(&p, right)
}

// reversedEquality reads a condition such as 7 = a.
func (t Tokens) reversedEquality(i int) (p Predicate, end int) {
	p.Column, end = t.column(i + 2)
	if !t.At(i+1).Is("=") || end == i+2 || !t.endsOperand(end) {
		return p, i
	}

	p.Sign = i + 1
	p.Values = []int{i}
	p.Numeric = t.isNumber(i)
	if t.At(i).Kind == sqltext.Literal {
		p.Test = t.words("=").concat(t.slice(i, i+1))
	}
	return p, end
}

func (t Tokens) isNumber(i int) bool {
	x := t.At(i)
	return x.Kind == sqltext.Literal && strings.Trim(x.Text, "0123456789.") == ""
}

// truthTest returns the value that a column before i must have if no comparison follows it.
func (t Tokens) truthTest(i int, negated bool) (value string, ok bool) {
	const maxBrackets = 8
	if t.At(i).Is("is") && t.At(i+1).Is("true", "false") {
		negated = negated != t.At(i+1).Is("false")
		i += 2
	}
	for n := 0; n < maxBrackets && t.At(i).Is(")"); n++ {
		i++
	}

	if negated {
		value = "false"
	} else {
		value = "true"
	}
	return value, t.endsCondition(i) && !t.At(i).Is(",")
}

// readOperator sets the operator at p.Sign, and returns the index after it.
func (t Tokens) readOperator(p *Predicate) (right int, ok bool) {
	sign := t.At(p.Sign)
	right = p.Sign + 1
	next := t.At(right)
	operator, compares := comparisons[sign.Text]

	switch {
	case sign.Is("=") && next.Is("any"), sign.Is("in"):
		p.Operator = In
	case compares:
		p.Operator = operator
		return right, next.Spaced || !next.Is("@", "-") || operator == Equal // not <@ or <->
	case sign.Is("is") && next.Is("null"):
		p.Operator = Null
	case sign.Is("not") && next.Is("in"), sign.Is("is") && next.Is("not") && t.At(right+1).Is("null"):
		p.Operator = Unequal
		p.NotNull = sign.Is("is")
		right++
	case sign.Is("between"):
		p.Operator = Between
	case sign.Is("ilike"), sign.Is("~~") && next.Is("*"):
		p.Operator = Substring
	case sign.Is("like", "~~"):
		p.Operator = t.kindOfPattern(t.skip(right, "binary"))
	case t.postgres() && (sign.Is("@") && next.Is(">", "@") || sign.Is("&") && next.Is("&")):
		p.Operator = Contains
		right++
	default:
		return right, false
	}
	return right, true
}

// kindOfPattern takes the index of the operand of LIKE.
func (t Tokens) kindOfPattern(i int) Operator {
	joined := t.At(i).Is("concat")
	for joined && t.At(i).Is("concat") || t.At(i).Is("(", "lower", "upper") {
		i++
	}

	first := t.At(i)
	switch {
	case first.Kind == sqltext.Literal && strings.IndexAny(first.Text, "%_") != 1:
		return Prefix
	case first.Kind != sqltext.Parameter:
		return Substring
	case joined, t.At(i + 1).Is("|"): // the statement appends the wildcard
		return Prefix
	}
	return Pattern
}

// readOperands completes a predicate. It returns the index before which no other one starts.
func (t Tokens) readOperands(p *Predicate, right int) (end int) {
	p.Values = t.values(right)
	p.Numeric = t.isNumber(right)
	last := right

	other, afterOther := t.column(right)
	isColumn := afterOther > right && t.endsOperand(afterOther) && !t.At(right).Is("date", "time", "timestamp", "interval", "binary")
	switch {
	case p.Operator == In:
		p.Numeric = t.isNumber(right + 1)
		for j := right + 1; t.At(right).Is("(") && t.values(j) != nil && t.At(j-1).Is("(", ","); j += 2 {
			p.Values = append(p.Values, j)
		}
	case p.Operator == Between:
		if and := t.find(right, "and", "between", ")", "]"); t.At(and).Is("and") {
			last = and + 1
			p.Values = append(p.Values, t.values(last)...)
		}
	case isColumn && t.At(p.Sign).Is("="):
		p.Operator = Join
		p.Other = other
	case isColumn:
		p.Operator = Other
	}

	_, firstIsConstant := t.constantEnd(right)
	testEnd, lastIsConstant := t.constantEnd(last)
	if firstIsConstant && lastIsConstant {
		p.Test = t.slice(p.Sign, testEnd)
	}
	if last > right {
		return last + 1
	}
	return right
}

// conditionWords are keywords that can come before the first column of a condition.
var conditionWords = []string{"not", "is", "case", "when", "from", "distinct", "like", "between", "in"}

// otherCondition reads the first column of a condition that is no comparison.
func (t Tokens) otherCondition(i int) (p Predicate, end int) {
	const maxTokens = 16
	depth := 0
	for j := i; j < i+maxTokens; j++ {
		x := t.At(j)
		switch {
		case depth == 0 && t.endsCondition(j):
			return Predicate{Operator: Constant}, i
		case x.Is("select", "with"):
			return Predicate{Operator: Other}, i
		case x.Is("("):
			depth++
		case x.Is(")"):
			depth--
		case x.Is(conditionWords...), t.At(j + 1).Is("("), t.At(j - 1).Is("::"):
		default:
			qualifier, name, after := t.qualified(j)
			if after == j || x.Is(constantWords...) {
				continue
			}

			isCast := t.At(after).Is("::") || t.At(after).Is(")") && t.At(after+1).Is("::") && t.At(j-2).Kind != sqltext.Word
			return Predicate{Column: Column{Qualifier: qualifier, Name: name}, Operator: Other, Cast: isCast, Sign: after}, i
		}
	}
	return Predicate{Operator: Other}, i
}
