package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// checkout is the top folder of a Git work tree.
type checkout string

func (c checkout) git(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("git", args...)
	cmd.Dir = string(c)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// list runs a Git command that prints file names with -z.
func (c checkout) list(args ...string) ([]string, error) {
	out, err := c.git(args...)
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 }), err
}

// commit names HEAD, and ends in "-dirty" if the work tree differs from it.
func (c checkout) commit() (string, error) {
	head, err := c.git("rev-parse", "--short=8", "HEAD")
	if err != nil {
		return "", err
	}
	changes, err := c.git("status", "--porcelain")
	if changes != "" {
		head += "-dirty"
	}
	return head, err
}

// changedSince lists the files that differ from a revision, including uncommitted, new and deleted ones.
func (c checkout) changedSince(revision string) ([]string, error) {
	commit, err := c.git("rev-parse", "--verify", "--quiet", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return nil, fmt.Errorf("this clone has no revision %q; name a commit, branch or tag", revision)
	}
	changed, err := c.list("diff", "-z", "--name-only", "--no-renames", commit, "--")
	if err != nil {
		return nil, err
	}
	added, err := c.list("ls-files", "-z", "--others", "--exclude-standard")
	return append(changed, added...), err
}

type file struct {
	path       string
	executable bool
	sum        [sha256.Size]byte
}

// snapshot is the content of a work tree without its ignored files, sorted by path.
type snapshot []file

func (c checkout) snapshot() (snapshot, error) {
	paths, err := c.list("ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}

	slices.Sort(paths)
	var files snapshot
	for _, path := range slices.Compact(paths) {
		f, err := c.read(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, but still in the index
		}
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// read hashes what Git would store: the content of a file, or the target of a link.
func (c checkout) read(path string) (file, error) {
	const ownerMayExecute = 0o100
	full := filepath.Join(string(c), path)
	info, err := os.Lstat(full)
	if err != nil {
		return file{}, err
	}

	f := file{path: path, executable: info.Mode()&ownerMayExecute != 0}
	switch {
	case info.Mode().IsRegular():
		content, err := os.ReadFile(full)
		f.sum = sha256.Sum256(content)
		return f, err
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := os.Readlink(full)
		f.sum = sha256.Sum256([]byte(target))
		return f, err
	}
	return f, nil
}

// fingerprint changes with a suite's command, its covered files, and the identities of its needs.
func (files snapshot) fingerprint(s suite, identities []string) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q\n", s.command, identities)
	for _, f := range files {
		if s.covers.has(f.path) {
			fmt.Fprintf(h, "%q %t %x\n", f.path, f.executable, f.sum)
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}
