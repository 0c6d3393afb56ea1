package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// stage says when a suite is due.
type stage string

const (
	// release suites form the release check, which every release passes.
	release stage = "release"
	// A variant is due only when a file that it covers has changed.
	variant stage = "variant"
)

type suite struct {
	name  string
	stage stage
	// command runs in bash, at the top of the repository.
	command string
	// minutes is the usual duration on two cores, with the tools already in the cache.
	minutes int
	needs   []need
	covers  coverage
}

func (s suite) duration() time.Duration { return time.Duration(s.minutes) * time.Minute }

// coverage lists files and folders by their paths from the top of the repository. "." is everything.
// A path with wildcards names files.
type coverage struct {
	// code is covered without its tests, so that a changed unit test does not invalidate a slow suite.
	code []string
	// tests is covered whole.
	tests []string
}

func code(paths ...string) coverage  { return coverage{code: paths} }
func tests(paths ...string) coverage { return coverage{tests: paths} }

func (c coverage) and(others ...coverage) coverage {
	for _, other := range others {
		c.code = slices.Concat(c.code, other.code)
		c.tests = slices.Concat(c.tests, other.tests)
	}
	return c
}

func (c coverage) has(file string) bool {
	isTest := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
	return within(c.tests, file) || !isTest && within(c.code, file)
}

func within(paths []string, file string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		return p == "." || matches(p, file) || strings.HasPrefix(file, p+"/")
	})
}

// matches treats a malformed pattern as one that matches nothing.
func matches(pattern, name string) bool {
	matched, err := path.Match(pattern, name)

	return matched && err == nil
}

// inParts divides a suite that takes over an hour. The %s in its command becomes "1/N" to "N/N".
func inParts(count int, whole suite) []suite {
	var parts []suite
	for i := 1; i <= count; i++ {
		part := whole
		part.name = fmt.Sprintf("%s-part%d", whole.name, i)
		part.command = fmt.Sprintf(whole.command, fmt.Sprintf("%d/%d", i, count))
		part.minutes = (whole.minutes + count - 1) / count
		parts = append(parts, part)
	}
	return parts
}

// selection chooses from the table. Its zero value selects the release check.
type selection struct {
	// names may contain wildcards.
	names []string
	since string
}

func (o selection) apply(tree checkout, all []suite) ([]suite, error) {
	for _, pattern := range o.names {
		if !slices.ContainsFunc(all, func(s suite) bool { return s.matches(pattern) }) {
			return nil, fmt.Errorf("no suite matches %q; \"make suites SUITES='*'\" lists their names", pattern)
		}
	}
	var changed []string
	if o.since != "" {
		var err error

		changed, err = tree.changedSince(o.since)
		if err != nil {
			return nil, err
		}
	}
	var selected []suite
	for _, s := range all {
		named := len(o.names) == 0 || slices.ContainsFunc(o.names, s.matches)
		touched := o.since == "" || slices.ContainsFunc(changed, s.covers.has)
		due := s.stage == release || len(o.names) > 0 || o.since != ""
		if named && touched && due {
			selected = append(selected, s)
		}
	}
	return selected, nil
}

func (s suite) matches(pattern string) bool { return matches(pattern, s.name) }
