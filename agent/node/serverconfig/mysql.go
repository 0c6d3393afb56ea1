package serverconfig

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	poolSize      = "innodb_buffer_pool_size"
	poolChunk     = "innodb_buffer_pool_chunk_size"
	poolInstances = "innodb_buffer_pool_instances"

	// defaultPoolBytes is also the default size of a chunk.
	defaultPoolBytes = 128 << 20
)

var (
	mysqlUnits = map[string]int64{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40}
	afterUnit  = regexp.MustCompile(`^(\d+[[:alpha:]]).+`)
)

// mysqlBytes ignores what follows the first letter of a unit, as the servers do. 2GB is therefore 2G.
func mysqlBytes(name, value string) (int64, error) {
	return parseBytes(name, afterUnit.ReplaceAllString(value, "$1"), mysqlUnits)
}

// mysqlOptions are the options of a MySQL or MariaDB server, by their names with underscores.
type mysqlOptions struct {
	values map[string]string
	// possiblePools are the sizes in groups that only some servers read, such as [mysqld-8.0].
	possiblePools []string
}

// splitOption parses a line of an option file, or an argument without its dashes.
func splitOption(text string) (name, value string) {
	name, value, hasValue := strings.Cut(text, "=")
	if !hasValue {
		value = "on"
	}
	name = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(name)), "-", "_")
	return strings.TrimPrefix(name, "loose_"), unquote(value)
}

func (o *mysqlOptions) addArguments(args []string) {
	for i, arg := range args {
		text, isOption := strings.CutPrefix(arg, "--")
		if !isOption {
			continue
		}
		if !strings.Contains(text, "=") && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
			text += "=" + args[i+1]
		}
		name, value := splitOption(text)
		o.values[name] = value
	}
}

func (o *mysqlOptions) enabled(name string) bool {
	return slices.Contains([]string{"on", "1", "true"}, strings.ToLower(o.values[name]))
}

func (o *mysqlOptions) number(name string, fallback int64) (int64, error) {
	value, set := o.values[name]
	if !set {
		return fallback, nil
	}
	return mysqlBytes(name, value)
}

// bufferPoolBytes returns the size of InnoDB's buffer pool.
func (s *server) bufferPoolBytes() (int64, error) {
	o, err := s.mysqlOptions()
	if err != nil {
		return 0, err
	}
	if o.values[poolSize] == "" && o.enabled("innodb_dedicated_server") {
		return 0, errors.New("innodb_dedicated_server has chosen the size")
	}

	size, err := o.number(poolSize, defaultPoolBytes)
	if err != nil {
		return 0, err
	}

	for _, value := range o.possiblePools {
		possible, err := mysqlBytes(poolSize, value)
		if err != nil {
			return 0, err
		}
		size = max(size, possible)
	}
	if s.Engine == state.MariaDB {
		return size, nil
	}
	return o.roundToChunks(size, s.fewestPoolInstances())
}

// fewestPoolInstances returns the default number of instances of a large pool. From MySQL 8.4, that depends on the CPUs
// that the server saw at its start, and can be 1. Only those releases write mysql_upgrade_history.
func (s *server) fewestPoolInstances() int64 {
	_, err := s.readFile(path.Join(s.DataDir, "mysql_upgrade_history"))
	if err == nil {
		return 1
	}
	return 8
}

// roundToChunks rounds a size up as MySQL does.
func (o *mysqlOptions) roundToChunks(size, defaultInstances int64) (int64, error) {
	const (
		severalInstancesFrom = 1 << 30
		maxInstances         = 64
	)
	chunk, err := o.number(poolChunk, defaultPoolBytes)
	if err != nil {
		return 0, err
	}
	instances := int64(1)
	if size >= severalInstancesFrom {
		instances, err = o.number(poolInstances, defaultInstances)
		if err != nil {
			return 0, err
		}
	}

	unit := max(1, min(chunk, size)) * min(cmp.Or(instances, defaultInstances), maxInstances)
	if unit <= 0 || unit > size { // the server shrinks the chunks instead
		return size, nil
	}
	return (size + unit - 1) / unit * unit, nil
}

// mysqlOptions reads the sources in the server's order, in which later ones take precedence.
func (s *server) mysqlOptions() (*mysqlOptions, error) {
	args, err := s.arguments()
	if err != nil {
		return nil, err
	}
	given := &mysqlOptions{values: map[string]string{}}
	given.addArguments(args)

	o := &mysqlOptions{values: map[string]string{}}
	for _, name := range s.optionFiles(given) {
		err := s.addOptionFile(o, name)
		named := name == given.values["defaults_file"] || name == given.values["defaults_extra_file"]
		if err != nil && (named || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
	}
	o.addArguments(args)
	if given.values[poolSize] != "" {
		o.possiblePools = nil
	}
	return o, s.addPersisted(o)
}

func (s *server) optionFiles(given *mysqlOptions) []string {
	if given.values["no_defaults"] != "" {
		return nil
	}
	if only := given.values["defaults_file"]; only != "" {
		return []string{only}
	}

	environment, _ := s.procList("environ") // without it, the server's mappings still reveal a larger pool
	below := func(variable, name string) string {
		for _, entry := range environment {
			if dir, found := strings.CutPrefix(entry, variable+"="); found && path.IsAbs(dir) {
				return path.Join(dir, name)
			}
		}
		return ""
	}
	files := []string{
		"/etc/my.cnf", "/etc/mysql/my.cnf", "/usr/etc/my.cnf", "/usr/local/mysql/etc/my.cnf",
		cmp.Or(below("MARIADB_HOME", "my.cnf"), below("MYSQL_HOME", "my.cnf")),
		given.values["defaults_extra_file"], below("HOME", ".my.cnf"),
	}
	return slices.DeleteFunc(files, func(name string) bool { return name == "" })
}

func (s *server) addOptionFile(o *mysqlOptions, name string) error {
	data, err := s.readFile(name)
	if err != nil {
		return err
	}

	group := ""
	for line := range strings.Lines(string(data)) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == ';':
		case line[0] == '!':
			if err := s.include(o, line); err != nil {
				return err
			}
		case line[0] == '[':
			group = strings.ToLower(strings.Trim(line, "[] \t"))
		default:
			s.addOption(o, group, line)
		}
	}
	return nil
}

func (s *server) addOption(o *mysqlOptions, group, line string) {
	name, value := splitOption(line)
	startsGroup := func(prefix string) bool { return strings.HasPrefix(group, prefix) }
	switch {
	case group == "mysqld", group == "server", s.Engine == state.MariaDB && (group == "mariadb" || group == "mariadbd"):
		o.values[name] = value
	case name == poolSize && slices.ContainsFunc([]string{"mysqld", "server", "mariadb", "galera"}, startsGroup):
		o.possiblePools = append(o.possiblePools, value)
	}
}

// include follows a line with !include or !includedir. Like the server, it skips a file that does not exist.
func (s *server) include(o *mysqlOptions, line string) error {
	directive := strings.Fields(line)[0]
	target := strings.TrimSpace(line[len(directive):])
	files := []string{target}
	if directive == "!includedir" {
		names, err := s.Host.ListDir(s.MainPID, target)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		files = nil
		for _, name := range slices.Sorted(slices.Values(names)) {
			if path.Ext(name) == ".cnf" {
				files = append(files, path.Join(target, name))
			}
		}
	}

	for _, name := range files {
		if err := s.addOptionFile(o, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// addPersisted adds a size from SET PERSIST, which overrides the arguments.
func (s *server) addPersisted(o *mysqlOptions) error {
	if s.DataDir == "" {
		return nil
	}
	data, err := s.readFile(path.Join(s.DataDir, "mysqld-auto.cnf"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	var sections map[string]any
	if json.Unmarshal(data, &sections) != nil {
		return errors.New("its mysqld-auto.cnf is not valid")
	}
	if value := persistedPool(sections); value != "" {
		o.values[poolSize] = value
		o.possiblePools = nil
	}
	return nil
}

// persistedPool searches all sections, because their names and nesting depend on the version.
func persistedPool(section map[string]any) string {
	for name, entry := range section {
		fields, _ := entry.(map[string]any)
		if value, ok := fields["Value"].(string); ok && name == poolSize {
			return value
		}
		if value := persistedPool(fields); value != "" {
			return value
		}
	}
	return ""
}
