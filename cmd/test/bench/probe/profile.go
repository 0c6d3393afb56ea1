package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// profile has the CPU samples of a server, oldest first. A sample inside a hook is the name of the function that
// was running. Any other is "".
type profile []string

var (
	// hookFrame matches BPF programs, and the kernel functions that run only in order to call them.
	hookFrame = regexp.MustCompile(`^_*(bpf_(prog|trace|trampoline)_|traceiter_|call_trace_sock_|` +
		`(perf|trace)_syscall_|syscall_trace_enter|syscall_exit_work|trace_call_bpf)`)
	programTag = regexp.MustCompile(`^bpf_prog_[0-9a-f]{16}_`)
)

// recordProfile samples all CPUs. Sampling only the server would restart a timer at each of its context switches.
func recordProfile(ctx context.Context, path string, seconds int) error {
	out, err := exec.CommandContext(ctx, "perf", "record", "--all-cpus", "--event=cpu-clock", "--freq=1999", "-g",
		"--kernel-callchains", "--no-buildid", "--output="+path, "sleep", strconv.Itoa(seconds)).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("perf is not in PATH: install the package linux-perf")
	}
	if err != nil {
		return fmt.Errorf("perf record: %w: %s", err, out)
	}
	return nil
}

func readProfile(ctx context.Context, path string, pids []int) (profile, error) {
	script := exec.CommandContext(ctx, "perf", "script", "--fields=pid,ip,sym", "--no-inline", "--input="+path)
	script.Stderr = os.Stderr
	out, err := script.Output()
	if err != nil {
		return nil, fmt.Errorf("perf script: %w", err)
	}
	p := parseProfile(string(out), pids)
	if cmp.Or(p...) == "" {
		return nil, fmt.Errorf("none of %d samples is in a hook: set kernel.kptr_restrict to 0 or 1", len(p))
	}
	return p, nil
}

// parseProfile reads paragraphs with a process ID and then an address and a function on each line, innermost first.
func parseProfile(script string, pids []int) (p profile) {
	for sample := range strings.SplitSeq(script, "\n\n") {
		words := strings.Fields(sample)
		if len(words) == 0 {
			continue
		}

		pid, err := strconv.Atoi(words[0])
		switch {
		case err != nil || !slices.Contains(pids, pid):
		case slices.ContainsFunc(words, hookFrame.MatchString):
			p = append(p, programTag.ReplaceAllString(words[2], ""))
		default:
			p = append(p, "")
		}
	}
	return p
}

// shares returns the percentage of samples inside hooks for each of n consecutive parts.
func (p profile) shares(n int) []float64 {
	shares := make([]float64, n)
	for i, function := range p {
		if function != "" {
			shares[i*n/len(p)] += 100 * float64(n) / float64(len(p))
		}
	}
	return shares
}

// String lists the most expensive functions of the hooks.
func (p profile) String() string {
	const listed = 30
	samples := map[string]int{}
	for _, function := range p {
		samples[function]++
	}

	delete(samples, "")
	names := slices.SortedFunc(maps.Keys(samples), func(a, b string) int { return samples[b] - samples[a] })
	var out strings.Builder
	fmt.Fprintf(&out, "%.2f%% of %d samples\n", p.shares(1)[0], len(p))
	for _, name := range names[:min(listed, len(names))] {
		fmt.Fprintf(&out, "  %5.2f%%  %s\n", 100*float64(samples[name])/float64(len(p)), name)
	}
	return out.String()
}
