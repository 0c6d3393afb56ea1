package history

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

const childDir = "MOORING_TEST_HISTORY_DIR"

// child runs the current test in another process, in which childDir is set.
func child(t *testing.T, dir string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), childDir+"="+dir)
	return cmd
}

func TestAKillInMidWriteKeepsWhatWasStored(t *testing.T) {
	if dir := os.Getenv(childDir); dir != "" {
		for n := newNode(t, dir); n.seconds < 3000; fmt.Println() {
			n.run(time.Minute)
		}
		return
	}

	for seed := range uint64(20) {
		dir := t.TempDir()
		random := rand.New(rand.NewPCG(seed, 0))
		cmd := child(t, dir)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		minutes := 0
		for lines, killAfter := bufio.NewScanner(out), 1+random.IntN(3); lines.Scan() && lines.Text() == ""; {
			minutes++
			if minutes == killAfter {
				time.Sleep(time.Duration(random.IntN(5000)) * time.Microsecond)
				require.NoError(t, cmd.Process.Kill())
			}
		}

		_ = cmd.Wait() // it was killed
		n := newNode(t, dir)
		covered := n.read().covered()
		require.Greater(t, covered, time.Duration(minutes-1)*time.Minute, "seed %d", seed)
		n.now = night.Add(55 * time.Minute)
		n.run(61 * time.Second)
		require.NoError(t, n.Err())
		n.restart()
		require.Equal(t, covered+time.Minute, n.read().covered())
	}
}

func TestWritesThatFailAreRepeated(t *testing.T) {
	if os.Getenv(childDir) == "" { // the limit on file sizes applies to the whole process
		out, err := child(t, t.TempDir()).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}

	var original syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &original))
	for seed := range uint64(12) {
		n := newNode(t, t.TempDir())
		random := rand.New(rand.NewPCG(seed, 0))
		n.run(time.Duration(seed%3) * time.Minute)
		require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: random.Uint64N(8 << 10), Max: original.Max}))
		n.run(2 * time.Minute)
		require.ErrorContains(t, n.Err(), "not being stored", "seed %d", seed)
		require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &original))
		n.restart()
		require.Equal(t, n.now.Sub(night)-trend.Step, n.read().covered(), "seed %d", seed)
	}
}

func TestNothingIsWrittenBelowTheFreeSpace(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.cfg.MinFreePercent = 200
	n.run(2 * time.Minute)
	require.ErrorContains(t, n.Err(), "--history-min-free")
	require.NoDirExists(t, n.disk.root)
	n.cfg.MinFreePercent = 0
	n.run(61 * time.Second)
	require.NoError(t, n.Err())
	n.restart()
	require.Equal(t, 3*time.Minute, n.read().covered())
}

func TestACorruptFileIsReportedAndReplaced(t *testing.T) {
	original := outage(t, t.TempDir(), time.Minute)
	for seed := range uint64(36) {
		n := newNode(t, contract.Copy(t, original.cfg.StateDir))
		random := rand.New(rand.NewPCG(seed, 0))
		damaged := []kind{minutesFile, textsFile, incidentsFile}[seed%3]
		path := fileAt(n.disk.dirOf(key), damaged, night).path()
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		switch seed % 4 {
		case 0:
			data[random.IntN(len(data))] ^= 1 << random.IntN(8)
		case 1:
			data = data[:random.IntN(len(data))|1]
		case 2:
			data = data[:pageSize*(1+random.IntN(4))]
		default:
			clear(data)
		}
		require.NoError(t, os.WriteFile(path, data, 0o600))

		_, err = n.Read(t.Context(), n.query())
		require.ErrorIs(t, err, ErrUnreadable, "seed %d", seed)
		require.ErrorContains(t, n.Err(), "corrupt", "seed %d", seed)
		p := n.read()
		require.Equal(t, damaged == minutesFile, len(p.Points) == 0)
		require.Equal(t, damaged == incidentsFile, len(p.Incidents) == 0)
		n.now = original.now
		n.run(21 * time.Second)
		n.restart()
		require.Equal(t, p.covered()+20*time.Second, n.read().covered())
	}
}

func TestAHangingDiskBlocksNeitherTheTickNorReadersNorTheExit(t *testing.T) {
	n := outage(t, t.TempDir(), time.Minute)
	n.disk.mu.Lock() // for good, like an operation that never returns
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	n.Run(ctx)
	for range maxReaders + 1 {
		p, err := n.Read(ctx, n.query())
		require.ErrorIs(t, err, ErrUnreadable)
		require.Len(t, p.Incidents, 2)
	}

	require.Eventually(t, func() bool { return n.busySince.Load() != nil }, time.Minute, time.Millisecond)
	n.busySince.Store(new(time.Now().Add(-2 * slowRound)))
	require.ErrorContains(t, n.Err(), "too slow")
}

func TestLowSpaceStopsTheGrowth(t *testing.T) {
	r := &newNode(t, t.TempDir()).retention
	for _, c := range []struct {
		mib          int64
		low, removes bool
	}{{0, true, false}, {50, true, false}, {64, true, true}, {500, false, false}, {500, true, false}, {520, true, true}} {
		r.disk.used.Store(c.mib << 20)
		r.freeze(c.low)
		require.Equal(t, c.removes, r.above(highPercent), c)
	}
}
