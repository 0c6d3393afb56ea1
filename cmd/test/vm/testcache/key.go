package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// testSetting matches the environment variables that the runners read or pass to a test.
var testSetting = regexp.MustCompile(`^(VMTEST_|MOORING_|GO(DEBUG|GC|MAXPROCS|MEMLIMIT|TRACEBACK)=)`)

// key returns a hash of everything that the result of command depends on.
func (s store) key(command []string) (string, error) {
	h := sha256.New()
	var paths []string
	for _, arg := range command {
		if strings.HasPrefix(arg, "/") {
			paths = append(paths, arg)
		} else {
			fmt.Fprintf(h, "argument %q\n", arg)
		}
	}

	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if testSetting.MatchString(variable) {
			fmt.Fprintf(h, "variable %q\n", variable)
		}
	}
	if _, err := os.Stat("testdata"); err == nil {
		paths = append(paths, "testdata")
	}

	paths = append(paths, strings.FieldsFunc(os.Getenv("TESTCACHE_INPUTS"), func(r rune) bool { return r == '\n' })...)
	for _, path := range paths {
		sum, err := s.hashInput(path)
		if err != nil {
			return "", fmt.Errorf("read input %s: %w", path, err)
		}
		fmt.Fprintf(h, "input %s\n", sum)
	}
	return fmt.Sprintf("pass-%x", h.Sum(nil)), nil
}

// timestampResolution bounds how far apart two writes can be and still get the same change time.
const timestampResolution = 2 * time.Second

// hashInput hashes the content of a file or a tree. The guest's trees take seconds to read, so their
// hashes are stored under their inode numbers and change times, which no program can set.
func (s store) hashInput(path string) (string, error) {
	root, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	if info, err := os.Stat(root); err != nil || !info.IsDir() {
		return hashTree(root, writeContent) // the times of files in /proc and /sys mean nothing
	}

	stable := true
	horizon := time.Now().Add(-timestampResolution)
	version, err := hashTree(root, func(w io.Writer, _ string, info fs.FileInfo) error {
		stat := info.Sys().(*syscall.Stat_t)
		stable = stable && time.Unix(stat.Ctim.Unix()).Before(horizon)
		_, err := fmt.Fprintln(w, stat.Dev, stat.Ino, stat.Ctim, stat.Size)
		return err
	})
	if err != nil {
		return "", err
	}

	if sum, ok := s.get("tree-" + version); ok {
		return string(sum), nil
	}

	sum, err := hashTree(root, writeContent)
	if err == nil && stable {
		err = s.put("tree-"+version, []byte(sum))
	}
	return sum, err
}

// hashTree hashes the name, mode and owner of each entry below root, and what describe writes for it.
func hashTree(root string, describe func(w io.Writer, path string, info fs.FileInfo) error) (string, error) {
	h := sha256.New()
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		fmt.Fprintf(h, "\n%q %v %d:%d\n", strings.TrimPrefix(path, root), info.Mode(), stat.Uid, stat.Gid)
		return describe(h, path, info)
	})
	return fmt.Sprintf("%x", h.Sum(nil)), err
}

// writeContent does not follow symbolic links, because those in a guest's tree refer to the guest's root.
func writeContent(w io.Writer, path string, info fs.FileInfo) error {
	switch {
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := os.Readlink(path)
		fmt.Fprint(w, target)
		return err
	case info.Mode().IsRegular():
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(w, f)
		return err
	}
	return nil
}
