package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// maxFile is the maximum size of the allowlist file.
	maxFile = 1 << 20
	// DefaultTimeout and MaxTimeout limit a program's run time. They are short because no other fault on
	// the node can start or stop while a program runs.
	DefaultTimeout = 5 * time.Second
	MaxTimeout     = 10 * time.Second
)

// List contains the commands that the node's administrator allows.
type List []Allowed

// Allowed is one command.
type Allowed struct {
	Name string `json:"name"`
	// Help is a one-sentence description for users.
	Help string `json:"help"`
	// Start and Revert are programs with their arguments, of which "{NAME}" stands for a
	// parameter.
	Start      []string    `json:"start"`
	Revert     []string    `json:"revert"`
	Parameters []Parameter `json:"parameters"`
	// Timeout applies to each program, for example "5s".
	Timeout string `json:"timeout"`

	timeout  time.Duration
	patterns map[string]*regexp.Regexp
}

// Parameter is a required argument of a command.
type Parameter struct {
	Name string `json:"name"`
	// Pattern is a regular expression for the whole value.
	Pattern string `json:"pattern"`
	Help    string `json:"help"`
}

// Read reads an allowlist file. The error lists all validation failures.
func Read(path string) (List, error) {
	if err := checkRootOwned(path); err != nil {
		return nil, fmt.Errorf("file of commands: %w", err)
	}

	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open file of commands: %w", err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read file of commands: %w", err)
	}

	if len(data) > maxFile {
		return nil, fmt.Errorf("the command file is larger than %d bytes", maxFile)
	}

	l, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("file of commands %s: %w", path, err)
	}
	return l, nil
}

func parse(data []byte) (List, error) {
	var l List
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&l); err != nil {
		return nil, fmt.Errorf("expected a list of commands: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("unexpected content after the list")
	}

	if len(l) == 0 {
		return nil, errors.New("the list contains no command")
	}

	var errs []error
	known := map[string]bool{}
	for i := range l {
		c := &l[i]
		if known[c.Name] {
			errs = append(errs, fmt.Errorf("command %q is defined twice", c.Name))
		}
		known[c.Name] = true
		if err := c.check(); err != nil {
			errs = append(errs, fmt.Errorf("command %q: %w", c.Name, err))
		}
	}
	return l, errors.Join(errs...)
}

// validName matches the command and parameter names that package chaos accepts.
var validName = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

// check validates c and parses its patterns and timeout.
func (c *Allowed) check() error {
	var errs []error
	if !validName.MatchString(c.Name) || len(c.Name) > 63 {
		errs = append(errs, errors.New("a name must have at most 63 lowercase letters, digits and dashes"))
	}
	c.timeout = DefaultTimeout
	if c.Timeout != "" {
		var err error

		c.timeout, err = time.ParseDuration(c.Timeout)
		if err != nil || c.timeout < time.Millisecond || c.timeout > MaxTimeout {
			errs = append(errs, fmt.Errorf("timeout %q must be a duration of at most %v", c.Timeout, MaxTimeout))
		}
	}
	c.patterns = map[string]*regexp.Regexp{}
	for _, p := range c.Parameters {
		// Compile the pattern alone first, because "a)|(b" would escape the anchoring group.
		_, err := regexp.Compile(p.Pattern)
		switch {
		case !validName.MatchString(p.Name) || c.patterns[p.Name] != nil:
			errs = append(errs, fmt.Errorf("parameter %q needs a unique name of lowercase letters, digits and dashes", p.Name))
		case err != nil || p.Pattern == "":
			errs = append(errs, errors.Join(fmt.Errorf("parameter %q has no valid pattern", p.Name), err))
		default:
			c.patterns[p.Name] = regexp.MustCompile(`\A(?:` + p.Pattern + `)\z`)
		}
	}
	for what, program := range map[string][]string{"start": c.Start, "revert": c.Revert} {
		if len(program) == 0 || !filepath.IsAbs(program[0]) {
			errs = append(errs, fmt.Errorf("%s must start with the absolute path of a program", what))
			continue
		}
		for _, word := range program[1:] {
			if name, ok := placeholder(word); strings.ContainsAny(word, "{}") && (!ok || c.patterns[name] == nil) {
				errs = append(errs, fmt.Errorf("%s has the argument %q, but a parameter must be a whole argument", what, word))
			}
		}
	}
	return errors.Join(errs...)
}

// placeholder returns the name of the parameter that an argument stands for.
func placeholder(word string) (string, bool) {
	inner, begins := strings.CutPrefix(word, "{")
	name, ends := strings.CutSuffix(inner, "}")
	return name, begins && ends
}

// Names lists the commands.
func (l List) Names() []string {
	var all []string
	for _, c := range l {
		all = append(all, c.Name)
	}
	return all
}

// Resolve validates the arguments and substitutes them into the named command. The caller sets the
// target fields of the result.
func (l List) Resolve(name string, arguments map[string]string) (change.CommandRun, error) {
	i := slices.IndexFunc(l, func(c Allowed) bool { return c.Name == name })
	if i < 0 {
		return change.CommandRun{}, fmt.Errorf("this node does not allow command %q; allowed commands: %s", name,
			strings.Join(l.Names(), ", "))
	}

	c := &l[i]
	var errs []error
	for _, p := range c.Parameters {
		value, ok := arguments[p.Name]
		switch {
		case !ok:
			errs = append(errs,
				fmt.Errorf("command %q requires the argument %q (%s)", name, p.Name, strings.TrimSpace(p.Help+" "+p.Pattern)))
		case !c.patterns[p.Name].MatchString(value):
			errs = append(errs, fmt.Errorf("argument %q of command %q is %q and must match %s", p.Name, name, value, p.Pattern))
		case strings.HasPrefix(value, "-"):
			errs = append(errs,
				fmt.Errorf("argument %q of command %q is %q, which the program would read as an option", p.Name, name, value))
		case strings.ContainsRune(value, 0):
			errs = append(errs, fmt.Errorf("argument %q of command %q is %q, which cannot be passed to a program", p.Name, name, value))
		}
	}

	for _, given := range slices.Sorted(maps.Keys(arguments)) {
		if c.patterns[given] == nil {
			errs = append(errs, fmt.Errorf("command %q has no argument %q", name, given))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return change.CommandRun{}, err
	}
	return change.CommandRun{Name: name, Start: fill(c.Start, arguments), Revert: fill(c.Revert, arguments), Timeout: c.timeout}, nil
}

// fill replaces placeholders with arguments.
func fill(program []string, arguments map[string]string) []string {
	filled := slices.Clone(program)
	for i, word := range filled[1:] {
		if name, ok := placeholder(word); ok {
			filled[1+i] = arguments[name]
		}
	}
	return filled
}
