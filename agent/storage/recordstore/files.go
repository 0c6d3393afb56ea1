package recordstore

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const textsSuffix = ".texts"

// name identifies a segment in its directory. start is in Unix microseconds.
type name struct {
	start    int64
	category category
}

func (n name) path(dir string) string {
	return filepath.Join(dir, strconv.FormatInt(n.start, 10)+"."+string(n.category))
}

// covers reports whether a record of this time belongs in the segment.
func (n name) covers(t time.Time) bool {
	age := t.Sub(time.UnixMicro(n.start))
	return age > -lateness && age < segmentSpan
}

// listSegments returns those with either file, oldest first.
func listSegments(dir string) ([]name, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, ignoreMissing(err)
	}

	var all []name
	for _, entry := range entries {
		digits, extension, _ := strings.Cut(strings.TrimSuffix(entry.Name(), textsSuffix), ".")

		start, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			continue
		}

		all = append(all, name{start: start, category: category(extension)})
	}

	slices.SortFunc(all, compareNames)
	return slices.Compact(all), nil
}

func compareNames(a, b name) int {
	return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.category, b.category))
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
