package pgfiles

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// StandbysSetting lists the standbys for which commits wait.
const StandbysSetting = "synchronous_standby_names"

var standbyCount = regexp.MustCompile(`(?i)^(?:first|any)?\s*(\d+)\s*\(`)

// NeededStandbys returns how many standbys a value of StandbysSetting requires (syncrep_gram.y).
func NeededStandbys(names string) int {
	names = strings.TrimSpace(names)
	if names == "" {
		return 0
	}
	match := standbyCount.FindStringSubmatch(names)
	if match == nil {
		return 1
	}
	n, _ := strconv.ParseInt(match[1], 10, 16) // an overflow gives the highest value
	return int(n)
}

// maxFiles bounds the includes of one configuration, which can form a cycle.
const maxFiles = 64

// maxSettings is several times what a server with many extensions has.
const maxSettings = 4096

// files are those of one server.
type files interface {
	read(name string) ([]byte, error)
	list(dir string) ([]string, error)
}

// standbyNames returns the value of StandbysSetting that a server gets from its files and arguments.
func standbyNames(f files, dataDir string, args []string) (string, error) {
	if names, ok := optionsOf(args)[StandbysSetting]; ok {
		return names, nil
	}

	values, err := settingsOf(f, dataDir, args)
	return values[StandbysSetting], err
}

// settingsOf returns the settings in a server's files and arguments.
func settingsOf(f files, dataDir string, args []string) (map[string]string, error) {
	options := optionsOf(args)
	main := "postgresql.conf"
	if name, ok := options["config_file"]; ok {
		main = name
	} else if path.IsAbs(options["-D"]) {
		main = path.Join(options["-D"], main)
	}
	s := settingSearch{files: f, values: map[string]string{}}
	if err := s.include(resolve(dataDir, main)); err != nil {
		return nil, err
	}

	err := s.includeIfExists(path.Join(dataDir, "postgresql.auto.conf"))
	if err != nil {
		return nil, err
	}

	maps.Copy(s.values, options)
	return s.values, nil
}

// optionsOf returns the settings in "-c name=value" and "--name=value", and the directory of "-D".
func optionsOf(args []string) map[string]string {
	options := map[string]string{}
	for i, arg := range args {
		if (arg == "-c" || arg == "-D") && i+1 < len(args) {
			arg += args[i+1]
		}
		switch {
		case strings.HasPrefix(arg, "-D"):
			options["-D"] = arg[2:]
		case strings.HasPrefix(arg, "-c"), strings.HasPrefix(arg, "--"):
			name, value, _ := strings.Cut(arg[2:], "=")
			options[strings.ToLower(strings.ReplaceAll(name, "-", "_"))] = value
		}
	}
	return options
}

// settingSearch finds the last value of each setting.
type settingSearch struct {
	files
	opened int
	values map[string]string
}

// assignment matches a line of guc-file.l, whose value may be quoted.
var assignment = regexp.MustCompile(`^\s*(\w+)\s*=?\s*(?:'((?:[^'\\]|\\.|'')*)'|([^\s#']+))`)

func (s *settingSearch) include(name string) error {
	s.opened++
	if s.opened > maxFiles {
		return fmt.Errorf("the configuration has more than %d files", maxFiles)
	}
	text, err := s.read(name)
	if err != nil {
		return err
	}

	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		match := assignment.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		if err := s.apply(path.Dir(name), strings.ToLower(match[1]), match[2]+match[3]); err != nil {
			return fmt.Errorf("%s: %v", name, err) // not wrapped, because this file does exist
		}
	}
	return nil
}

func (s *settingSearch) apply(dir, name, value string) error {
	switch name {
	case "include":
		return s.include(resolve(dir, value))
	case "include_if_exists":
		return s.includeIfExists(resolve(dir, value))
	case "include_dir":
		return s.includeDir(resolve(dir, value))
	}

	if _, known := s.values[name]; !known && len(s.values) >= maxSettings {
		return fmt.Errorf("the configuration has more than %d settings", maxSettings)
	}
	s.values[name] = value
	return nil
}

func (s *settingSearch) includeIfExists(name string) error {
	err := s.include(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (s *settingSearch) includeDir(dir string) error {
	names, err := s.list(dir)
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(slices.Values(names)) {
		if strings.HasPrefix(name, ".") || path.Ext(name) != ".conf" {
			continue
		}
		if err := s.include(path.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func resolve(dir, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(dir, name)
}
