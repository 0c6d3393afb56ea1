package errorlog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	containerLog = "1/root/var/log/pods/shop_db-0_u/pg/0.log"
	corruption   = pgPrefix + "ERROR:  invalid page in block 0 of relation base/5/16384\n"
)

var oneCorruption = state.ErrorLog{Read: true, Counts: []state.LogCount{{Class: state.LogCorruption, Lines: 1}}}

// statements returns 2 MB of a server with log_statement=all.
func statements(prefix string) string {
	return strings.Repeat(prefix+pgPrefix+"LOG:  statement: select '"+strings.Repeat("x", 1900)+"'\n", 1000)
}

func TestCorruptionIsFoundInABusyLog(t *testing.T) {
	n := newNode(t)
	n.append(containerLog, criPrefix+deadlock)
	n.poll()

	n.append(containerLog, statements(criPrefix)+criPrefix+corruption+statements(criPrefix))
	require.Equal(t, oneCorruption, n.poll())

	n.append(containerLog, statements(criPrefix)+criPrefix+corruption)
	path := filepath.Join(n.procRoot, containerLog)
	require.NoError(t, os.Rename(path, path+".20270104-220000"))
	n.append(containerLog, statements(criPrefix))
	require.Equal(t, oneCorruption, n.poll(), "the rest of a rotated file is read")

	n.append(containerLog, criPrefix+pgPrefix+"LOG:  statement: "+strings.Repeat(corruption[:len(corruption)-1], 10_000))
	require.Equal(t, state.ErrorLog{Read: true}, n.poll())
	n.append(containerLog, corruption+criPrefix+corruption)
	require.Equal(t, oneCorruption, n.poll(), "the rest of a long line is no line")
}

func TestTheNextFileOfABusyCollectorIsReadFromItsStart(t *testing.T) {
	n := newNode(t)
	n.append("7/root/data/current_logfiles", "stderr a.log\n")
	n.append("7/root/data/a.log", deadlock)
	n.poll()

	n.append("7/root/data/a.log", statements(""))
	n.append("7/root/data/b.log", corruption+statements(""))
	require.NoError(t, os.WriteFile(filepath.Join(n.procRoot, "7/root/data/current_logfiles"), []byte("stderr b.log\n"), 0o600))
	n.snap.Time = n.snap.Time.Add(pollInterval - searchInterval) // poll adds the latter
	require.Equal(t, oneCorruption, n.poll())
}

func TestABurstIsReadLaterAndAFloodIsReported(t *testing.T) {
	n := newNode(t)
	n.append(containerLog, criPrefix+deadlock)
	n.poll()

	n.append(containerLog, strings.Repeat("\n", busyLines+10)+criPrefix+corruption)
	require.Equal(t, state.ErrorLog{Read: true}, n.poll())
	require.Equal(t, oneCorruption, n.poll())

	path := filepath.Join(n.procRoot, containerLog)
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(path, info.Size()+maxBacklog+1000))
	require.EqualValues(t, 1000, n.poll().SkippedBytes)
}
