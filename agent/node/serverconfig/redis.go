package serverconfig

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/servercache"
)

// maxDirectiveBytes limits the files whose directives are in memory together.
const maxDirectiveBytes = 2 * maxFileBytes

// wildcards make the name of a file a pattern.
const wildcards = "*?["

var (
	redisUnits = map[string]int64{"": 1, "b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30}

	errHiddenArguments = errors.New("the command of its container does not show all its arguments")
)

func (s *server) maxMemoryBytes() (int64, error) {
	settings, err := s.redisSettings()
	if err != nil {
		return 0, err
	}

	value, set := settings["maxmemory"]
	if !set { // operators set it with CONFIG SET
		return 0, errors.New("its arguments and files do not set maxmemory")
	}

	size, err := parseBytes("maxmemory", value, redisUnits)
	if err == nil && size == 0 {
		return 0, servercache.ErrUnlimited
	}
	return size, err
}

// directive is an option or a line of a file, with at least one value. An option has no file.
type directive struct {
	file   string
	name   string
	values []string
}

// redisSettings returns the first value of each directive with which Redis or Valkey starts.
func (s *server) redisSettings() (map[string]string, error) {
	directives, err := s.redisDirectives()
	if err != nil {
		return nil, err
	}
	return settingsOf(directives), nil
}

func settingsOf(directives []directive) map[string]string {
	settings := map[string]string{}
	for _, d := range directives {
		settings[d.name] = unquote(d.values[0])
	}
	return settings
}

// redisDirectives returns the arguments and the lines of their files, in the order in which the server applies them.
func (s *server) redisDirectives() ([]directive, error) {
	args, err := s.redisArguments()
	if err != nil {
		return nil, err
	}

	var directives [][]string
	for _, arg := range args {
		text, isOption := strings.CutPrefix(arg, "--")
		last := len(directives) - 1
		switch {
		case isOption:
			directives = append(directives, strings.Fields(text))
		case strings.ContainsAny(arg, "$`") && (last < 0 || len(directives[last]) != 1):
			return nil, errHiddenArguments // a variable that is not a value can contain more options
		case last < 0:
			directives = append(directives, []string{"include", arg})
		default:
			directives[last] = append(directives[last], arg)
		}
	}

	return s.expand("", directives)
}

func (s *server) readDirectives(file string) ([]directive, error) {
	data, err := s.readFile(file)
	if err != nil {
		return nil, err
	}

	s.directiveBytes += len(data)
	if s.directiveBytes > maxDirectiveBytes {
		return nil, fmt.Errorf("its configuration is larger than %dMi", maxDirectiveBytes>>20)
	}

	var lines [][]string
	for line := range strings.Lines(string(data)) {
		lines = append(lines, strings.Fields(line))
	}
	return s.expand(file, lines)
}

// includeDirectives reads a file, or the files that match a pattern in alphabetical order. A pattern may match none.
func (s *server) includeDirectives(pattern string) (directives []directive, _ error) {
	dir, wanted := path.Split(pattern)
	switch {
	case strings.ContainsAny(dir, wildcards):
		return nil, errors.New("an include has a pattern in the name of a directory")
	case !strings.ContainsAny(wanted, wildcards) || !path.IsAbs(dir):
		return s.readDirectives(pattern)
	}

	names, err := s.Host.FindFiles(s.MainPID, dir, "")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	slices.Sort(names)
	for _, name := range names {
		matches, err := path.Match(strings.ReplaceAll(wanted, "[!", "[^"), name)
		if err != nil {
			return nil, errors.New("an include has an invalid pattern")
		}

		hidden := name[0] == '.' && wanted[0] != '.'
		if !matches || hidden {
			continue
		}

		included, err := s.readDirectives(dir + name)
		if err != nil {
			return nil, err
		}
		directives = append(directives, included...)
	}
	return directives, nil
}

// expand replaces each include with the directives of its file.
func (s *server) expand(file string, lines [][]string) (directives []directive, _ error) {
	for _, words := range lines {
		if len(words) < 2 || strings.HasPrefix(words[0], "#") {
			continue
		}

		name := strings.ToLower(words[0])
		if name != "include" {
			directives = append(directives, directive{file: file, name: name, values: words[1:]})
			continue
		}

		included, err := s.includeDirectives(unquote(words[1]))
		if err != nil {
			return nil, err
		}
		directives = append(directives, included...)
	}
	return directives, nil
}

// redisArguments prefers the server's own command line, which Redis replaces with a title by default.
func (s *server) redisArguments() ([]string, error) {
	if args, _ := s.arguments(); len(args) > 0 {
		return args, nil
	}
	if s.Pods == nil {
		return nil, errors.New("it has replaced its command line with a title")
	}

	for _, pod := range s.Pods() {
		if pod.UID == s.PodUID && pod.Command != nil {
			return redisArgumentsIn(pod.Command(s.Container))
		}
	}
	return nil, errHiddenArguments
}

func isRedisProgram(word string) bool {
	return slices.Contains([]string{"redis-server", "valkey-server"}, path.Base(word))
}

// redisArgumentsIn finds the server's arguments in the command of a container. That can also be a shell script with one
// call of the server, or only the arguments for the entry point of the image.
func redisArgumentsIn(command []string) ([]string, error) {
	isProgram := func(word string) bool { return isRedisProgram(word) && !strings.ContainsAny(word, " \n") }
	if i := slices.IndexFunc(command, isProgram); i >= 0 {
		return command[i+1:], nil
	}
	if len(command) > 0 && (strings.HasPrefix(command[0], "--") || path.Ext(command[0]) == ".conf") {
		return command, nil
	}

	var calls [][]string
	script := strings.ReplaceAll(strings.Join(command, " "), "\\\n", " ")
	for _, statement := range strings.FieldsFunc(script, func(r rune) bool { return strings.ContainsRune("\n;&|", r) }) {
		words := strings.Fields(statement)
		if i := slices.IndexFunc(words, isRedisProgram); i >= 0 {
			calls = append(calls, words[i+1:])
		}
	}
	if len(calls) != 1 {
		return nil, errHiddenArguments
	}
	return calls[0], nil
}
