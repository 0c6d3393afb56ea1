package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

// result is one finished run of a suite.
type result struct {
	Suite       string    `json:"suite"`
	Passed      bool      `json:"passed"`
	Commit      string    `json:"commit"`
	Started     time.Time `json:"started"`
	Seconds     float64   `json:"seconds"`
	Fingerprint string    `json:"fingerprint"`
	Log         string    `json:"log"`
}

func (r result) duration() time.Duration { return time.Duration(r.Seconds * float64(time.Second)) }

// store is a folder with one line of JSON per result, oldest first, and the logs.
type store string

func (s store) file() string { return filepath.Join(string(s), "results.jsonl") }

func (s store) load() ([]result, error) {
	data, err := os.ReadFile(s.file())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the results: %w", err)
	}

	var results []result
	for i, line := range bytes.Split(data, []byte("\n")) {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		var r result
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("line %d of %s is not a result; delete that line: %w", i+1, s.file(), err)
		}
		results = append(results, r)
	}
	return results, nil
}

// add replaces the file, so that a crash cannot leave half a line. The caller holds the lock.
func (s store) add(added result) error {
	results, err := s.load()
	if err != nil {
		return err
	}
	var lines bytes.Buffer
	for _, r := range append(results, added) {
		if err := json.NewEncoder(&lines).Encode(r); err != nil {
			return err
		}
	}
	return atomicfile.Write(s.file(), lines.Bytes(), 0o644)
}

// lock keeps out a second run until the file is closed. Suites measure CPU contention and see each other's servers.
func (s store) lock() (*os.File, error) {
	if err := os.MkdirAll(string(s), 0o755); err != nil {
		return nil, fmt.Errorf("create the folder for results: %w", err)
	}

	f, err := os.Create(filepath.Join(string(s), "lock"))
	if err != nil {
		return nil, fmt.Errorf("lock the results: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		f.Close()
		return nil, fmt.Errorf("another run uses %s; wait for it, or interrupt it: %w", s, err)
	}
	return f, nil
}

func (s store) createLog(suite string, started time.Time) (*os.File, error) {
	return os.CreateTemp(string(s), suite+started.UTC().Format("-20060102-1504-")+"*.log")
}
