package recording

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"time"
)

// table is one line of JSON in a compressed file. A capture has one for each row, and a recording one for all.
type table struct {
	Rows   int
	Column *column
}

func valuesOf[T any](rows []T) []reflect.Value {
	values := make([]reflect.Value, len(rows))
	for i := range rows {
		values[i] = reflect.ValueOf(&rows[i]).Elem()
	}
	return values
}

func write[T any](w io.Writer, rows []T) error {
	return json.NewEncoder(w).Encode(table{len(rows), encode(valuesOf(rows))})
}

// Read returns the rows of a file. With an error, it returns those before it.
func Read[T any](name string) (all []T, _ error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", name, err)
	}

	for tables := json.NewDecoder(text); ; {
		var t table
		if err := tables.Decode(&t); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return all, fmt.Errorf("read %q: %w", name, err)
		}
		rows := make([]T, t.Rows)
		if err := t.Column.decode(valuesOf(rows)); err != nil {
			return all, fmt.Errorf("read %q: %w", name, err)
		}
		all = append(all, rows...)
	}
}

// Capture is a file that stays readable if the agent is killed. It panics if it cannot write, which fails the scenario.
type Capture[T any] struct{ out *gzip.Writer }

func captureName[T any](suffix string) string {
	return reflect.TypeFor[T]().Name() + "-" + suffix + ".json.gz"
}

// NewCapture creates a file in the directory "capture" of the agent's state.
func NewCapture[T any](stateDir string) *Capture[T] {
	dir := filepath.Join(stateDir, "capture")
	must(os.MkdirAll(dir, 0o700))
	file, err := os.Create(filepath.Join(dir, captureName[T](fmt.Sprint(time.Now().UnixNano()))))
	must(err)
	out, err := gzip.NewWriterLevel(file, gzip.BestSpeed)
	must(err)
	must(out.Flush())
	return &Capture[T]{out}
}

// Add appends a row.
func (c *Capture[T]) Add(row T) {
	must(write(c.out, []T{row}))
	must(c.out.Flush())
}

func must(err error) {
	if err != nil {
		panic(fmt.Errorf("record the scenario: %w", err))
	}
}
