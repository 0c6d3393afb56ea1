package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// busy is how many connections the load has whose price is taken.
const busy = 16

// rest lets the kernel free what a probe had before the next run begins.
const rest = 300 * time.Millisecond

// request says what a load is to ask of a server.
type request struct {
	connections int
	// prepared statements, or texts.
	prepared bool
	// statements in all, or as many as it gets in seconds when 0.
	statements, seconds int
}

// outcome is what a load did.
type outcome struct {
	// statements is the client's own count.
	statements int
	// rate is that of statements a second, without the time to connect where the
	// client leaves it out.
	rate float64
}

// load asks a server for one row by its key, again and again.
type load func(context.Context, *dbserver.Server, request) (outcome, error)

func pgbenchCommand(ctx context.Context, s *dbserver.Server, args ...string) (*exec.Cmd, error) {
	return dbserver.Command(ctx, s.Root, "", "pgbench",
		append(args, "-h", s.Address, "-p", strconv.Itoa(s.Port), "-U", "postgres", "postgres")...)
}

func sysbenchCommand(ctx context.Context, s *dbserver.Server, args ...string) (*exec.Cmd, error) {
	return dbserver.Command(ctx, s.Root, "", "sysbench", append([]string{
		"--db-driver=mysql", "--mysql-host=" + s.Address, "--mysql-port=" + strconv.Itoa(s.Port), "--mysql-user=root",
		"--tables=1", "--table-size=" + strconv.Itoa(sysbenchRows), "oltp_point_select",
	}, args...)...)
}

var pgbenchResult = regexp.MustCompile(`(?s)actually processed: (\d+).*\ntps = ([0-9.]+)`)

// pgbench runs pgbench -S, or other scripts where some are given.
func pgbench(ctx context.Context, s *dbserver.Server, r request, scripts ...string) (outcome, error) {
	args := []string{"-n", "-c", strconv.Itoa(r.connections), "-j", "1", "-M", "simple", "-T", strconv.Itoa(r.seconds)}
	if r.prepared {
		args[6] = "prepared"
	}
	if r.statements > 0 {
		args[7] = "-t"
		args[8] = strconv.Itoa(max(1, r.statements/r.connections))
	}

	for _, path := range scripts {
		args = append(args, "-f", path)
	}
	if len(scripts) == 0 {
		args = append(args, "-S")
	}

	cmd, err := pgbenchCommand(ctx, s, args...)
	if err != nil {
		return outcome{}, err
	}
	return play(cmd, s, pgbenchResult)
}

func selectOnly(ctx context.Context, s *dbserver.Server, r request) (outcome, error) {
	return pgbench(ctx, s, r)
}

var sysbenchResult = regexp.MustCompile(`transactions: +(\d+) +\(([0-9.]+) per sec`)

func pointSelect(ctx context.Context, s *dbserver.Server, r request) (outcome, error) {
	args := []string{
		"--threads=" + strconv.Itoa(r.connections), "--events=" + strconv.Itoa(r.statements), "--time=" + strconv.Itoa(r.seconds),
	}
	if !r.prepared {
		args = append(args, "--db-ps-mode=disable")
	}
	cmd, err := sysbenchCommand(ctx, s, append(args, "run")...)
	if err != nil {
		return outcome{}, err
	}
	return play(cmd, s, sysbenchResult)
}

var redisResult = regexp.MustCompile(`(?s)(\d+) requests completed in.*throughput summary: ([0-9.]+)`)

func get(ctx context.Context, s *dbserver.Server, r request) (outcome, error) {
	cmd, err := dbserver.Command(ctx, s.Root, "", "redis-benchmark", "-h", s.Address, "-p", strconv.Itoa(s.Port),
		"-t", "get", "-c", strconv.Itoa(r.connections), "-n", strconv.Itoa(r.statements))
	if err != nil {
		return outcome{}, err
	}
	return play(cmd, s, redisResult)
}

// play runs a client to its end and reads the count and the rate that it prints.
func play(cmd *exec.Cmd, s *dbserver.Server, result *regexp.Regexp) (outcome, error) {
	before, err := usage(s.PID)
	if err != nil {
		return outcome{}, err
	}

	out, err := cmd.CombinedOutput()
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w: %s", cmd.Args[0], err, out)
	}
	if err := awaitChildren(s.PID, before.children); err != nil {
		return outcome{}, err
	}

	m := result.FindSubmatch(out)
	if m == nil {
		return outcome{}, fmt.Errorf("%s printed no result: %s", cmd.Args[0], out)
	}

	n, err1 := strconv.Atoi(string(m[1]))
	rate, err2 := strconv.ParseFloat(string(m[2]), 64)
	return outcome{statements: n, rate: rate}, errors.Join(err1, err2)
}

// used is what a process has used since it began.
type used struct {
	// cpu includes children that have ended.
	cpu      time.Duration
	resident float64 // MiB
	children int
}

// usage reads what a process has used: proc(5), stat and children.
func usage(pid int) (used, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return used{}, err
	}

	_, rest, _ := strings.Cut(string(b), ") ")
	f := strings.Fields(rest)
	if len(f) < 22 {
		return used{}, fmt.Errorf("stat of process %d has %d fields", pid, len(f))
	}

	var n [5]int64
	for i, field := range []int{11, 12, 13, 14, 21} { // utime, stime, cutime, cstime, rss, counted behind the command's name
		n[i], err = strconv.ParseInt(f[field], 10, 64)
		if err != nil {
			return used{}, fmt.Errorf("read stat of process %d: %w", pid, err)
		}
	}

	children, err := childrenOf(pid)
	if err != nil {
		return used{}, err
	}

	const tick = time.Second / 100 // USER_HZ
	return used{
		cpu: time.Duration(n[0]+n[1]+n[2]+n[3]) * tick, resident: float64(n[4]) * float64(os.Getpagesize()) / (1 << 20),
		children: len(children),
	}, nil
}

// childrenOf lists those of a process's first thread.
func childrenOf(pid int) (pids []int, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return nil, err
	}

	for _, field := range strings.Fields(string(b)) {
		child, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("read children of process %d: %w", pid, err)
		}
		pids = append(pids, child)
	}
	return pids, nil
}

// awaitChildren waits until a server has no more children than before its clients connected.
func awaitChildren(pid, children int) error {
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		u, err := usage(pid)
		if err != nil || u.children <= children {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("process %d has %d children, %d before its clients came", pid, u.children, children)
		}
	}
}
