package chaos

import (
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// anyFile selects all files on the data device.
const anyFile = "any"

// maxPath is the longest path below the data directory.
const maxPath = 1024

// pathParam narrows a fault to some files.
func pathParam() Param {
	return Param{
		Name:    "path",
		Help:    "file or directory, relative to the data directory or to the directory parameter, or any for all files on the device",
		Default: anyFile,
		Example: "pg_wal",
	}
}

// dataDirectory is the default value of the directory parameter.
const dataDirectory = "data"

// directoryParam chooses the directory that a path is in.
func directoryParam() Param {
	return Param{
		Name:    "directory",
		Help:    "base directory for path, on any volume: data, or a directory named in the instance's policy, such as log or archive",
		Default: dataDirectory,
		Example: "log",
	}
}

// fileRule returns a builder that applies r to the target's files and fails the operations with errno.
func fileRule(p *params, errno syscall.Errno, r change.IORule) build {
	r.Errno = int(errno)
	r.PPM = 1_000_000
	if _, given := p.values["percent"]; given {
		r.PPM = p.percent("percent")
	}

	below := p.path("path")
	directory := p.directory("directory")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		r := r
		r.CgroupID = t.Instance.Cgroup.ID
		r.Deadline = deadline
		if !r.Descriptors {
			r.Major = t.Instance.DataDevice.Major
			r.Minor = t.Instance.DataDevice.Minor
		}
		if below != "" || directory != dataDirectory {
			folder, err := folderOf(t.Instance, directory)
			if err != nil {
				return nil, err
			}
			top, _, _ := strings.Cut(below, "/")
			r.Path = path.Join(folder, below)
			r.PID = t.Instance.MainPID
			r.Elsewhere = directory != dataDirectory || slices.Contains(t.Instance.Engine.LogFolders(), top)
		}
		return []change.Change{{Class: change.IO, IO: &r}}, nil
	}
}

// folderOf returns the path of one of the instance's named directories.
func folderOf(in state.Instance, directory string) (string, error) {
	if directory == dataDirectory {
		if in.DataDir == "" {
			return "", fmt.Errorf("the data directory of instance %q is unknown, so path cannot be resolved: omit path", in.ID)
		}
		return in.DataDir, nil
	}
	if in.Declared != nil {
		for _, d := range in.Declared.Directories {
			if d.Name == directory {
				return d.Path, nil
			}
		}
	}

	return "", fmt.Errorf("no policy of instance %q defines the directory %q: add it to spec.directories of the DatabasePolicy", in.ID,
		directory)
}

// directoryName matches the directory names that a DatabasePolicy accepts.
var directoryName = regexp.MustCompile(`^[a-z][-a-z0-9]{0,30}$`)

// directory reads the name of a directory.
func (p *params) directory(name string) string {
	value, ok := p.values[name]
	if !ok {
		return dataDirectory
	}
	if !directoryName.MatchString(value) {
		p.malformed(name, "data, or the name of a directory in the instance's policy, such as log")
	}
	return value
}

// path parses a relative path that cannot escape its base directory. It returns "" for all files.
func (p *params) path(name string) string {
	value, ok := p.values[name]
	if !ok || value == anyFile {
		return ""
	}
	plain := filepath.IsLocal(value) && value == path.Clean(value) && value != "." && len(value) <= maxPath
	if !plain || strings.TrimSpace(value) != value || strings.ContainsFunc(value, unicode.IsControl) {
		p.malformed(name, "a relative path inside the data directory, such as pg_wal or base/5, or any")
		return ""
	}
	return value
}
