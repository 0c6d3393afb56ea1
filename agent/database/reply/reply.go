// Package reply gives checked access to the rows that a server returns.
//
// A server is not trusted to send the columns that a query asks for, so nothing indexes its rows. They are decoded into
// values of a type T, by the position of their columns:
//
//   - A struct has an exported field for each of the first columns.
//   - A []string has all columns, such as the elements of a Redis array.
//   - Any other type has the first column.
//
// A string is the server's text, and a bool is t, f, 1 or 0. Numbers and all other types are parsed as JSON. NULL and the
// empty text give the zero value, so use a pointer where they differ from 0.
package reply

import (
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
)

// ErrMalformed reports a missing row or column, or a value of another type. It contains no text from the server.
var ErrMalformed = errors.New("the server's reply cannot be read")

// Querier runs a statement with its parameters, or a command with its arguments.
type Querier interface {
	Ask(words ...string) (Rows, error)
}

// Rows is the result of a statement.
type Rows struct {
	rows [][]string
}

// Of returns a result with these rows.
func Of(rows ...[]string) Rows { return Rows{rows} }

// Len returns the number of rows.
func (r Rows) Len() int { return len(r.rows) }

// Query runs a statement, and decodes all of its rows.
func Query[T any](q Querier, words ...string) ([]T, error) {
	rows, err := q.Ask(words...)
	if err != nil {
		return nil, err
	}
	return All[T](rows)
}

// QueryRow runs a statement that always returns a row, and decodes that.
func QueryRow[T any](q Querier, words ...string) (T, error) {
	rows, err := q.Ask(words...)
	if err != nil {
		var zero T
		return zero, err
	}
	return First[T](rows)
}

// All decodes every row.
func All[T any](r Rows) ([]T, error) {
	if r.Len() == 0 {
		return nil, nil
	}

	values := make([]T, r.Len())
	for i, row := range r.rows {
		if !decodeRow(row, &values[i]) {
			return nil, ErrMalformed
		}
	}
	return values, nil
}

// First decodes the first row, which must exist.
func First[T any](r Rows) (T, error) {
	var value, zero T
	if r.Len() == 0 || !decodeRow(r.rows[0], &value) {
		return zero, ErrMalformed
	}
	return value, nil
}

func decodeRow(row []string, into any) bool {
	if columns, ok := into.(*[]string); ok {
		*columns = row
		return true
	}

	value := reflect.ValueOf(into).Elem()
	if value.Kind() != reflect.Struct {
		return len(row) > 0 && decodeColumn(row[0], value)
	}

	if len(row) < value.NumField() {
		return false
	}
	for i := range value.NumField() {
		if !decodeColumn(row[i], value.Field(i)) {
			return false
		}
	}
	return true
}

func decodeColumn(text string, into reflect.Value) bool {
	if text == "" {
		return true
	}

	switch into.Kind() {
	case reflect.String:
		into.SetString(text)
		return true
	case reflect.Bool:
		value, err := strconv.ParseBool(text)
		into.SetBool(value)
		return err == nil
	default:
		return json.Unmarshal([]byte(text), into.Addr().Interface()) == nil
	}
}
