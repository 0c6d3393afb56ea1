// Command testcache runs a test binary unless it has already passed with the same inputs. Go does
// not cache tests that run through the -exec flag of go test, as the kernel tests do:
//
//	TESTCACHE_INPUTS=$(bin/vmtest -inputs) \
//	  go test -tags kernel -exec "$PWD/bin/testcache $PWD/bin/vmtest" ./agent/system/cgroup
//
// The inputs are the content of the runner, the test binary and the package's testdata directory,
// the flags, the environment variables that configure tests, and the content of the files and
// directories in TESTCACHE_INPUTS, one absolute path a line. Their locations do not count, so all
// clones share the results.
//
// Only passes are stored. A cached pass prints the original output, then "testcache: cached".
// With TESTCACHE=off, the cache is neither read nor written.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const cachedMarker = "testcache: cached\n"

func main() {
	runtime.LockOSThread() // Pdeathsig fires when the parent thread exits
	err := run(os.Args[1:], os.Stdout)
	if failed, ok := errors.AsType[*exec.ExitError](err); ok && failed.Exited() {
		os.Exit(failed.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testcache:", err)
		os.Exit(125)
	}
}

func run(command []string, out io.Writer) error {
	if len(command) == 0 {
		return errors.New("usage: testcache [RUNNER] TEST-BINARY [FLAG...]")
	}

	switch mode := os.Getenv("TESTCACHE"); mode {
	case "", "on":
	case "off":
		return execute(command, out)
	default:
		return fmt.Errorf("TESTCACHE=%q: use on or off", mode)
	}

	cache, err := dbserver.Cache()
	if err != nil {
		return err
	}

	results := store(filepath.Join(cache, "results"))
	key, err := results.key(command)
	if err != nil {
		return err
	}
	if output, ok := results.get(key); ok {
		_, err := fmt.Fprintf(out, "%s%s", output, cachedMarker)
		return err
	}

	var output bytes.Buffer
	if err := execute(command, io.MultiWriter(out, &output)); err != nil {
		return err
	}
	// If an input changed during the run, the pass belongs to neither version.
	if after, err := results.key(command); err != nil || after != key {
		return err
	}
	return results.put(key, output.Bytes())
}

func execute(command []string, out io.Writer) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	// A test that crashed can leave a server behind that keeps the output open.
	cmd.WaitDelay = time.Minute
	return cmd.Run()
}

// store is a directory with one file per key.
type store string

func (s store) get(key string) ([]byte, bool) {
	value, err := os.ReadFile(filepath.Join(string(s), key))
	return value, err == nil
}

// put is atomic, also when several processes write the same key.
func (s store) put(key string, value []byte) error {
	if err := os.MkdirAll(string(s), 0o755); err != nil {
		return err
	}
	path := filepath.Join(string(s), key)
	partial := fmt.Sprintf("%s.%d", path, os.Getpid())
	if err := os.WriteFile(partial, value, 0o644); err != nil {
		return err
	}
	return os.Rename(partial, path)
}
