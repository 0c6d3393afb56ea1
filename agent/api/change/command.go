package change

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// CommandRun describes a program that the node's administrator has allowed, and the program that reverts
// it. It includes the target's details, because the reverting process may have no other information.
type CommandRun struct {
	// Name is the command's name in the allowlist.
	Name string `json:"name"`
	// Start and Revert are absolute program paths followed by arguments. Revert must be idempotent, and
	// safe to run even if Start did nothing.
	Start  []string `json:"start"`
	Revert []string `json:"revert"`
	// Timeout applies to each program separately.
	Timeout time.Duration `json:"timeout"`
	// Instance is the target, with its pod's UID (if any) and its cgroup. PID is the container's first
	// process, or the server process if there is no container.
	Instance string `json:"instance"`
	PodUID   string `json:"podUid,omitempty"`
	Group    Group  `json:"group"`
	PID      int    `json:"pid,omitempty"`
	// Debt is the path of a marker file that exists from before Start until Revert succeeds. Prepare
	// sets it.
	Debt string `json:"debt,omitempty"`
}

func (r *CommandRun) describe() string {
	return fmt.Sprintf("run %s, then %s to revert it", quoteCommand(r.Start), quoteCommand(r.Revert))
}

func (r *CommandRun) target() string {
	return fmt.Sprintf("command %q on %q", r.Name, r.Instance)
}

func (r *CommandRun) check() error {
	for _, program := range [][]string{r.Start, r.Revert} {
		if len(program) == 0 || !filepath.IsAbs(program[0]) {
			return fmt.Errorf("command %q requires an absolute program path", r.Name)
		}
	}
	if r.Name == "" || r.Instance == "" || r.Timeout <= 0 {
		return errors.New("a command requires a name, an instance and a timeout")
	}
	if r.Debt != "" && !filepath.IsAbs(r.Debt) {
		return fmt.Errorf("path %q is not absolute", r.Debt)
	}
	return nil
}

// quoteCommand quotes a program and its arguments.
func quoteCommand(program []string) string {
	var all []string
	for _, w := range program {
		all = append(all, strconv.QuoteToASCII(w))
	}
	return strings.Join(all, " ")
}
