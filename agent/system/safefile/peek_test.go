package safefile

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestOnlyTheBeginningOfARegularFileIsRead(t *testing.T) {
	proc := t.TempDir()
	data := filepath.Join(proc, "42/root/data")
	require.NoError(t, os.MkdirAll(filepath.Join(data, "folder"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(data, "file"), []byte("0123456789"), 0o600))
	require.NoError(t, os.Symlink("/data/file", filepath.Join(data, "link")))
	require.NoError(t, os.WriteFile(filepath.Join(proc, "secret"), nil, 0o600))
	require.NoError(t, os.Symlink("../../../secret", filepath.Join(data, "out")))
	require.NoError(t, unix.Mkfifo(filepath.Join(data, "pipe"), 0o600))
	// A pipe without a writer is at its end at once.
	writer, err := os.OpenFile(filepath.Join(data, "pipe"), os.O_RDWR, 0)
	require.NoError(t, err)
	defer writer.Close()

	var f Files
	for name, want := range map[string]string{"file": "01234567", "link": "01234567"} {
		b, err := f.Read(proc, 42, "/data/"+name, 8)
		require.NoError(t, err)
		require.Equal(t, want, string(b), name)
		st, err := f.Stat(proc, 42, "/data/"+name)
		require.NoError(t, err)
		require.EqualValues(t, 10, st.Size)
	}
	for name, says := range map[string]string{
		"pipe":   "not a regular file",
		"folder": "not a regular file",
		"out":    "no such file",
		"none":   "no such file",
	} {
		began := time.Now()
		_, err := f.Read(proc, 42, "/data/"+name, 8)
		require.ErrorContains(t, err, says, name)
		require.Less(t, time.Since(began), fileTimeout, name)
	}
}

func TestAnEmptyDirectoryHasNoNames(t *testing.T) {
	proc := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(proc, "42/root/conf.d"), 0o755))

	names, err := List(proc, 42, "/conf.d")
	require.NoError(t, err)
	require.Empty(t, names)
}

func TestACommandLineWithoutEndIsReadInPart(t *testing.T) {
	line := filepath.Join(t.TempDir(), "cmdline")
	require.NoError(t, os.WriteFile(line, []byte("redis-server"), 0o600))
	require.NoError(t, os.Truncate(line, 1<<40))
	b, err := Head(line, 14)
	require.NoError(t, err)
	require.Equal(t, "redis-server\x00\x00", string(b))
}

func TestAVolumeThatHangsHoldsOneThread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Files
		var asked atomic.Int32
		back := make(chan struct{})
		read := func() ([]byte, error) { asked.Add(1); <-back; return []byte("at last"), nil }
		for range 3 {
			began := time.Now()
			_, err := await(&f, "file", read)
			require.ErrorContains(t, err, "file: no response within 2s")
			require.Equal(t, fileTimeout, time.Since(began))
		}

		require.EqualValues(t, 1, asked.Load())
		b, err := await(&f, "another", func() ([]byte, error) { return []byte("here"), nil })
		require.NoError(t, err)
		require.Equal(t, "here", string(b))
		close(back)
		synctest.Wait()
		_, err = await(&f, "file", read)
		require.NoError(t, err)
		require.EqualValues(t, 2, asked.Load())
	})
}
